import { authReplicationFactor } from "../../../../provider/datastores/cassandra/seeds";
import {
  isServing,
  runningMembers,
  type HostStatus,
  type Status as Shown,
  type RunningStatus,
} from "../../../../provider/datastores/cassandra/status";
import type { Step } from "../../../../provider/planning/step";

/** A member's status. While its server is down, `was` holds the state that is stored on its volume. */
export type Status = Shown & { was?: RunningStatus };
export type Seen = Record<string, Status>;
export type Down = Extract<Shown, { is: "down" }> & { was?: RunningStatus };

export const named = (count: number): string[] => Array.from({ length: count }, (_, index) => `db-${index + 1}`);
export const prepared = { installed: true, mounted: true, configured: true, hasHadData: true, left: false };
export const blank: Status = {
  is: "down",
  data: false,
  installed: false,
  mounted: false,
  configured: false,
  hasHadData: false,
  left: false,
};

/** Assigns members to three racks round-robin. */
const rackOf = (name: string): string => ["az1", "az2", "az3"][(Number(name.split("-")[1]) - 1) % 3]!;

export const upOf = (name: string): RunningStatus => ({
  is: "up",
  id: `id-of-${name}`,
  rack: rackOf(name),
  state: "normal",
  ring: { [name]: "UN" },
  copies: 1,
  own: 1,
  secured: false,
  current: true,
  ...prepared,
});

/** Returns a healthy ring with a user keyspace whose replication factor is `copies`. */
export function running(names: string[], copies?: number): Seen {
  const observed = Object.fromEntries(
    names.map((name): [string, Status] => [
      name,
      {
        ...upOf(name),
        ring: Object.fromEntries(names.map((each) => [each, "UN"])),
        own: authReplicationFactor(names.length),
        secured: true,
        ...(copies !== undefined && { copies, fewest: copies }),
      },
    ]),
  );
  return observed;
}

/** Copies each status. The rings are shared, so replace a member's ring instead of mutating it. */
export const copied = (observed: Seen): Seen =>
  Object.fromEntries(Object.entries(observed).map(([name, status]) => [name, { ...status }]));

/** Returns the token owners, according to the running members or else the data of the stopped ones. */
export function placesIn(observed: Seen): string[] {
  const views = runningMembers(Object.entries(observed)).filter(([, { state }]) =>
    ["normal", "leaving"].includes(state),
  );
  const rings =
    views.length > 0
      ? views.map(([, view]) => view)
      : Object.values(observed).flatMap(({ was }) => (was && was.state !== "gone" ? [was] : []));
  return [...new Set(rings.flatMap(({ ring }) => Object.keys(ring).filter((name) => !ring[name]!.endsWith("J"))))];
}

/** Gives all running members the same view of the ring, with `places` as its token owners. */
export function agree(observed: Seen, places: string[]): void {
  const letters = (name: string): string => {
    const status = observed[name];
    if (status?.is !== "up") return status?.is === "silent" ? "UN" : "DN";
    return { normal: "UN", leaving: "UL", joining: "DN", gone: "DN" }[status.state];
  };
  const ring = Object.fromEntries(places.map((name) => [name, letters(name)]));
  const views = runningMembers(Object.entries(observed));
  for (const [name, view] of views) if (view.state === "joining" && !places.includes(name)) ring[name] = "UJ";
  for (const [name, view] of views) {
    view.ring = { ...ring, ...(view.state === "joining" && { [name]: "UJ" }) };
    if (view.state === "gone") delete view.ring[name];
  }
}

/** Models a health gate: throws if any member of the ring is down, apart from those in `except`. */
function expectUp(observed: Seen, what: string, except: string[] = []): void {
  const away = placesIn(observed).filter((name) => !except.includes(name) && !isServing(observed[name] ?? blank));
  const moving = runningMembers(Object.entries(observed)).filter(
    ([name, { state }]) => !except.includes(name) && ["joining", "leaving"].includes(state),
  );
  const names = [...away, ...moving.map(([name]) => name)];
  if (names.length > 0) throw new Error(`${what} waits in vain for ${names.join(", ")}`);
}

/** Returns the state on a member's volume and root disk, whether or not it is running. */
export const marksOf = (status: Status): HostStatus => {
  const { installed, mounted, configured, hasHadData, left, ...others } = { ...prepared, ...status } as HostStatus;
  const { version, writtenBy, files, surplus, held, unheld } = others;
  return JSON.parse(
    JSON.stringify({
      ...{ installed, mounted, configured, hasHadData, left },
      ...{ version, writtenBy, files, surplus, held, unheld },
    }),
  ) as HostStatus;
};

