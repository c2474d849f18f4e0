import { noServerChanges, type Desired } from "../planning/spec";
import { namesWhere, type UnknownStatus, type MemberStatus, type Statuses } from "./status";

/** The members of a cluster, grouped by whether they stay or leave. */
export interface Membership<Status> {
  /** The desired members, in the order of the arguments. */
  staying: Statuses<Status>;
  /** Observed members that are no longer desired. The highest-numbered member comes first, and leaves first. */
  leaving: Statuses<Status>;
  /** Leaving members that are unreachable and listed in `forget`. */
  forgotten: string[];
  /** All members that count for quorum and data: `staying`, and `leaving` without `forgotten`. */
  counted: Statuses<Status>;
  /** Desired members with a pending server change whose database is down, so their servers can change in parallel. */
  idle: { toResize: string[]; toRebuild: string[] };
}

const notObserved: UnknownStatus = { is: "unreachable", why: "not observed" };

/**
 * Groups the members for planning. A member that is down and due for a rebuild gets the status that
 * `afterServerReplaced` predicts for it.
 */
export function membershipOf<Status extends MemberStatus>(
  { members, forget = [], pending = noServerChanges }: Desired,
  observed: Record<string, Status>,
  afterServerReplaced: (status: Status) => Status,
): Membership<Status | UnknownStatus> {
  const isDown = (name: string) => observed[name]?.is === "down";
  const toResize = members.filter((name) => name in pending.resize && isDown(name));
  const toRebuild = members.filter((name) => name in pending.rebuild && isDown(name));

  const statusOf = (name: string) =>
    toRebuild.includes(name) ? afterServerReplaced(observed[name]!) : (observed[name] ?? notObserved);
  const staying = members.map((name): [string, Status | UnknownStatus] => [name, statusOf(name)]);

  const leaving = Object.entries(observed)
    .filter(([name]) => !members.includes(name))
    .sort(([a], [b]) => b.localeCompare(a, "en", { numeric: true }));
  const forgotten = namesWhere(leaving, ({ is }, name) => is === "unreachable" && forget.includes(name));

  const counted = [...staying, ...leaving.filter(([name]) => !forgotten.includes(name))];
  return { staying, leaving, forgotten, counted, idle: { toResize, toRebuild } };
}
