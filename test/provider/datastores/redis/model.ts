import { isOlderVersion } from "../../../../provider/planning/versions";
import type { Step } from "../../../../provider/planning/step";
import {
  shardOf,
  type HostStatus,
  type Status,
  type RunningStatus,
} from "../../../../provider/datastores/redis/status";
import {
  countSlots,
  divideSlotsEvenly,
  hasSlot,
  unionSlots,
  complementSlots,
  splitSlots,
  parseSlots,
  slotCount,
  subtractSlots,
  formatSlots,
  type Slots,
} from "../../../../provider/datastores/redis/slots/slots";

export type Seen = Record<string, Status>;

/** Returns a shallow copy of each status. Lists are shared, because a step replaces a list and never mutates it. */
function copied(observed: Seen): Seen {
  const next: Seen = {};
  for (const name in observed) next[name] = { ...observed[name]! };
  return next;
}

/** Returns the member names of a cluster with the given numbers of shards and replicas per shard. */
export const named = (shards: number, replicas: number): string[] =>
  Array.from({ length: shards }, (_, shard) =>
    Array.from({ length: replicas + 1 }, (_, number) => `db-${shard + 1}-${number + 1}`),
  ).flat();

const prepared = { installed: true, mounted: true, configured: true, secured: true, hasHadData: true, left: false };
export const blank: Status = {
  is: "down",
  data: false,
  installed: false,
  mounted: false,
  configured: false,
  hasHadData: false,
  left: false,
};

const alone = (name: string, id = `id-of-${name}`): Status => ({
  is: "up",
  id,
  role: "primary",
  linked: false,
  slots: "",
  open: [],
  ok: false,
  knows: [id],
  failed: [],
  current: true,
  ...prepared,
  hasHadData: false,
});

/** Returns a running cluster. `primary` selects the primary of each shard. */
export function running(shards: number, replicas: number, primary: (shard: number) => number = () => 0): Seen {
  const names = named(shards, replicas);
  const dealt = divideSlotsEvenly(shards);
  const knows = names.map((name) => `id-of-${name}`);
  return Object.fromEntries(
    names.map((name): [string, Status] => {
      const shard = shardOf(name);
      const head = `db-${shard}-${(primary(shard) % (replicas + 1)) + 1}`;
      const self: RunningStatus = { ...(alone(name) as RunningStatus), ok: true, knows, hasHadData: true };
      return [
        name,
        name === head
          ? { ...self, slots: formatSlots(dealt[shard - 1]!) }
          : { ...self, role: "replica", of: `id-of-${head}`, linked: true },
      ];
    }),
  );
}

export const runningMembers = (observed: Seen): [string, RunningStatus][] =>
  Object.entries(observed).filter((each): each is [string, RunningStatus] => each[1].is === "up");
const inIt = (observed: Seen) => runningMembers(observed).filter(([, { knows }]) => knows.length > 1);
const byId = (observed: Seen, id: string | undefined): RunningStatus | undefined =>
  runningMembers(observed).find(([, view]) => view.id === id)?.[1];

/** Makes all members in the cluster know each other. */
function meet(observed: Seen, names: string[]): void {
  const all = [
    ...new Set(
      [...inIt(observed), ...runningMembers(observed).filter(([name]) => names.includes(name))].flatMap(
        ([, { knows }]) => knows,
      ),
    ),
  ];
  for (const [, view] of [...inIt(observed), ...runningMembers(observed).filter(([name]) => names.includes(name))])
    view.knows = [...all];
  const covered =
    complementSlots(unionSlots(...runningMembers(observed).map(([, { slots }]) => parseSlots(slots)))).length === 0;
  for (const [, view] of inIt(observed)) view.ok = covered;
}