/** Stops a server, or models a power loss. Its volume keeps all data. */
export function stop(observed: Seen, name: string): void {
  const status = observed[name]!;
  if (status.is === "down") return;
  const places = placesIn(observed);
  const was = status.is === "up" ? status : status.was;
  observed[name] = { is: "down", data: true, ...marksOf(status), ...(was && { was }) };
  agree(observed, places);
}

/** Starts a server on its own data. A member that was decommissioning when it stopped owns its data again. */
export function start(observed: Seen, name: string): void {
  const self = observed[name]!;
  if (isServing(self)) return;
  const was = self.was ?? (self.is === "up" ? self : undefined);
  if (!was || (self.is === "down" && !self.data)) throw new Error(`${name} has no data to start on`);
  const places = placesIn(observed);
  if (!places.includes(name)) throw new Error(`${name} was decommissioned, and will not rejoin the ring`);
  const others = runningMembers(Object.entries(observed)).filter(([, status]) => isServing(status));
  const { own, copies, fewest, secured } = others[0]?.[1] ?? was;
  const marks = marksOf(self);
  delete marks.held;
  if (marks.version !== undefined) marks.writtenBy = marks.version;
  observed[name] = {
    ...upOf(name),
    ...{ own, copies, secured },
    ...(fewest !== undefined && { fewest }),
    ...marks,
  };
  agree(observed, places);
}

/** Adds a member to the ring, with all the rows that it should own. */
export function enter(observed: Seen, name: string, marks: object): void {
  const places = placesIn(observed);
  const teller = runningMembers(Object.entries(observed)).find(([, status]) => isServing(status))?.[1];
  const { own = 1, copies = 1, fewest, secured = false } = teller ?? {};
  const lasting = marksOf(observed[name]!);
  if (lasting.version !== undefined) Object.assign(lasting, { writtenBy: lasting.version, files: lasting.version });
  observed[name] = {
    ...upOf(name),
    ...{ own, copies, secured },
    ...(fewest !== undefined && { fewest }),
    ...lasting,
    ...marks,
  };
  agree(observed, [...new Set([...places, name])]);
}

const joined = { hasHadData: true, left: false };

function bootstrap(observed: Seen, name: string): void {
  const others = Object.entries(observed).filter(
    ([other, status]) => other !== name && (status.is !== "down" || (status.hasHadData && status.data)),
  );
  if (others.length > 0) throw new Error(`${others[0]![0]} runs or has data: no ring is begun`);
  enter(observed, name, joined);
  agree(observed, [name]);
}

function join(observed: Seen, name: string, isLost: boolean): void {
  const self = observed[name]!;
  if ("left" in self && self.left) throw new Error(`${name} is not started: it left the cluster`);
  if (self.is === "down" && self.hasHadData) throw new Error(`${name} is not started without its data`);
  expectUp(observed, `a join of ${name}`, [name]);
  const hasPlace = placesIn(observed).includes(name);
  if (hasPlace !== isLost && self.is === "down")
    throw new Error(isLost ? `${name} has no place to take` : `a node with the address of ${name} already exists`);
  if (self.is === "down" && self.was?.state === "gone") throw new Error(`${name} starts on what it took along`);
  if (!isLost)
    for (const [other, view] of runningMembers(Object.entries(observed)))
      if (other !== name && isServing(view)) view.surplus = true;
  enter(observed, name, joined);
}

/** Decommissions a member. If it owns no data or is already decommissioned, it is only stopped. */
function leave(observed: Seen, name: string): void {
  const self = observed[name]!;
  const places = placesIn(observed);
  if (self.is === "up" && ["normal", "leaving"].includes(self.state)) {
    expectUp(observed, `${name}, which leaves,`, [name]);
    const rest = places.length - 1;
    const { copies, own } = self;
    if (self.state === "normal" && rest < Math.max(copies, own))
      throw new Error(`${name} is refused: ${rest} members are left of ${copies}, ${own}`);
  }
  stop(observed, name);
  const down = observed[name] as Down;
  Object.assign(down, { hasHadData: true, left: true, was: { ...(down.was ?? upOf(name)), state: "gone" } });
  agree(
    observed,
    places.filter((each) => each !== name),
  );
}

