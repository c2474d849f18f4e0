import { model as previewModel } from "../../../../provider/datastores/vertica/memory";
import type { Do } from "../../../../provider/datastores/vertica/plan";
import {
  answering,
  holdsData,
  ups,
  type Prepared,
  type Sight,
  type Up,
} from "../../../../provider/datastores/vertica/sight";
import type { Step } from "../../../../provider/planning/step";
import { predictionsOf } from "../../../support/predictions";

const { newServer: blank, assume: recall, afterServerReplaced: underNew } = predictionsOf(previewModel);

/** What the catalog says. It lies on the volumes: no look shows it while all nodes are down. */
type Catalog = Pick<Up, "nodes" | "ephemeral" | "kSafety" | "secured">;
export type Seen = Record<string, Sight & { catalog?: Catalog }>;

export const named = (count: number): string[] => Array.from({ length: count }, (_, index) => `db-${index + 1}`);
export const safetyOf = (count: number): number => Math.min(2, Math.floor((count - 1) / 2));

/** A cluster that lacks nothing. */
export function running(names: string[]): Seen {
  const kSafety = { is: safetyOf(names.length), wanted: safetyOf(names.length) };
  return Object.fromEntries(Object.entries(recall(names, {})).map(([name, sight]) => [name, { ...sight, kSafety }]));
}

/** Each sight anew. What is in it is shared: whoever changes that gives a member another. */
export const copied = (seen: Seen): Seen =>
  Object.fromEntries(Object.entries(seen).map(([name, sight]) => [name, { ...sight }]));

const views = (seen: Seen): Up[] => ups(Object.entries(seen)).map(([, view]) => view);
const hostsIn = (seen: Seen) => answering(Object.entries(seen));

function catalogIn(seen: Seen, what: string): Up {
  const [view] = views(seen);
  if (!view) throw new Error(`${what} waits in vain for the database`);
  return view;
}

/** Changes what all nodes that are up say. */
function alter(seen: Seen, change: Partial<Up>): void {
  for (const view of views(seen)) Object.assign(view, change);
}

function expectAllUp(seen: Seen, what: string): Up {
  const view = catalogIn(seen, what);
  if (Object.values(view.nodes).some((state) => state !== "UP")) throw new Error(`${what} waits in vain for all nodes`);
  return view;
}

function hostOf(sight: Seen[string]): Prepared {
  const own = ["is", "data", "nodes", "ephemeral", "kSafety", "tuned", "secured", "current", "catalog", "settings"];
  return Object.fromEntries(Object.entries(sight).filter(([key]) => !own.includes(key))) as unknown as Prepared;
}

export function stop(seen: Seen, name: string): void {
  const self = seen[name]!;
  if (self.is !== "up") return;
  const { nodes, ephemeral, kSafety, secured } = self;
  seen[name] = { is: "down", data: true, ...hostOf(self), catalog: { nodes, ephemeral, kSafety, secured } };
  if (views(seen).length > 0) alter(seen, { nodes: { ...nodes, [name]: "DOWN" } });
}

/** Starts a node, into the database of this catalog. */
function enter(seen: Seen, name: string, { nodes, ephemeral, kSafety, secured }: Catalog): void {
  const { held: _, ...host } = hostOf(seen[name]!);
  if (!host.installed || !host.mounted || !host.enrolled) throw new Error(`${name} is not set up: it does not start`);
  const releases = new Set([host, ...views(seen)].map(({ release }) => release).filter(Boolean));
  if (releases.size > 1) throw new Error(`${name} has another release than the others`);
  seen[name] = { is: "up", nodes, ephemeral, kSafety, secured, tuned: true, current: true, ...host };
  alter(seen, { nodes: { ...nodes, [name]: "UP" } });
}

function startAll(seen: Seen, on: string[], wanted: string[]): void {
  if (views(seen).length > 0) throw new Error("the database runs: it is not started");
  const known = on.map((name) => seen[name]!.catalog).find(Boolean) ?? (running(wanted)[wanted[0]!] as Up);
  const nodes = Object.fromEntries(Object.keys(known.nodes).map((name) => [name, "DOWN"]));
  for (const name of on) enter(seen, name, views(seen)[0] ?? { ...known, nodes });
}

