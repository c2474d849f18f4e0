import { memberGroupNameOf, memberHasDataVolume, roleOf } from "../../../../provider/datastores/mongodb/roles";
import {
  isServingClients,
  runningMembers,
  type HostStatus,
  type ShardingState,
  type RunningStatus,
} from "../../../../provider/datastores/mongodb/status";
import type { Step } from "../../../../provider/planning/step";
import { enter, reconfigure, settle, stepDown } from "./replication";
import { fresh, marksOf, startEmpty, type Down, type Seen, type Status } from "./server";

export interface Size {
  shards: number;
  members: number;
  config?: number;
  routers?: number;
}

const numbered = (group: string, count: number): string[] =>
  Array.from({ length: count }, (_, index) => `${group}-${index + 1}`);

/** The members of a cluster of this size. Without shards, it is a plain replica set. */
export const named = ({ shards, members, config = 3, routers = 2 }: Size): string[] =>
  shards === 0
    ? numbered("db-rs", members)
    : [
        ...numbered("db-config", config),
        ...numbered("db-router", routers),
        ...numbered("db", shards).flatMap((shard) => numbered(shard, members)),
      ];

/** Returns a healthy cluster. */
export function running(names: string[]): Seen {
  const shards = [...new Set(names.filter((name) => roleOf(name) === "shard").map(memberGroupNameOf))];
  const observed: Seen = Object.fromEntries(
    names.map((name): [string, Status] => [
      name,
      memberHasDataVolume(name)
        ? {
            ...fresh(name),
            state: "secondary",
            set: `set-of-${memberGroupNameOf(name)}`,
            voters: names.filter((each) => memberGroupNameOf(each) === memberGroupNameOf(name)),
            ...(roleOf(name) === "config" && {
              sharding: { shards: Object.fromEntries(shards.map((shard) => [shard, "serves"])), balancer: "on" },
            }),
          }
        : fresh(name),
    ]),
  );
  settle(observed);
  return observed;
}

/** Copies each status. The lists are shared, so replace a member's list instead of mutating it. */
export const copied = (observed: Seen): Seen =>
  Object.fromEntries(Object.entries(observed).map(([name, status]) => [name, { ...status }]));

/** Returns the sharding state that the config servers store. */
export const shardingIn = (observed: Seen): ShardingState | undefined =>
  runningMembers(Object.entries(observed)).find(([, { state, sharding }]) => state === "primary" && sharding)?.[1]
    .sharding;

/** Changes the sharding state on the config servers, as a router does. */
export function reshard(observed: Seen, what: string, change: (now: ShardingState) => Partial<ShardingState>): void {
  const now = shardingIn(observed);
  if (!now) throw new Error(`${what} waits in vain for the config servers`);
  if (!Object.values(observed).some((status) => status.is === "up" && status.state === "routes"))
    throw new Error(`${what} waits in vain for a router`);
  const sharding = { ...now, ...change(now) };
  for (const [, view] of runningMembers(Object.entries(observed))) if (view.sharding) view.sharding = sharding;
}

/** Stops a server, or models a power loss. Its volume keeps all data. */
export function stop(observed: Seen, name: string): void {
  const status = observed[name]!;
  if (status.is === "down") return;
  const was = status.is === "up" ? status : status.was;
  observed[name] = { is: "down", data: memberHasDataVolume(name), ...marksOf(status), ...(was && { was }) };
  settle(observed);
}

/** Starts a server on its existing data. */
export function start(observed: Seen, name: string): void {
  const self = observed[name]!;
  if (self.is === "up") return;
  const marks = { ...marksOf(self), left: false };
  delete marks.held;
  if (marks.version !== undefined && memberHasDataVolume(name)) marks.writtenBy = marks.version;
  if (!memberHasDataVolume(name)) {
    if (!shardingIn(observed)) throw new Error(`${name} waits in vain for the config servers`);
    observed[name] = { ...fresh(name), ...marks };
    return;
  }
  if (self.is === "down" && !self.data) throw new Error(`${name} has no data to start on`);
  const { away: _, ...was } = self.was ?? fresh(name);
  // The server reloads its settings.
  observed[name] = { ...was, state: was.state === "primary" ? "secondary" : was.state, current: true, ...marks };
  settle(observed);
}

