import { memberGroupNameOf, memberHasDataVolume } from "../../../../provider/datastores/mongodb/roles";
import { runningMembers, type ShardingState, type RunningStatus } from "../../../../provider/datastores/mongodb/status";
import { during } from "./interruptions";
import { after, copied, stop } from "./model";
import { settle } from "./replication";
import { blank, type Seen, type Status } from "./server";

type Happens = (observed: Seen, name: string, words: string[]) => Seen | void;

const set =
  (change: object): Happens =>
  (observed, name) =>
    void Object.assign(observed[name]!, change);

/** Replaces a member's status. The other members can no longer reach it. */
const replace =
  (status: Status): Happens =>
  (observed, name) => {
    observed[name] = structuredClone(status);
    settle(observed);
  };

const happens: Record<string, Happens> = {
  // Its server loses power, or does not start.
  down: stop,
  // Its server and volume are new.
  blank: replace(blank),
  // Its volume is there, and empty.
  emptied: (observed, name) => {
    stop(observed, name);
    Object.assign(observed[name]!, { data: false });
  },
  unreachable: replace({ is: "unreachable", why: "timed out" }),
  // The provider cannot reach it, but the other members can.
  cut: (observed, name) => void (observed[name] = { is: "unreachable", why: "timed out" }),
  foreign: replace({ is: "foreign", why: "it holds ext4" }),
  silent: (observed, name) => {
    const was = observed[name] as RunningStatus;
    const { installed, mounted, configured, hasHadData, left } = was;
    observed[name] = { is: "silent", why: "timed out", installed, mounted, configured, hasHadData, left, was };
    settle(observed);
  },
  old: set({ current: false }),
  // It has fallen off the oplog.
  stale: set({ state: "syncing", stale: true }),
  unconfigured: set({ configured: false }),
  unsecured: (observed, name) => void (memberHasDataVolume(name) && Object.assign(observed[name]!, { secured: false })),
  unheld: set({ unheld: true }),
  unmounted: (observed, name) => void (memberHasDataVolume(name) && Object.assign(observed[name]!, { mounted: false })),
  new: set({ hasHadData: false }),
  is: (observed, name, [version, features = version]) =>
    void Object.assign(observed[name]!, {
      version,
      ...(memberHasDataVolume(name) && { writtenBy: version, features }),
    }),
  by: (observed, name, [authorities = ""]) =>
    void Object.assign(observed[name]!, { authorities: authorities.split("+") }),
  // Its used and free space, in GiB.
  holds: (observed, name, [held, free]) =>
    void Object.assign(observed[name]!, { space: { held: Number(held) * 2 ** 30, free: Number(free) * 2 ** 30 } }),
  // Its optime: the term and the second.
  at: (observed, name, [term, second]) =>
    void Object.assign(observed[name]!, { optime: [Number(term), Number(second), 1] }),
  // Its replica set contains an unmanaged host.
  "lets-in": (observed, name, [stranger = ""]) => {
    for (const [other, view] of runningMembers(Object.entries(observed)))
      if (memberGroupNameOf(other) === memberGroupNameOf(name)) view.others = [...view.others, stranger];
  },
  "of-another-set": set({ set: "another" }),
  // Its replica set has a majority, but no primary.
  elects: (observed, name) => {
    for (const [other, view] of runningMembers(Object.entries(observed)))
      if (memberGroupNameOf(other) === memberGroupNameOf(name) && view.state === "primary") view.state = "secondary";
  },
  balancer: (observed, _, [balancer]) => {
    for (const [, view] of runningMembers(Object.entries(observed)))
      if (view.sharding) view.sharding = { ...view.sharding, balancer: balancer as ShardingState["balancer"] };
  },
  held: (observed, name) => {
    stop(observed, name);
    Object.assign(observed[name]!, { held: true });
  },
  // A step on it was interrupted: `db-1-4=cut-in:join:2` selects the third possible intermediate state.
  "cut-in": (observed, name, [act = "", index, what]) => {
    Object.assign(observed[name]!, { installed: true, mounted: true, configured: true });
    const on = what === memberGroupNameOf(name) || what === "shard" ? membersOf(observed, name) : [name];
    const middles = during(observed, { do: act, on, ...(what && { argument: what }) }, Object.keys(observed));
    if (!middles[Number(index)]) throw new Error(`${act} has no cut ${index}`);
    return middles[Number(index)];
  },
  // A step on it was done: `db-1-1=did:drain:db-1`.
  did: (observed, name, [act = "", what]) => {
    const on = what === memberGroupNameOf(name) || what === "shard" ? membersOf(observed, name) : [name];
    return after(observed, { do: act, on, ...(what && { argument: what }) }, Object.keys(observed));
  },
};

const membersOf = (observed: Seen, name: string): string[] =>
  Object.keys(observed).filter((other) => memberGroupNameOf(other) === memberGroupNameOf(name));

/** Applies an event to one member (`db-1-2=blank`), to a group (`db-1=down`), or to all members (`all=old`). */
export function happened(observed: Seen, word: string): Seen {
  const [, who = "", act = "", rest] = /^(all|db-[a-z0-9-]+)=([a-z-]+)(?::(.+))?$/.exec(word) ?? [];
  const names = Object.keys(observed).filter(
    (name) => who === "all" || name === who || memberGroupNameOf(name) === who,
  );
  const happening = happens[act];
  if (!happening || names.length === 0) throw new Error(`nothing like ${word} happens`);
  return names.reduce((now, name) => {
    const next = copied(now);
    return happening(next, name, rest?.split(":") ?? []) ?? next;
  }, observed);
}
