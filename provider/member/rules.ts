import { Refused } from "../errors";
import { madeAnew } from "../planning/versions";
import { namesOf, namesWhere, sightsWhere, type MemberStatus, type Statuses } from "./status";
import type { Membership } from "./membership";

/** A safety rule for plans. Returns a refusal if the members' state violates it. */
export type Rule<Membership> = (membership: Membership) => Refused | undefined | false;

/** Checks the rules in order and returns the first refusal, if any. */
export function firstRefusal<Membership>(rules: Rule<Membership>[], membership: Membership): Refused | undefined {
  for (const rule of rules) {
    const refusal = rule(membership);
    if (refusal) return refusal;
  }
  return undefined;
}

/**
 * Checks whether an unresponsive member is about to get new options or a larger volume. Bad options or a full volume
 * may be why it does not respond, so the change that fixes them must not be refused. New options also restart it.
 */
const isMended = (status: MemberStatus): boolean =>
  status.is === "silent" && status.installed && !(status.mounted && status.configured);

/**
 * Refuses while a member is unreachable or unresponsive. There is no override: the member may still be running, and
 * starting a second cluster beside it would lose writes. Only the cloud or `forget` can declare it permanently gone.
 *
 * `planRestoresAccess` exempts an unresponsive member that the plan itself will make respond again.
 */
export function allAreSeen<Status extends MemberStatus>(
  { staying, counted }: Pick<Membership<Status>, "staying" | "counted">,
  evidenceOf: (statuses: Statuses<Status>) => string,
  isLetInAgain: (status: Status) => boolean = () => false,
): Refused | undefined {
  const desired = namesOf(staying);
  const mayAnswer = (status: Status, name: string) =>
    isLetInAgain(status) || (isMended(status) && desired.includes(name));
  const unseen = sightsWhere(
    counted,
    (status, name) => status.is === "unreachable" || (status.is === "silent" && !mayAnswer(status, name)),
  );
  if (unseen.length === 0) return undefined;

  const ways = [
    "start the server, fix its network, attach its volume or get its database to respond, then run `pulumi up` again " +
      "(`openstack server show` prints the server's state). If the server is permanently lost, delete it with " +
      "`openstack server delete`, then run `pulumi refresh` and `pulumi up` to recreate it with its existing volume",
  ];
  if (unseen.some(([, { is }]) => is === "silent"))
    ways.push(
      "If a setting makes the database unresponsive, revert it in `configuration`, then run `pulumi refresh` and `pulumi up`",
    );
  const leavers = namesWhere(unseen, (_, name) => !desired.includes(name));
  if (leavers.length > 0)
    ways.push(`If a leaving member is permanently lost, list it in forget: ${JSON.stringify(leavers)}`);
  return new Refused(
    "cannot change the cluster while the state of a member or its volume is unknown",
    evidenceOf(unseen),
    ways.join(". "),
  );
}

/**
 * Refuses while a volume lacks this member's marker. There is no override, because the owner of the data is unknown and
 * only the owner may discard them.
 */
export function noVolumeIsForeign<Status extends MemberStatus>(
  statuses: Statuses<Status>,
  evidenceOf: (statuses: Statuses<Status>) => string,
): Refused | undefined {
  const foreign = sightsWhere(statuses, ({ is }) => is === "foreign");
  if (foreign.length === 0) return undefined;
  return new Refused(
    "cannot use a volume that this package did not format for this member",
    evidenceOf(foreign),
    "if the volume's marker is wrong, fix it. If the data are not needed, erase the volume yourself. Otherwise give the member another volume",
  );
}

/**
 * Refuses while a member that once had data has none. If it were started, it would serve an empty database. `holders`
 * are the members that have a full copy of the data.
 */
export function noDataVanished<Status extends MemberStatus & { data?: boolean }>(
  { counted, leaving }: Pick<Membership<Status>, "counted" | "leaving">,
  evidenceOf: (statuses: Statuses<Status>) => string,
  holders: string[],
): Refused | undefined {
  const emptied = sightsWhere(
    counted,
    (status) => status.is === "down" && status.hasHadData && status.data === false && !status.left,
  );
  if (emptied.length === 0) return undefined;
  const leavers = namesOf(emptied).filter((name) => namesOf(leaving).includes(name));
  const others = holders.filter((name) => !namesOf(emptied).includes(name));
  const ways = [
    "attach the volume that holds its data",
    others.length > 0
      ? `If that volume is lost, ${madeAnew}`
      : "If that volume is lost, restore a backup into a new cluster",
    leavers.length > 0 &&
      `For a leaving member, delete only the server and list the member in forget: ${JSON.stringify(leavers)}`,
  ];
  return new Refused(
    "cannot start a member whose data are missing",
    evidenceOf(emptied),
    ways.filter(Boolean).join(". "),
  );
}

/** Refuses to replace a server while other members are not serving, because that would take one more out of service. */
export function othersServe(idle: string[], evidence: string): Refused | undefined {
  if (idle.length === 0) return undefined;
  return new Refused(
    "cannot replace a member's server unless all other members are running",
    evidence,
    `bring ${idle.join(", ")} back first, in a run without \`replace\``,
  );
}
