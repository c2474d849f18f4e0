import { Refused } from "../errors";
import { adviceOnResyncingMember } from "../planning/remedies";
import { memberNamesFromStatuses, memberNamesWhere, statusesWhere, type MemberStatus, type Statuses } from "./status";
import type { Membership } from "./membership";

/** A safety check that runs before planning. Returns a `Refused` error if the members' state makes a change unsafe. */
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
 * Checks whether the plan may repair an unresponsive member, by giving it new settings or a larger volume.
 *
 * A bad setting or a full volume may be the reason why the member does not respond. Refusing the run would then block
 * the repair. Applying new settings also restarts the member.
 */
const hasPendingFix = (status: MemberStatus): boolean =>
  status.is === "silent" && status.installed && !(status.mounted && status.configured);

/**
 * Refuses any change while a member is unreachable or unresponsive. Such a member may still be serving clients. If the
 * run started the other members as a second cluster, writes would be lost.
 *
 * The user cannot override this rule. A member counts as permanently lost in only two cases:
 * - Its server was deleted.
 * - It is being removed, and is listed in the `forget` argument.
 *
 * `planRestoresAccess` returns true for an unresponsive member that the plan itself will repair. Such a member does not
 * block the run.
 */
export function checkAllMemberStatesKnown<Status extends MemberStatus>(
  { staying, counted }: Pick<Membership<Status>, "staying" | "counted">,
  describeMembers: (statuses: Statuses<Status>) => string,
  planRestoresAccess: (status: Status) => boolean = () => false,
): Refused | undefined {
  const desired = memberNamesFromStatuses(staying);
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
  const leavingNames = memberNamesWhere(unobserved, (_, name) => !desired.includes(name));
  if (leavingNames.length > 0)
    remedies.push(`If a member being removed is permanently lost, list it in forget: ${JSON.stringify(leavingNames)}`);
  return new Refused(
    "cannot change the cluster while the state of a member or its volume is unknown",
    describeMembers(unobserved),
    remedies.join(". "),
  );
}

/**
 * Refuses any change while a member's volume holds data that is not recognized as that member's. There is no override,
 * because the data may belong to someone else.
 */
export function checkNoUnrecognizedVolume<Status extends MemberStatus>(
  statuses: Statuses<Status>,
  describeMembers: (statuses: Statuses<Status>) => string,
): Refused | undefined {
  const foreign = statusesWhere(statuses, ({ is }) => is === "foreign");
  if (foreign.length === 0) return undefined;
  return new Refused(
    "cannot use a volume that this package did not format for this member",
    describeMembers(foreign),
    "if the volume's metadata file (.datastore.json) is wrong, fix it. If the data are not needed, erase the volume yourself. Otherwise give the member another volume",
  );
}

/**
 * Refuses any change while a member that once had data has none, because starting that member would serve an empty
 * database. `holders` are the members that have a full copy of the data.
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
  const leavingNames = memberNamesFromStatuses(missingData).filter((name) =>
    memberNamesFromStatuses(leaving).includes(name),
  );
  const otherHolders = holders.filter((name) => !memberNamesFromStatuses(missingData).includes(name));
  const remedies = [
    "attach the volume that holds its data",
    otherHolders.length > 0
      ? `If that volume is lost, ${adviceOnResyncingMember(missingData.length === 1 ? missingData[0]![0] : undefined)}`
      : "If that volume is lost, restore a backup into a new cluster",
    leavingNames.length > 0 &&
      `If the member is being removed, delete only its server and list it in forget: ${JSON.stringify(leavingNames)}`,
  ];
  return new Refused(
    "cannot start a member whose data are missing",
    describeMembers(missingData),
    remedies.filter(Boolean).join(". "),
  );
}

/**
 * Refuses to replace a server while other members are out of service, because the replacement would take down one more
 * member. `evidence` describes the members' statuses for the error message.
 */
export function checkOtherMembersAreServing(notServing: string[], evidence: string): Refused | undefined {
  if (notServing.length === 0) return undefined;
  return new Refused(
    "cannot replace a member's server unless all other members are running",
    evidence,
    `get ${notServing.join(", ")} running first, with a \`pulumi up\` without \`replace\``,
  );
}