/** Initiates a one-member replica set, and creates its administrator. */
function initiate(observed: Seen, name: string): void {
  const group = memberGroupNameOf(name);
  const used = Object.entries(observed).filter(
    ([other, status]) =>
      memberGroupNameOf(other) === group && !(status.is === "down" && !status.data) && !isNew(status),
  );
  if (used.length > 0) throw new Error(`${used[0]![0]} is up, unknown, or has data: ${group} is not initiated`);
  if (shardingIn(observed)?.shards[group]) throw new Error(`${group} is a shard already: it is not initiated again`);
  if (roleOf(name) === "shard" && !shardingIn(observed)) throw new Error(`${group} comes before the config servers`);
  startEmpty(observed, name);
  Object.assign(observed[name]!, {
    ...{ state: "secondary", set: `set-of-${group}`, voters: [name], others: [], hasHadData: true },
    ...(roleOf(name) === "config" && { sharding: { shards: {}, balancer: "on" } }),
  });
  settle(observed);
}

const isNew = (status: Status): boolean => status.is === "up" && status.state === "new";

function leave(observed: Seen, name: string, { argument: what }: Step): void {
  const group = memberGroupNameOf(name);
  if (what === "shard" && shardingIn(observed)?.shards[group])
    throw new Error(`${group} still has data of the cluster`);
  if (memberHasDataVolume(name) && what !== "shard") {
    stepDown(observed, name);
    reconfigure(observed, group, { remove: name });
  }
  stop(observed, name);
  Object.assign(observed[name]!, memberHasDataVolume(name) ? { hasHadData: true, left: true } : {});
}

/** Throws if another voter in the same set is unavailable. */
function expectOthers(observed: Seen, name: string, what: string): void {
  const { voters = [] } = observed[name] as Partial<RunningStatus>;
  const away = voters.filter((other) => other !== name && !(observed[other] && isServingClients(observed[other])));
  if (away.length > 0) throw new Error(`a ${what} of ${name} waits in vain for ${away.join(", ")}`);
}

function restart(observed: Seen, name: string, { do: act, argument: what }: Step): void {
  if (what === "idle") return;
  const isSilent = what === "silent";
  if (isSilent && observed[name]!.is !== "silent") return;
  if (!isSilent) {
    expectOthers(observed, name, act);
    stepDown(observed, name);
  }
  stop(observed, name);
  start(observed, name);
  Object.assign(observed[name]!, { current: true, ...(isSilent && { configured: true }) });
}

function rebuild(observed: Seen, name: string, { argument: what }: Step): void {
  if (what !== "idle") {
    expectOthers(observed, name, "rebuild");
    stepDown(observed, name);
  }
  stop(observed, name);
  const self = observed[name] as Down;
  if (self.version !== undefined && memberHasDataVolume(name)) self.writtenBy ??= self.version;
  Object.assign(self, { installed: false, mounted: false, configured: false });
  delete self.version;
  delete self.unheld;
}

function hold(observed: Seen, name: string): void {
  const later = { router: [], shard: ["router"], config: ["router", "shard"], replica: [] }[roleOf(name)] as string[];
  const first = Object.keys(observed).find((other) => later.includes(roleOf(other)) && observed[other]!.is === "up");
  if (first !== undefined) throw new Error(`${name} is stopped before ${first}`);
  stop(observed, name);
  Object.assign(observed[name]!, { held: true });
}

/** Installs the desired version if the step names one. Otherwise keeps the previous version. */
function install(self: HostStatus, words: string | undefined): void {
  const version = / to (\S+)$/.exec(words ?? "")?.[1] ?? self.version ?? self.writtenBy;
  Object.assign(self, { installed: true, ...(version && { version }) });
  delete self.unheld;
}

function commit(observed: Seen, version: string): void {
  const views = runningMembers(Object.entries(observed));
  if (views.some(([, view]) => view.version !== version)) throw new Error(`not all have version ${version}`);
  for (const [, view] of views) if (view.features) view.features = version;
}

function clean(observed: Seen, name: string): void {
  const { was: _, ...self } = observed[name] as Down;
  if (self.is !== "down" || !self.left) throw new Error(`${name} did not leave: nothing is set aside`);
  observed[name] = { ...self, data: false, hasHadData: false, left: false };
}

type Act = (observed: Seen, name: string, step: Step) => void;