/** Makes a member a replica of its shard's slot owner or, if there is none, of the first member that joined. */
function follow(observed: Seen, name: string): void {
  const self = observed[name] as RunningStatus;
  const of = (holds: (view: RunningStatus) => boolean) =>
    inIt(observed).find(
      ([other, view]) => other !== name && shardOf(other) === shardOf(name) && view.role === "primary" && holds(view),
    )?.[1];
  const primary =
    of(({ slots }) => slots !== "") ?? (self.role === "primary" && self.slots === "" ? of(() => true) : undefined);
  if (primary && self.slots === "") Object.assign(self, { role: "replica", of: primary.id, linked: true });
}

function give(observed: Seen, from: string, to: string, slots: Slots): void {
  const [giver, taker] = [observed[from] as RunningStatus, observed[to] as RunningStatus];
  for (const [name, { role }] of [
    [from, giver],
    [to, taker],
  ] as const)
    if (role !== "primary") throw new Error(`${name} is no primary: it neither gives nor takes slots`);
  if (giver.version !== undefined && taker.version !== undefined && isOlderVersion(taker.version, giver.version))
    throw new Error(`${to} cannot read what ${from} sends, which has a later version`);
  giver.slots = formatSlots(subtractSlots(parseSlots(giver.slots), slots));
  taker.slots = formatSlots(unionSlots(parseSlots(taker.slots), slots));
  const moved = (open: RunningStatus["open"]) => open.filter(({ slot }) => !hasSlot(slots, slot));
  giver.open = moved(giver.open);
  taker.open = moved(taker.open);
}

/** Installs the desired version if it differs, and otherwise the previous one. */
function install(self: HostStatus, words: string | undefined): void {
  const version = / to (\S+)$/.exec(words ?? "")?.[1] ?? self.version ?? self.writtenBy;
  Object.assign(self, { installed: true, ...(version && { version }) });
  delete self.unheld;
}

const opened = (self: HostStatus): void => void (self.version !== undefined && (self.writtenBy = self.version));

/** Returns the status after a rebuild, which keeps only what is on the volume. */
function onNewDisk(status: Status): Status {
  const { authorities: _, secured: __, version, unheld: ___, ...volume } = status as Down;
  const { writtenBy = version } = volume;
  return { ...volume, ...(writtenBy && { writtenBy }), installed: false, mounted: false, configured: false };
}

