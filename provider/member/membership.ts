import { noServerChanges, type DesiredClusterState } from "../planning/spec";
import { memberNamesWhere, type UnobservedMemberStatus, type MemberStatus, type Statuses } from "./status";

/** The members of a cluster, grouped by whether they stay or are being removed. */
export interface Membership<Status> {
  /** The members that stay in the cluster, in the order of the desired member list. */
  staying: Statuses<Status>;
  /** The members that are being removed, in order of removal: the highest-numbered member comes first. */
  leaving: Statuses<Status>;
  /** The members being removed that are unreachable, and that the user declared lost with the `forget` argument. */
  forgotten: string[];
  /** The members that count for quorum and data safety: all members except those that the user declared lost. */
  counted: Statuses<Status>;
  /** The members that need a resize or rebuild and whose database is down. Their servers can be changed in parallel. */
  idle: { toResize: string[]; toRebuild: string[] };
}

const notObserved: UnobservedMemberStatus = { is: "unreachable", why: "not observed" };

/**
 * Groups the members by whether they stay or are being removed.
 *
 * Each member keeps its observed status, with one exception. A member that is down and needs a rebuild gets the status
 * that it will have after the rebuild, because the plan rebuilds it first.
 */
export function groupMembersForPlanning<Status extends MemberStatus>(
  { members, forget = [], pending = noServerChanges }: DesiredClusterState,
  observed: Record<string, Status>,
  afterServerReplaced: (status: Status) => Status,
): Membership<Status | UnobservedMemberStatus> {
  const isDown = (name: string) => observed[name]?.is === "down";
  const toResize = members.filter((name) => name in pending.resize && isDown(name));
  const toRebuild = members.filter((name) => name in pending.rebuild && isDown(name));

  const statusOf = (name: string) =>
    toRebuild.includes(name) ? afterServerReplaced(observed[name]!) : (observed[name] ?? notObserved);
  const staying = members.map((name): [string, Status | UnobservedMemberStatus] => [name, statusOf(name)]);

  const leaving = Object.entries(observed)
    .filter(([name]) => !members.includes(name))
    .sort(([a], [b]) => b.localeCompare(a, "en", { numeric: true }));
  const forgotten = memberNamesWhere(leaving, ({ is }, name) => is === "unreachable" && forget.includes(name));

  const counted = [...staying, ...leaving.filter(([name]) => !forgotten.includes(name))];
  return { staying, leaving, forgotten, counted, idle: { toResize, toRebuild } };
}
