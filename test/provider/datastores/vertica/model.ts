import { memberStatusModel as previewModel } from "../../../../provider/datastores/vertica/model";
import type { Action } from "../../../../provider/datastores/vertica/plan";
import {
  reachableMembers,
  holdsData,
  runningMembers,
  type HostStatus,
  type Status,
  type RunningStatus,
} from "../../../../provider/datastores/vertica/status";
import type { Step } from "../../../../provider/planning/step";
import { predictionsOf } from "../../../support/predictions";

const { newServer: blank, assume: recall, afterServerReplaced: underNew } = predictionsOf(previewModel);

/** The contents of the catalog. It is stored on the volumes, and cannot be observed while all nodes are down. */
type Catalog = Pick<RunningStatus, "nodes" | "ephemeral" | "kSafety" | "secured">;
export type Seen = Record<string, Status & { catalog?: Catalog }>;

export const named = (count: number): string[] => Array.from({ length: count }, (_, index) => `db-${index + 1}`);
export const safetyOf = (count: number): number => Math.min(2, Math.floor((count - 1) / 2));

/** Returns a healthy cluster. */
export function running(names: string[]): Seen {
  const kSafety = { is: safetyOf(names.length), wanted: safetyOf(names.length) };
  return Object.fromEntries(Object.entries(recall(names, {})).map(([name, status]) => [name, { ...status, kSafety }]));
}

/** Copies each status. Nested values are shared, so replace them instead of mutating them. */
export const copied = (observed: Seen): Seen =>
  Object.fromEntries(Object.entries(observed).map(([name, status]) => [name, { ...status }]));

const views = (observed: Seen): RunningStatus[] => runningMembers(Object.entries(observed)).map(([, view]) => view);
const hostsIn = (observed: Seen) => reachableMembers(Object.entries(observed));

function catalogIn(observed: Seen, what: string): RunningStatus {
  const [view] = views(observed);
  if (!view) throw new Error(`${what} waits in vain for the database`);
  return view;
}

/** Changes the status of all nodes that are up. */
function alter(observed: Seen, change: Partial<RunningStatus>): void {
  for (const view of views(observed)) Object.assign(view, change);
}

function expectAllUp(observed: Seen, what: string): RunningStatus {
  const view = catalogIn(observed, what);
  if (Object.values(view.nodes).some((state) => state !== "UP")) throw new Error(`${what} waits in vain for all nodes`);
  return view;
}

function hostOf(status: Seen[string]): HostStatus {
  const own = ["is", "data", "nodes", "ephemeral", "kSafety", "tuned", "secured", "current", "catalog", "settings"];
  return Object.fromEntries(Object.entries(status).filter(([key]) => !own.includes(key))) as unknown as HostStatus;
}

export function stop(observed: Seen, name: string): void {
  const self = observed[name]!;
  if (self.is !== "up") return;
  const { nodes, ephemeral, kSafety, secured } = self;
  observed[name] = { is: "down", data: true, ...hostOf(self), catalog: { nodes, ephemeral, kSafety, secured } };
  if (views(observed).length > 0) alter(observed, { nodes: { ...nodes, [name]: "DOWN" } });
}

/** Starts a node in the database that this catalog describes. */
function enter(observed: Seen, name: string, { nodes, ephemeral, kSafety, secured }: Catalog): void {
  const { held: _, ...host } = hostOf(observed[name]!);
  if (!host.installed || !host.mounted || !host.enrolled) throw new Error(`${name} is not set up: it does not start`);
  const releases = new Set([host, ...views(observed)].map(({ release }) => release).filter(Boolean));
  if (releases.size > 1) throw new Error(`${name} has another release than the others`);
  observed[name] = { is: "up", nodes, ephemeral, kSafety, secured, tuned: true, current: true, ...host };
  alter(observed, { nodes: { ...nodes, [name]: "UP" } });
}