/** Returns the statuses after `step` has run on `on`. `wanted` lists the members of the whole plan. */
export function after(observed: Seen, step: Step, wanted: string[], on: string[] = step.on): Seen {
  const next = copied(observed);
  const change = (some: object) => on.forEach((name) => Object.assign(next[name]!, some));
  switch (step.do) {
    case "install":
      on.forEach((name) => install(next[name] as HostStatus, step.note));
      break;
    case "mount":
      change({ mounted: true });
      break;
    // An unresponsive server appears to run with its old options until it restarts.
    case "configure":
      on.forEach((name) =>
        Object.assign(next[name]!, { secured: true, ...(next[name]!.is !== "silent" && { configured: true }) }),
      );
      break;
    case "secure":
      change({ secured: true });
      break;
    case "clean":
      change({ data: false, hasHadData: false, left: false, id: undefined });
      break;
    // A member that was loading its data may respond before this step runs.
    case "start":
      on.filter((name) => next[name]!.is !== "up").forEach((name) => {
        next[name] = {
          ...((next[name] as Down).was ?? alone(name, idOn(next[name] as Down))),
          ...marks(next[name]!),
          current: true,
        } as Status;
        opened(next[name] as HostStatus);
      });
      break;
    case "bootstrap": {
      const heads = [...new Set(wanted.map(shardOf))].map((shard) => wanted.find((name) => shardOf(name) === shard)!);
      meet(next, heads);
      divideSlotsEvenly(heads.length).forEach((slots, index) => {
        (next[heads[index]!] as RunningStatus).slots = formatSlots(slots);
      });
      meet(next, heads);
      break;
    }
    case "join":
      on.forEach((name) => {
        meet(next, [name]);
        follow(next, name);
      });
      break;
    case "move":
      give(next, on[0]!, step.to!, parseSlots(step.argument!));
      break;
    case "promote":
      on.forEach((name) => {
        const self = next[name] as RunningStatus;
        const old = byId(next, self.of);
        // Promoting a primary does nothing.
        if (!old) return;
        Object.assign(self, { role: "primary", of: undefined, linked: false, slots: old.slots });
        for (const [, view] of runningMembers(next))
          if (view !== self && (view.id === old.id || view.of === old.id))
            Object.assign(view, { role: "replica", of: self.id, linked: true, slots: "" });
      });
      break;
    case "leave":
      on.forEach((name) => {
        const id = (next[name] as RunningStatus).id;
        for (const [, view] of runningMembers(next)) view.knows = view.knows.filter((each) => each !== id);
        next[name] = { is: "down", data: true, id, ...prepared, ...marks(next[name]!), hasHadData: true, left: true };
      });
      break;
    case "rebuild":
      return Object.entries(outage(next, on)).reduce<Seen>(
        (all, [name, each]) => ({ ...all, [name]: on.includes(name) ? onNewDisk(each) : each }),
        {},
      );
    case "resize":
      return step.argument === "idle" ? next : after(observed, { ...step, do: "restart" }, wanted, on);
    // A member that was expected to be unresponsive but responds is only configured.
    case "restart":
      change({ configured: true });
      on.filter((name) => step.argument !== "silent" || observed[name]!.is === "silent").forEach((name) => {
        const again = { ...((next[name] as Silent).was ?? next[name]!) };
        next[name] = Object.assign(again, {
          configured: true,
          current: true,
          linked: (again as RunningStatus).role === "replica",
        });
      });
      break;
    case "hold":
      return on.reduce((now, name) => {
        const status = now[name]!;
        const role = status.is === "up" ? status.role : ((status as Down).was?.role ?? "primary");
        return { ...outage(now, [name]), [name]: { ...(outage(now, [name])[name] as Down), is: "down", held: role } };
      }, next);
    case "verify": {
      const there = new Set(inIt(next).map(([name]) => name));
      for (const name of on) if (!there.has(name)) throw new Error(`a verification of ${name} waits in vain`);
      change({ hasHadData: true, left: false });
      on.forEach((name) => delete (next[name] as { held?: string }).held);
      // All members forget a removed member, even if an interruption left some of them knowing it.
      const left = leavers(next);
      runningMembers(next).forEach(([, view]) =>
        Object.assign(view, {
          open: [],
          linked: view.role === "replica",
          knows: view.knows.filter((id) => !left.includes(id)),
        }),
      );
      break;
    }
    default:
      throw new Error(`the model knows no step ${step.do}`);
  }
  return next;
}

const leavers = (observed: Seen): string[] =>
  Object.values(observed).flatMap((status) =>
    status.is === "down" && status.left && status.id !== undefined ? [status.id] : [],
  );

/** A member that is down with its data, as after a power loss. It comes back unchanged. */
type Down = Extract<Status, { is: "down" }> & { was?: RunningStatus };

/** Returns the node ID stored on the volume, unless the member has left the cluster and so gets a new one. */
const idOn = ({ id, left }: Down): string | undefined => (left ? undefined : id);

/** Returns the statuses after these members lost power, or were left with the credentials of an interrupted run. */
export function outage(observed: Seen, on: string[], estranged = false): Seen {
  const next = copied(observed);
  for (const [name, was] of runningMembers(next).filter(([each]) => on.includes(each))) {
    const down: Down = {
      is: "down",
      data: true,
      id: was.id,
      ...prepared,
      ...marks(was),
      left: was.left,
      ...(was.held && { held: was.held }),
      ...(estranged && { estranged: true, configured: false }),
      was,
    };
    next[name] = down;
  }
  return next;
}

type Silent = Extract<Status, { is: "silent" }> & { was?: RunningStatus };

