import { noServerChanges, type Desired } from "../planning/spec";
import { namesWhere, type UnknownStatus, type MemberStatus, type Statuses } from "./status";

/** The members of a cluster, sorted by what is to become of them. */
export interface Membership<Status> {
  /** The wanted members, in the order of the arguments. */
  staying: Statuses<Status>;
  /** Members that are seen and no longer wanted: the highest number leaves first. */
  leaving: Statuses<Status>;
  /** Leaving members that cannot be reached and that `forget` names. */
  forgotten: string[];
  /** All members that count for quorum and data: `staying`, and `leaving` without `forgotten`. */
  counted: Statuses<Status>;
  /** Wanted members whose database is down, so that the cloud may act on their servers side by side. */
  idle: { toResize: string[]; toRebuild: string[] };
}

const notLookedAt: UnknownStatus = { is: "unreachable", why: "not looked at" };

/**
 * Sorts the members before anything is planned. A member whose server is rebuilt while its database is down is taken for
 * what it will show after that, as `underNewServer` says.
 */
export function membershipOf<Status extends MemberStatus>(
  { members, forget = [], pending = noServerChanges }: Desired,
  observed: Record<string, Status>,
  underNewServer: (status: Status) => Status,
): Membership<Status | UnknownStatus> {
  const isDown = (name: string) => observed[name]?.is === "down";
  const toResize = members.filter((name) => name in pending.resize && isDown(name));
  const toRebuild = members.filter((name) => name in pending.rebuild && isDown(name));

  const sightOf = (name: string) =>
    toRebuild.includes(name) ? underNewServer(observed[name]!) : (observed[name] ?? notLookedAt);
  const staying = members.map((name): [string, Status | UnknownStatus] => [name, sightOf(name)]);

  const leaving = Object.entries(observed)
    .filter(([name]) => !members.includes(name))
    .sort(([a], [b]) => b.localeCompare(a, "en", { numeric: true }));
  const forgotten = namesWhere(leaving, ({ is }, name) => is === "unreachable" && forget.includes(name));

  const counted = [...staying, ...leaving.filter(([name]) => !forgotten.includes(name))];
  return { staying, leaving, forgotten, counted, idle: { toResize, toRebuild } };
}