function startAll(observed: Seen, on: string[], wanted: string[]): void {
  if (views(observed).length > 0) throw new Error("the database runs: it is not started");
  const known =
    on.map((name) => observed[name]!.catalog).find(Boolean) ?? (running(wanted)[wanted[0]!] as RunningStatus);
  const nodes = Object.fromEntries(Object.keys(known.nodes).map((name) => [name, "DOWN"]));
  for (const name of on) enter(observed, name, views(observed)[0] ?? { ...known, nodes });
}

function stopInTurn(observed: Seen, name: string): void {
  if (expectAllUp(observed, `a stop of ${name}`).kSafety?.is === 0) throw new Error(`${name} is critical`);
  stop(observed, name);
}

/** Gives all hosts of the cluster one admintools.conf. */
function distribute(
  observed: Seen,
  change: (now: Required<Pick<HostStatus, "hosts" | "listed">>) => Partial<HostStatus>,
): void {
  const all = hostsIn(observed).flatMap(([, status]) => (status.left ? [] : [status]));
  const { hosts = [], listed = [] } = all.find((each) => each.listed?.length) ?? all.find((each) => each.hosts) ?? {};
  const kept = hosts.length === 0 ? Object.keys(observed).filter((name) => holdsData(observed[name]!)) : [];
  const now = { hosts: [...hosts, ...kept], listed: [...listed, ...kept] };
  const next = { ...now, ...change(now) };
  for (const name of new Set([...now.hosts, ...next.hosts])) Object.assign(observed[name]!, next);
}

const without = (names: string[], name: string): string[] => names.filter((each) => each !== name);

function leave(observed: Seen, name: string): void {
  const { nodes, ephemeral, kSafety } = expectAllUp(observed, `the leave of ${name}`);
  if (name in nodes && !ephemeral.includes(name)) throw new Error(`${name} still has rows`);
  const { [name]: _, ...others } = nodes;
  if (Object.keys(others).length < 2 * (kSafety?.is ?? 0) + 1) throw new Error("too few nodes would be left");
  stop(observed, name);
  alter(observed, { nodes: others, ephemeral: without(ephemeral, name) });
  distribute(observed, ({ hosts, listed }) => ({ hosts: without(hosts, name), listed: without(listed, name) }));
  Object.assign(observed[name]!, { hasHadData: true, left: true });
}

function bootstrap(observed: Seen, on: string[]): void {
  if (hostsIn(observed).some(([, { hasHadData, left }]) => hasHadData && !left)) throw new Error("there is a database");
  for (const [name, status] of hostsIn(observed)) observed[name] = { is: "down", data: false, ...hostOf(status) };
  distribute(observed, () => ({ listed: on }));
  startAll(observed, on, on);
  alter(observed, { secured: false, hasHadData: true });
}

function join(observed: Seen, name: string): void {
  const view = catalogIn(observed, `the join of ${name}`);
  if (!(name in view.nodes)) {
    expectAllUp(observed, `the join of ${name}`);
    if (holdsData(observed[name]!)) throw new Error(`${name} has the folders of another node`);
  }
  distribute(observed, ({ listed }) => ({ listed: [...new Set([...listed, name])] }));
  enter(observed, name, view);
  // Its volume has no markers yet.
  Object.assign(observed[name]!, { secured: false });
}

function protect(observed: Seen): void {
  const { kSafety, nodes } = expectAllUp(observed, "another K-safety");
  if (Object.keys(nodes).length < 2 * kSafety!.wanted + 1) throw new Error("too few nodes for that K-safety");
  alter(observed, { kSafety: { is: kSafety!.wanted, wanted: kSafety!.wanted } });
}

function drain(observed: Seen, on: string[]): void {
  const { nodes, ephemeral, kSafety } = expectAllUp(observed, "a drain");
  const all = [...new Set([...ephemeral, ...on])];
  if (Object.keys(nodes).length - all.length < 2 * (kSafety?.is ?? 0) + 1)
    throw new Error("too few nodes would hold rows");
  alter(observed, { ephemeral: all });
}

type Act = (observed: Seen, on: string[], step: Step, wanted: string[]) => void;
const each =
  (act: (observed: Seen, name: string, step: Step) => unknown): Act =>
  (observed, on, step) =>
    on.forEach((name) => act(observed, name, step));