/** Returns the statuses of a cluster with pending setting changes, after these members became unresponsive. */
export function silence(observed: Seen, on: string[]): Seen {
  const next = copied(observed);
  for (const [name, was] of runningMembers(next)) {
    was.configured = false;
    const silent: Silent = {
      is: "silent",
      why: "max number of clients reached",
      ...prepared,
      ...marks(was),
      left: was.left,
      was,
    };
    if (on.includes(name)) next[name] = silent;
  }
  return next;
}

const marks = (status: Status) => {
  const { installed, mounted, configured, secured, hasHadData, version, writtenBy, unheld } = {
    ...prepared,
    ...status,
  } as HostStatus;
  return {
    installed,
    mounted,
    configured,
    secured,
    hasHadData,
    ...(version && { version }),
    ...(writtenBy && { writtenBy }),
    ...(unheld && { unheld }),
  };
};

/** Returns the intermediate statuses that an interruption of `step` can leave. */
export function during(observed: Seen, step: Step, wanted: string[]): Seen[] {
  const shown = (act: (next: Seen) => void): Seen => {
    const next = copied(observed);
    act(next);
    return next;
  };
  const some =
    step.on.length > 1 && step.do !== "bootstrap" ? [after(observed, step, wanted, step.on.slice(0, 1))] : [];
  switch (step.do) {
    case "bootstrap": {
      const heads = [...new Set(wanted.map(shardOf))].map((shard) => wanted.find((name) => shardOf(name) === shard)!);
      return [
        shown((next) => meet(next, heads.slice(0, 2))),
        shown((next) => meet(next, heads)),
        shown((next) => {
          meet(next, heads);
          (next[heads[0]!] as RunningStatus).slots = formatSlots(divideSlotsEvenly(heads.length)[0]!);
        }),
      ];
    }
    // All members know the new one, but it may have lost power before it saved that it knows them.
    case "join":
      return [
        ...some,
        ...[false, true].map((forgot) =>
          shown((next) => {
            const self = next[step.on[0]!] as RunningStatus;
            const { knows } = self;
            meet(next, step.on.slice(0, 1));
            if (forgot) Object.assign(self, { knows, ok: false });
          }),
        ),
      ];
    case "move": {
      const slots = parseSlots(step.argument!);
      const [half, rest] = splitSlots(slots, Math.floor(countSlots(slots) / 2));
      const cut = (outToo: boolean, inToo: boolean) =>
        shown((next) => {
          if (countSlots(half) > 0) give(next, step.on[0]!, step.to!, half);
          const [giver, taker] = [next[step.on[0]!] as RunningStatus, next[step.to!] as RunningStatus];
          const slot = rest[0]![0];
          if (inToo)
            taker.open = [...taker.open.filter((each) => each.slot !== slot), { slot, peer: step.on[0]!, way: "in" }];
          if (outToo)
            giver.open = [...giver.open.filter((each) => each.slot !== slot), { slot, peer: step.to!, way: "out" }];
        });
      return [cut(false, false), cut(false, true), cut(true, true)];
    }
    // Marked first, then stopped.
    case "hold":
      return [
        ...some,
        shown((next) =>
          Object.assign(next[step.on[0]!]!, { held: (next[step.on[0]!] as Partial<RunningStatus>).role ?? "primary" }),
        ),
      ];
    case "leave":
      return [
        ...some,
        shown((next) => {
          const { id } = next[step.on[0]!] as RunningStatus;
          const [first] = inIt(next).filter(([name]) => name !== step.on[0]);
          first![1].knows = first![1].knows.filter((each) => each !== id);
        }),
      ];
    default:
      return some;
  }
}

/** Returns whether every slot has exactly one owner. */
export const isCovered = (observed: Seen): boolean => {
  const all = runningMembers(observed).map(([, { slots }]) => parseSlots(slots));
  return (
    all.reduce((sum, slots) => sum + countSlots(slots), 0) === slotCount &&
    complementSlots(unionSlots(...all)).length === 0
  );
};
