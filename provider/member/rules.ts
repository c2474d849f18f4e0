import { Refused } from "../errors";
import { recreateMemberAdvice } from "../planning/versions";
import { namesOf, namesWhere, statusesWhere, type MemberStatus, type Statuses } from "./status";
import type { Membership } from "./membership";

/** A safety rule for plans. Returns a refusal if the members' state violates it. */
export type SafetyRule<Input> = (input: Input) => Refused | undefined | false;

/** Checks the rules in order and returns the first refusal, if any. */
export function firstRefusal<Input>(rules: SafetyRule<Input>[], input: Input): Refused | undefined {
  for (const rule of rules) {
    const refusal = rule(input);
    if (refusal) return refusal;
  }
  return undefined;
}

/**
 * Checks whether an unresponsive member is about to get new options or a larger volume. Bad options or a full volume
 * may be why it does not respond, so the change that fixes them must not be refused. New options also restart it.
 */
const hasPendingFix = (status: MemberStatus): boolean =>
  status.is === "silent" && status.installed && !(status.mounted && status.configured);

/**
 * Refuses while a member is unreachable or unresponsive. There is no override: the member may still be running, and
 * starting a second cluster beside it would lose writes. Only the cloud or `forget` can declare it permanently gone.
 *
 * `planRestoresAccess` exempts an unresponsive member that the plan itself will make respond again.
 */
export function checkAllMembersObserved<Status extends MemberStatus>(
  { staying, counted }: Pick<Membership<Status>, "staying" | "counted">,
  describeMembers: (statuses: Statuses<Status>) => string,
  planRestoresAccess: (status: Status) => boolean = () => false,
): Refused | undefined {
  const desired = namesOf(staying);
  const mayRecover = (status: Status, name: string) =>
    planRestoresAccess(status) || (hasPendingFix(status) && desired.includes(name));
  const unobserved = statusesWhere(
    counted,
    (status, name) => status.is === "unreachable" || (status.is === "silent" && !mayRecover(status, name)),
  );
  if (unobserved.length === 0) return undefined;

  const remedies = [
    "start the server, fix its network, attach its volume or get its database to respond, then run `pulumi up` again " +
      "(`openstack server show` prints the server's state). If the server is permanently lost, delete it with " +
      "`openstack server delete`, then run `pulumi refresh` and `pulumi up` to recreate it with its existing volume",
  ];
  if (unobserved.some(([, { is }]) => is === "silent"))
    remedies.push(
      "If a setting makes the database unresponsive, revert it in `configuration`, then run `pulumi refresh` and `pulumi up`",
    );
  const leavingNames = namesWhere(unobserved, (_, name) => !desired.includes(name));
  if (leavingNames.length > 0)
    remedies.push(`If a leaving member is permanently lost, list it in forget: ${JSON.stringify(leavingNames)}`);
  return new Refused(
    "cannot change the cluster while the state of a member or its volume is unknown",
    describeMembers(unobserved),
    remedies.join(". "),
  );
}

/**
 * Refuses while a volume lacks this member's marker. There is no override, because the owner of the data is unknown and
 * only the owner may discard them.
 */
export function checkNoForeignVolume<Status extends MemberStatus>(
  statuses: Statuses<Status>,
  describeMembers: (statuses: Statuses<Status>) => string,
): Refused | undefined {
  const foreign = statusesWhere(statuses, ({ is }) => is === "foreign");
  if (foreign.length === 0) return undefined;
  return new Refused(
    "cannot use a volume that this package did not format for this member",
    describeMembers(foreign),
    "if the volume's marker is wrong, fix it. If the data are not needed, erase the volume yourself. Otherwise give the member another volume",
  );
}

/**
 * Refuses while a member that once had data has none. If it were started, it would serve an empty database. `holders`
 * are the members that have a full copy of the data.
 */
export function checkNoDataMissing<Status extends MemberStatus & { data?: boolean }>(
  { counted, leaving }: Pick<Membership<Status>, "counted" | "leaving">,
  describeMembers: (statuses: Statuses<Status>) => string,
  holders: string[],
): Refused | undefined {
  const missingData = statusesWhere(
    counted,
    (status) => status.is === "down" && status.hasHadData && status.data === false && !status.left,
  );
  if (missingData.length === 0) return undefined;
  const leavingNames = namesOf(missingData).filter((name) => namesOf(leaving).includes(name));
  const otherHolders = holders.filter((name) => !namesOf(missingData).includes(name));
  const remedies = [
    "attach the volume that holds its data",
    otherHolders.length > 0
      ? `If that volume is lost, ${recreateMemberAdvice}`
      : "If that volume is lost, restore a backup into a new cluster",
    leavingNames.length > 0 &&
      `For a leaving member, delete only the server and list the member in forget: ${JSON.stringify(leavingNames)}`,
  ];
  return new Refused(
    "cannot start a member whose data are missing",
    describeMembers(missingData),
    remedies.filter(Boolean).join(". "),
  );
}

/** Refuses to replace a server while other members are not serving, because that would take one more out of service. */
export function checkOthersAreServing(notServing: string[], evidence: string): Refused | undefined {
  if (notServing.length === 0) return undefined;
  return new Refused(
    "cannot replace a member's server unless all other members are running",
    evidence,
    `bring ${notServing.join(", ")} back first, in a run without \`replace\``,
  );
}
