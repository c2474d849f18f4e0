import { groupOf, hasVolume, roleOf } from "../../../../provider/datastores/mongodb/roles";
import { serves, ups, type Prepared, type Sharding, type Up } from "../../../../provider/datastores/mongodb/sight";
import type { Step } from "../../../../provider/planning/step";
import { enter, reconfigure, settle, stepDown } from "./replication";
import { fresh, marksOf, startEmpty, type Down, type Seen, type Sight } from "./server";

export interface Size {
  shards: number;
  members: number;
  config?: number;
  routers?: number;
}

const numbered = (group: string, count: number): string[] =>
  Array.from({ length: count }, (_, index) => `${group}-${index + 1}`);

/** The members of a cluster of this size. */
export const named = ({ shards, members, config = 3, routers = 2 }: Size): string[] => [
  ...numbered("db-config", config),
  ...numbered("db-router", routers),
  ...numbered("db", shards).flatMap((shard) => numbered(shard, members)),
];

/** A cluster that lacks nothing. */
export function running(names: string[]): Seen {
  const shards = [...new Set(names.filter((name) => roleOf(name) === "shard").map(groupOf))];
  const seen: Seen = Object.fromEntries(
    names.map((name): [string, Sight] => [
      name,
      hasVolume(name)
        ? {
            ...fresh(name),
            state: "secondary",
            set: `set-of-${groupOf(name)}`,
            voters: names.filter((each) => groupOf(each) === groupOf(name)),
            ...(roleOf(name) === "config" && {
              sharding: { shards: Object.fromEntries(shards.map((shard) => [shard, "serves"])), balancer: "on" },
            }),
          }
        : fresh(name),
    ]),
  );
  settle(seen);
  return seen;
}

/** Each sight anew. Lists in it are shared: whoever changes one gives a member another. */
export const copied = (seen: Seen): Seen =>
  Object.fromEntries(Object.entries(seen).map(([name, sight]) => [name, { ...sight }]));

/** What the config servers have of the cluster. */
export const shardingIn = (seen: Seen): Sharding | undefined =>
  ups(Object.entries(seen)).find(([, { state, sharding }]) => state === "primary" && sharding)?.[1].sharding;

/** Changes what the config servers have, as a router does it. */
export function reshard(seen: Seen, what: string, change: (now: Sharding) => Partial<Sharding>): void {
  const now = shardingIn(seen);
  if (!now) throw new Error(`${what} waits in vain for the config servers`);
  if (!Object.values(seen).some((sight) => sight.is === "up" && sight.state === "routes"))
    throw new Error(`${what} waits in vain for a router`);
  const sharding = { ...now, ...change(now) };
  for (const [, view] of ups(Object.entries(seen))) if (view.sharding) view.sharding = sharding;
}

/** Stops a server, or has it lose power: its volume holds all that it had. */
export function stop(seen: Seen, name: string): void {
  const sight = seen[name]!;
  if (sight.is === "down") return;
  const was = sight.is === "up" ? sight : sight.was;
  seen[name] = { is: "down", data: hasVolume(name), ...marksOf(sight), ...(was && { was }) };
  settle(seen);
}

/** Starts a server on what it has. */
export function start(seen: Seen, name: string): void {
  const self = seen[name]!;
  if (self.is === "up") return;
  const marks = { ...marksOf(self), left: false };
  delete marks.held;
  if (marks.version !== undefined && hasVolume(name)) marks.writtenBy = marks.version;
  if (!hasVolume(name)) {
    if (!shardingIn(seen)) throw new Error(`${name} waits in vain for the config servers`);
    seen[name] = { ...fresh(name), ...marks };
    return;
  }
  if (self.is === "down" && !self.data) throw new Error(`${name} has no data to start on`);
  const { away: _, ...was } = self.was ?? fresh(name);
  // It reads its settings anew.
  seen[name] = { ...was, state: was.state === "primary" ? "secondary" : was.state, current: true, ...marks };
  settle(seen);
}