function stopInTurn(seen: Seen, name: string): void {
  if (expectAllUp(seen, `a stop of ${name}`).kSafety?.is === 0) throw new Error(`${name} is critical`);
  stop(seen, name);
}

/** Gives all hosts of the cluster one admintools.conf. */
function distribute(
  seen: Seen,
  change: (now: Required<Pick<Prepared, "hosts" | "listed">>) => Partial<Prepared>,
): void {
  const all = hostsIn(seen).flatMap(([, sight]) => (sight.left ? [] : [sight]));
  const { hosts = [], listed = [] } = all.find((each) => each.listed?.length) ?? all.find((each) => each.hosts) ?? {};
  const kept = hosts.length === 0 ? Object.keys(seen).filter((name) => holdsData(seen[name]!)) : [];
  const now = { hosts: [...hosts, ...kept], listed: [...listed, ...kept] };
  const next = { ...now, ...change(now) };
  for (const name of new Set([...now.hosts, ...next.hosts])) Object.assign(seen[name]!, next);
}

const without = (names: string[], name: string): string[] => names.filter((each) => each !== name);

function leave(seen: Seen, name: string): void {
  const { nodes, ephemeral, kSafety } = expectAllUp(seen, `the leave of ${name}`);
  if (name in nodes && !ephemeral.includes(name)) throw new Error(`${name} still has rows`);
  const { [name]: _, ...others } = nodes;
  if (Object.keys(others).length < 2 * (kSafety?.is ?? 0) + 1) throw new Error("too few nodes would be left");
  stop(seen, name);
  alter(seen, { nodes: others, ephemeral: without(ephemeral, name) });
  distribute(seen, ({ hosts, listed }) => ({ hosts: without(hosts, name), listed: without(listed, name) }));
  Object.assign(seen[name]!, { hasHadData: true, left: true });
}

function bootstrap(seen: Seen, on: string[]): void {
  if (hostsIn(seen).some(([, { hasHadData, left }]) => hasHadData && !left)) throw new Error("there is a database");
  for (const [name, sight] of hostsIn(seen)) seen[name] = { is: "down", data: false, ...hostOf(sight) };
  distribute(seen, () => ({ listed: on }));
  startAll(seen, on, on);
  alter(seen, { secured: false, hasHadData: true });
}

function join(seen: Seen, name: string): void {
  const view = catalogIn(seen, `the join of ${name}`);
  if (!(name in view.nodes)) {
    expectAllUp(seen, `the join of ${name}`);
    if (holdsData(seen[name]!)) throw new Error(`${name} has the folders of another node`);
  }
  distribute(seen, ({ listed }) => ({ listed: [...new Set([...listed, name])] }));
  enter(seen, name, view);
  // Its volume has no notes yet.
  Object.assign(seen[name]!, { secured: false });
}

function protect(seen: Seen): void {
  const { kSafety, nodes } = expectAllUp(seen, "another K-safety");
  if (Object.keys(nodes).length < 2 * kSafety!.wanted + 1) throw new Error("too few nodes for that K-safety");
  alter(seen, { kSafety: { is: kSafety!.wanted, wanted: kSafety!.wanted } });
}

function drain(seen: Seen, on: string[]): void {
  const { nodes, ephemeral, kSafety } = expectAllUp(seen, "a drain");
  const all = [...new Set([...ephemeral, ...on])];
  if (Object.keys(nodes).length - all.length < 2 * (kSafety?.is ?? 0) + 1)
    throw new Error("too few nodes would hold rows");
  alter(seen, { ephemeral: all });
}

type Act = (seen: Seen, on: string[], step: Step, wanted: string[]) => void;
const each =
  (act: (seen: Seen, name: string, step: Step) => unknown): Act =>
  (seen, on, step) =>
    on.forEach((name) => act(seen, name, step));
const set = (facts: Partial<Prepared>): Act => each((seen, name) => Object.assign(seen[name]!, facts));

const restart = each((seen, name, { what }) => {
  if (what === "idle") return;
  stopInTurn(seen, name);
  enter(seen, name, catalogIn(seen, "a start"));
});