const set = (facts: Partial<HostStatus>): Act => each((observed, name) => Object.assign(observed[name]!, facts));

const restart = each((observed, name, { argument: what }) => {
  if (what === "idle") return;
  stopInTurn(observed, name);
  enter(observed, name, catalogIn(observed, "a start"));
});

const start: Act = (observed, on, step, wanted) => {
  if (step.argument === "all" || step.do === "recover") return startAll(observed, on, wanted);
  for (const name of on) enter(observed, name, catalogIn(observed, `a start of ${name}`));
};

const acts: Record<Action, Act> = {
  wait: each((observed, name) => delete (observed[name] as HostStatus).busy),
  fetch: () => undefined,
  install: each((observed, name, { note: release }) => {
    const self = observed[name] as Status & HostStatus;
    if (release !== undefined && release !== self.release) {
      if (self.is === "up") throw new Error(`${name} runs: it gets no other release`);
      delete self.enrolled;
    }
    Object.assign(self, { installed: true, ...(release && { release }) });
  }),
  mount: set({ mounted: true }),
  configure: set({ configured: true }),
  clean: each((observed, name) => {
    if (name in (views(observed)[0]?.nodes ?? {})) throw new Error(`${name} is a node: nothing is set aside`);
    const { hosts: _hosts, listed: _listed, ...host } = hostOf(observed[name]!);
    observed[name] = { is: "down", data: false, ...host, hasHadData: false, left: false };
  }),
  enrol: (observed, on) => {
    distribute(observed, ({ hosts }) => ({ hosts: [...new Set([...hosts, ...on])] }));
    for (const name of (observed[on[0]!] as HostStatus).hosts!) Object.assign(observed[name]!, { enrolled: true });
  },
  bootstrap,
  start,
  recover: start,
  tune: (observed) => alter(observed, { tuned: true }),
  join: each(join),
  rebalance: (observed, on) => {
    alter(observed, { ephemeral: expectAllUp(observed, "a rebalance").ephemeral.filter((name) => !on.includes(name)) });
    for (const name of on) Object.assign(observed[name]!, { hasHadData: true });
  },
  protect,
  secure: (observed) => alter(observed, { secured: true }),
  restart,
  resize: restart,
  rebuild: each((observed, name, { argument: what }) => {
    if (what !== "idle") stopInTurn(observed, name);
    observed[name] = { ...underNew(observed[name]!), catalog: observed[name]!.catalog };
  }),
  drain,
  leave: each(leave),
  hold: (observed, on) => {
    if (views(observed).length > 0) expectAllUp(observed, "a stop");
    for (const name of Object.keys(observed)) stop(observed, name);
    for (const name of on) Object.assign(observed[name]!, { held: true });
  },
  verify: (observed, on) => {
    const { nodes } = expectAllUp(observed, "a verification");
    for (const name of on) {
      if (!(name in nodes)) throw new Error(`${name} has no node`);
      delete (observed[name] as HostStatus).held;
    }
  },
};

/** Steps that are atomic for all their members. If interrupted, they either have no effect or finish by themselves. */
const whole = ["enrol", "bootstrap", "recover", "rebalance", "drain"];

/** Returns the statuses after `step` has run on `on`. `wanted` lists the desired members of the whole plan. */
export function after(observed: Seen, step: Step, wanted: string[], on: string[] = step.on): Seen {
  const next = copied(observed);
  const isWhole = whole.includes(step.do) || step.argument === "all";
  acts[step.do as Action](next, isWhole ? step.on : on, step, wanted);
  return next;
}

/** Returns the possible intermediate states if a step is interrupted. */
export function during(observed: Seen, step: Step, wanted: string[]): Seen[] {
  const [first = ""] = step.on;
  const middle = (act: (next: Seen) => unknown, from = observed) => {
    const next = copied(from);
    act(next);
    return next;
  };
  const done = after(observed, step, wanted);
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