/** Replicates the accounts to match the desired number of members. This runs a repair with all their replicas. */
function secure(observed: Seen, wanted: string[], copies?: string): void {
  expectUp(observed, "a repair of the accounts");
  const serving = runningMembers(Object.entries(observed)).filter(([, view]) => isServing(view));
  const own =
    copies !== undefined
      ? Number(copies)
      : authReplicationFactor(serving.filter(([name]) => wanted.includes(name)).length);
  for (const [, view] of serving) Object.assign(view, { own, secured: true });
}

function remove(observed: Seen, name: string): void {
  const places = placesIn(observed);
  if (isServing(observed[name] ?? blank)) throw new Error(`${name} is up: it is not taken out`);
  agree(
    observed,
    places.filter((each) => each !== name),
  );
}

/** Installs the desired version if the step names one. Otherwise keeps the previous version. */
function install(self: HostStatus, words: string | undefined): void {
  const version = / to (\S+)$/.exec(words ?? "")?.[1] ?? self.version ?? self.writtenBy;
  Object.assign(self, { installed: true, ...(version && { version }) });
  delete self.unheld;
}

/** Discards all state that is not on the volume. */
function onNewDisk(self: HostStatus): void {
  if (self.version !== undefined) self.writtenBy ??= self.version;
  Object.assign(self, { installed: false, mounted: false, configured: false });
  delete self.version;
  delete self.unheld;
}

function verify(observed: Seen, wanted: string[], on: string[]): void {
  const strangers = placesIn(observed).filter((name) => !wanted.includes(name));
  if (strangers.length > 0) throw new Error(`a verification waits in vain for the end of ${strangers.join(", ")}`);
  const missing = wanted.filter((name) => !isServing(observed[name]!));
  if (missing.length > 0) throw new Error(`a verification waits in vain for ${missing.join(", ")}`);
  agree(observed, placesIn(observed));
  for (const name of on) {
    Object.assign(observed[name]!, joined);
    delete (observed[name] as HostStatus).held;
  }
}

type Act = (observed: Seen, name: string, step: Step, wanted: string[]) => void;

function restart(observed: Seen, name: string, step: Step): void {
  if (step.argument === "idle") return;
  const isSilent = step.argument === "silent";
  if (isSilent && observed[name]!.is !== "silent") return;
  if (!isSilent) expectUp(observed, `a restart of ${name}`);
  stop(observed, name);
  start(observed, name);
  Object.assign(observed[name]!, { current: true, ...(isSilent && { configured: true }) });
}

const acts: Record<string, Act> = {
  install: (observed, name, { note: words }) => install(observed[name] as HostStatus, words),
  mount: (observed, name) => void Object.assign(observed[name]!, { mounted: true }),
  // The observed options of an unresponsive server stay the same until it is restarted.
  configure: (observed, name) =>
    void (observed[name]!.is !== "silent" && Object.assign(observed[name]!, { configured: true })),
  bootstrap,
  secure: (observed, _, { argument: what }, wanted) => secure(observed, wanted, what),
  start,
  clean: (observed, name) => {
    const { was: _, ...self } = observed[name] as Down;
    if (self.is !== "down") throw new Error(`${name} runs: nothing is set aside`);
    observed[name] = { ...self, data: false, hasHadData: false, left: false };
  },
  repair: (observed, name) => {
    if (!isServing(observed[name]!)) throw new Error(`${name} does not answer: it compares nothing`);
  },
  join: (observed, name, { argument: what }) => join(observed, name, what === "lost"),
  remove: (observed, _, { argument: what = "" }) => remove(observed, what),
  tidy: (observed, name) => {
    expectUp(observed, `${name}, which tidies,`);
    delete (observed[name] as HostStatus).surplus;
  },
  restart,
  resize: restart,
  rebuild: (observed, name, { argument: what }) => {
    if (what !== "idle") expectUp(observed, `a rebuild of ${name}`);
    stop(observed, name);
    onNewDisk(observed[name] as HostStatus);
  },
  shutdown: (observed, name) => {
    expectUp(observed, `a shutdown of ${name}`);
    stop(observed, name);
  },
  leave,
  hold: (observed, name) => {
    stop(observed, name);
    Object.assign(observed[name]!, { held: true });
  },
  upgrade: (observed, name) => {
    const self = observed[name] as HostStatus;
    if (self.version !== undefined) self.files = self.version;
  },
};

/** Returns the statuses after `step` has run on `on`. `wanted` lists the desired members of the whole plan. */
export function after(observed: Seen, step: Step, wanted: string[], on: string[] = step.on): Seen {
  const next = copied(observed);
  if (step.do === "verify") verify(next, wanted, on);
  else for (const name of on) acts[step.do]!(next, name, step, wanted);
  return next;
}