const start: Act = (seen, on, step, wanted) => {
  if (step.what === "all" || step.do === "recover") return startAll(seen, on, wanted);
  for (const name of on) enter(seen, name, catalogIn(seen, `a start of ${name}`));
};

const acts: Record<Do, Act> = {
  wait: each((seen, name) => delete (seen[name] as Prepared).busy),
  fetch: () => undefined,
  install: each((seen, name, { words: release }) => {
    const self = seen[name] as Sight & Prepared;
    if (release !== undefined && release !== self.release) {
      if (self.is === "up") throw new Error(`${name} runs: it gets no other release`);
      delete self.enrolled;
    }
    Object.assign(self, { installed: true, ...(release && { release }) });
  }),
  mount: set({ mounted: true }),
  configure: set({ configured: true }),
  clean: each((seen, name) => {
    if (name in (views(seen)[0]?.nodes ?? {})) throw new Error(`${name} is a node: nothing is set aside`);
    const { hosts: _hosts, listed: _listed, ...host } = hostOf(seen[name]!);
    seen[name] = { is: "down", data: false, ...host, hasHadData: false, left: false };
  }),
  enrol: (seen, on) => {
    distribute(seen, ({ hosts }) => ({ hosts: [...new Set([...hosts, ...on])] }));
    for (const name of (seen[on[0]!] as Prepared).hosts!) Object.assign(seen[name]!, { enrolled: true });
  },
  bootstrap,
  start,
  recover: start,
  tune: (seen) => alter(seen, { tuned: true }),
  join: each(join),
  rebalance: (seen, on) => {
    alter(seen, { ephemeral: expectAllUp(seen, "a rebalance").ephemeral.filter((name) => !on.includes(name)) });
    for (const name of on) Object.assign(seen[name]!, { hasHadData: true });
  },
  protect,
  secure: (seen) => alter(seen, { secured: true }),
  restart,
  resize: restart,
  rebuild: each((seen, name, { what }) => {
    if (what !== "idle") stopInTurn(seen, name);
    seen[name] = { ...underNew(seen[name]!), catalog: seen[name]!.catalog };
  }),
  drain,
  leave: each(leave),
  hold: (seen, on) => {
    if (views(seen).length > 0) expectAllUp(seen, "a stop");
    for (const name of Object.keys(seen)) stop(seen, name);
    for (const name of on) Object.assign(seen[name]!, { held: true });
  },
  verify: (seen, on) => {
    const { nodes } = expectAllUp(seen, "a verification");
    for (const name of on) {
      if (!(name in nodes)) throw new Error(`${name} has no node`);
      delete (seen[name] as Prepared).held;
    }
  },
};

/** Steps that are one act for all their members: a cut leaves them undone, or they end by themselves. */
const whole = ["enrol", "bootstrap", "recover", "rebalance", "drain"];

/** What the guests show once `step` is done on `on`. `wanted` are the members of the whole plan. */
export function after(seen: Seen, step: Step, wanted: string[], on: string[] = step.on): Seen {
  const next = copied(seen);
  const isWhole = whole.includes(step.do) || step.what === "all";
  acts[step.do as Do](next, isWhole ? step.on : on, step, wanted);
  return next;
}

/** What the guests may show when a step is cut in the middle. */
export function during(seen: Seen, step: Step, wanted: string[]): Seen[] {
  const [first = ""] = step.on;
  const middle = (act: (next: Seen) => unknown, from = seen) => {
    const next = copied(from);
    act(next);
    return next;
  };
  const done = after(seen, step, wanted);
  const middles: Partial<Record<string, () => Seen[]>> = {
    bootstrap: () => [middle((next) => alter(next, { hasHadData: false }), done)],
    join: () => [middle((next) => stop(next, first), done)],
    restart: () => [middle((next) => stop(next, first))],
    hold: () => [middle((next) => Object.keys(next).forEach((name) => stop(next, name)))],
    leave: () => [
      middle((next) => {
        distribute(next, ({ hosts }) => ({ hosts: [...hosts, first] }));
        Object.assign(next[first]!, { left: false });
      }, done),
    ],
  };
  return middles[step.do]?.() ?? [];
}

export { blank };