/** Initiates a replica set of one member, and makes its administrator. */
function initiate(seen: Seen, name: string): void {
  const group = groupOf(name);
  const used = Object.entries(seen).filter(
    ([other, sight]) => groupOf(other) === group && !(sight.is === "down" && !sight.data) && !isNew(sight),
  );
  if (used.length > 0) throw new Error(`${used[0]![0]} is up, unknown, or has data: ${group} is not initiated`);
  if (shardingIn(seen)?.shards[group]) throw new Error(`${group} is a shard already: it is not initiated again`);
  if (roleOf(name) === "shard" && !shardingIn(seen)) throw new Error(`${group} comes before the config servers`);
  startEmpty(seen, name);
  Object.assign(seen[name]!, {
    ...{ state: "secondary", set: `set-of-${group}`, voters: [name], others: [], hasHadData: true },
    ...(roleOf(name) === "config" && { sharding: { shards: {}, balancer: "on" } }),
  });
  settle(seen);
}

const isNew = (sight: Sight): boolean => sight.is === "up" && sight.state === "new";

function leave(seen: Seen, name: string, { what }: Step): void {
  const group = groupOf(name);
  if (what === "shard" && shardingIn(seen)?.shards[group]) throw new Error(`${group} still has data of the cluster`);
  if (hasVolume(name) && what !== "shard") {
    stepDown(seen, name);
    reconfigure(seen, group, { remove: name });
  }
  stop(seen, name);
  Object.assign(seen[name]!, hasVolume(name) ? { hasHadData: true, left: true } : {});
}

/** Fails where another member with a vote in the same set is away. */
function expectOthers(seen: Seen, name: string, what: string): void {
  const { voters = [] } = seen[name] as Partial<Up>;
  const away = voters.filter((other) => other !== name && !(seen[other] && serves(seen[other])));
  if (away.length > 0) throw new Error(`a ${what} of ${name} waits in vain for ${away.join(", ")}`);
}

function restart(seen: Seen, name: string, { do: act, what }: Step): void {
  if (what === "idle") return;
  const isSilent = what === "silent";
  if (isSilent && seen[name]!.is !== "silent") return;
  if (!isSilent) {
    expectOthers(seen, name, act);
    stepDown(seen, name);
  }
  stop(seen, name);
  start(seen, name);
  Object.assign(seen[name]!, { current: true, ...(isSilent && { configured: true }) });
}

function rebuild(seen: Seen, name: string, { what }: Step): void {
  if (what !== "idle") {
    expectOthers(seen, name, "rebuild");
    stepDown(seen, name);
  }
  stop(seen, name);
  const self = seen[name] as Down;
  if (self.version !== undefined && hasVolume(name)) self.writtenBy ??= self.version;
  Object.assign(self, { installed: false, mounted: false, configured: false });
  delete self.version;
  delete self.unheld;
}

function hold(seen: Seen, name: string): void {
  const later = { router: [], shard: ["router"], config: ["router", "shard"] }[roleOf(name)] as string[];
  const first = Object.keys(seen).find((other) => later.includes(roleOf(other)) && seen[other]!.is === "up");
  if (first !== undefined) throw new Error(`${name} is stopped before ${first}`);
  stop(seen, name);
  Object.assign(seen[name]!, { held: true });
}

/** The version that is wanted, where that is another; else the one that was there. */
function install(self: Prepared, words: string | undefined): void {
  const version = / to (\S+)$/.exec(words ?? "")?.[1] ?? self.version ?? self.writtenBy;
  Object.assign(self, { installed: true, ...(version && { version }) });
  delete self.unheld;
}

function commit(seen: Seen, version: string): void {
  const views = ups(Object.entries(seen));
  if (views.some(([, view]) => view.version !== version)) throw new Error(`not all have version ${version}`);
  for (const [, view] of views) if (view.features) view.features = version;
}

function clean(seen: Seen, name: string): void {
  const { was: _, ...self } = seen[name] as Down;
  if (self.is !== "down" || !self.left) throw new Error(`${name} did not leave: nothing is set aside`);
  seen[name] = { ...self, data: false, hasHadData: false, left: false };
}