const acts: Record<string, Act> = {
  install: (observed, name, { note: words }) => install(observed[name] as HostStatus, words),
  mount: (observed, name) => {
    if (!memberHasDataVolume(name)) throw new Error(`${name} has no volume`);
    Object.assign(observed[name]!, { mounted: true });
  },
  configure: (observed, name) =>
    void (observed[name]!.is !== "silent" && Object.assign(observed[name]!, { configured: true })),
  start,
  secure: (observed, name) => {
    if ((observed[name] as RunningStatus).state !== "primary") throw new Error(`${name} is not primary`);
    for (const [other, view] of runningMembers(Object.entries(observed)))
      if (memberGroupNameOf(other) === memberGroupNameOf(name)) view.secured = true;
  },
  clean,
  bootstrap: initiate,
  initiate,
  remove: (observed, name, { argument: what = "" }) => {
    if (observed[what]?.is === "up") throw new Error(`${what} is up: it is not taken out`);
    reconfigure(observed, memberGroupNameOf(name), { remove: what });
  },
  recover: (observed, name) => {
    const self = observed[name] as RunningStatus;
    if (
      runningMembers(Object.entries(observed)).some(
        ([other, { state }]) => memberGroupNameOf(other) === memberGroupNameOf(name) && state === "primary",
      )
    )
      throw new Error(`${memberGroupNameOf(name)} has a primary: it is not forced`);
    const others = [...self.voters, ...self.others].filter((other) => other !== name);
    Object.assign(self, { state: "primary", voters: [name], others });
    settle(observed);
  },
  join: enter,
  add: (observed, name, { argument: what = "" }) => {
    if (
      !runningMembers(Object.entries(observed)).some(
        ([other, { state }]) => memberGroupNameOf(other) === what && state === "primary",
      )
    )
      throw new Error(`${what} has no primary: it is not added`);
    reshard(observed, `an addition of ${name}`, ({ shards }) => ({ shards: { ...shards, [what]: "serves" } }));
    Object.assign(observed[name]!, { left: false });
  },
  pause: (observed) =>
    reshard(observed, "a pause", ({ balancer }) => {
      if (balancer === "off") throw new Error("the balancer is off by a person's word");
      return { balancer: "paused" };
    }),
  resume: (observed) =>
    reshard(observed, "a resumption", ({ balancer }) => {
      if (balancer === "off") throw new Error("the balancer is off by a person's word");
      return { balancer: "on" };
    }),
  restart,
  resize: restart,
  rebuild,
  shutdown: (observed, name) => {
    expectOthers(observed, name, "shutdown");
    stepDown(observed, name);
    stop(observed, name);
  },
  reset: (observed, name) => {
    if (!(observed[name] as RunningStatus).stale) throw new Error(`${name} is not stale, so it keeps its data`);
    reconfigure(observed, memberGroupNameOf(name), { silence: name });
    stop(observed, name);
    clean(Object.assign(observed, { [name]: { ...observed[name]!, left: true } }), name);
  },
  leave,
  commit: (observed, _, { argument: what = "" }) => commit(observed, what),
  hold,
};

/**
 * Moves a shard's data to the other shards. All its volumes are marked as leaving before the removal completes.
 */
function drain(observed: Seen, { on: all, argument: what = "" }: Step, on: string[]): void {
  for (const name of on) Object.assign(observed[name]!, { left: true });
  if (on.length < all.length) return;
  reshard(observed, `the end of ${what}`, ({ shards, balancer }) => {
    if (balancer !== "on") throw new Error(`${what} waits in vain for the balancer`);
    const { [what]: _, ...others } = shards;
    if (!Object.values(others).includes("serves")) throw new Error(`${what} is the last shard`);
    return { shards: others };
  });
}

function verify(observed: Seen, wanted: string[], on: string[]): void {
  const missing = wanted.filter((name) => !isServingClients(observed[name]!));
  if (missing.length > 0) throw new Error(`a verification waits in vain for ${missing.join(", ")}`);
  for (const name of on) {
    if (memberHasDataVolume(name)) Object.assign(observed[name]!, { hasHadData: true, left: false });
    delete (observed[name] as HostStatus).held;
  }
}

/** Returns the statuses after `step` has run on `on`. `wanted` lists the desired members of the whole plan. */
export function after(observed: Seen, step: Step, wanted: string[], on: string[] = step.on): Seen {
  const next = copied(observed);
  if (step.do === "verify") verify(next, wanted, on);
  else if (step.do === "drain") drain(next, step, on);
  else for (const name of on) acts[step.do]!(next, name, step);
  return next;
}