type Act = (seen: Seen, name: string, step: Step) => void;

const acts: Record<string, Act> = {
  install: (seen, name, { words }) => install(seen[name] as Prepared, words),
  mount: (seen, name) => {
    if (!hasVolume(name)) throw new Error(`${name} has no volume`);
    Object.assign(seen[name]!, { mounted: true });
  },
  configure: (seen, name) => void (seen[name]!.is !== "silent" && Object.assign(seen[name]!, { configured: true })),
  start,
  secure: (seen, name) => {
    if ((seen[name] as Up).state !== "primary") throw new Error(`${name} is not primary`);
    for (const [other, view] of ups(Object.entries(seen))) if (groupOf(other) === groupOf(name)) view.secured = true;
  },
  clean,
  bootstrap: initiate,
  initiate,
  remove: (seen, name, { what = "" }) => {
    if (seen[what]?.is === "up") throw new Error(`${what} is up: it is not taken out`);
    reconfigure(seen, groupOf(name), { remove: what });
  },
  recover: (seen, name) => {
    const self = seen[name] as Up;
    if (ups(Object.entries(seen)).some(([other, { state }]) => groupOf(other) === groupOf(name) && state === "primary"))
      throw new Error(`${groupOf(name)} has a primary: it is not forced`);
    const others = [...self.voters, ...self.others].filter((other) => other !== name);
    Object.assign(self, { state: "primary", voters: [name], others });
    settle(seen);
  },
  join: enter,
  add: (seen, name, { what = "" }) => {
    if (!ups(Object.entries(seen)).some(([other, { state }]) => groupOf(other) === what && state === "primary"))
      throw new Error(`${what} has no primary: it is not added`);
    reshard(seen, `an addition of ${name}`, ({ shards }) => ({ shards: { ...shards, [what]: "serves" } }));
    Object.assign(seen[name]!, { left: false });
  },
  pause: (seen) =>
    reshard(seen, "a pause", ({ balancer }) => {
      if (balancer === "off") throw new Error("the balancer is off by a person's word");
      return { balancer: "paused" };
    }),
  resume: (seen) =>
    reshard(seen, "a resumption", ({ balancer }) => {
      if (balancer === "off") throw new Error("the balancer is off by a person's word");
      return { balancer: "on" };
    }),
  restart,
  resize: restart,
  rebuild,
  leave,
  commit: (seen, _, { what = "" }) => commit(seen, what),
  hold,
};

/**
 * Has a shard's data go to the others. All its volumes first say that it leaves: to ask how far MongoDB has come may be
 * the end of it.
 */
function drain(seen: Seen, { on: all, what = "" }: Step, on: string[]): void {
  for (const name of on) Object.assign(seen[name]!, { left: true });
  if (on.length < all.length) return;
  reshard(seen, `the end of ${what}`, ({ shards, balancer }) => {
    if (balancer !== "on") throw new Error(`${what} waits in vain for the balancer`);
    const { [what]: _, ...others } = shards;
    if (!Object.values(others).includes("serves")) throw new Error(`${what} is the last shard`);
    return { shards: others };
  });
}

function verify(seen: Seen, wanted: string[], on: string[]): void {
  const missing = wanted.filter((name) => !serves(seen[name]!));
  if (missing.length > 0) throw new Error(`a verification waits in vain for ${missing.join(", ")}`);
  for (const name of on) {
    if (hasVolume(name)) Object.assign(seen[name]!, { hasHadData: true, left: false });
    delete (seen[name] as Prepared).held;
  }
}

/** What the guests show once `step` is done on `on`. `wanted` are the members of the whole plan. */
export function after(seen: Seen, step: Step, wanted: string[], on: string[] = step.on): Seen {
  const next = copied(seen);
  if (step.do === "verify") verify(next, wanted, on);
  else if (step.do === "drain") drain(next, step, on);
  else for (const name of on) acts[step.do]!(next, name, step);
  return next;
}
