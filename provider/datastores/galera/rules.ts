import { Refused } from "../../errors";
import { adviceOnRecreatingMember, adviceOnResyncingMember } from "../../planning/remedies";
import type { LostMembers, RecoveryDecision } from "../../planning/spec";
import { wasDataAbandonedByOperator, refusalSuggestingForcedRecovery } from "./recovery/decision";
import {
  checkAllMemberStatesKnown,
  firstRefusal,
  checkNoUnrecognizedVolume,
  checkOtherMembersAreServing,
  type SafetyRule as RuleOf,
} from "../../member/rules";
import { memberNamesFromStatuses, memberNamesWhere, statusesWhere } from "../../member/status";
import type { Membership as MembershipOf } from "../../member/membership";
import {
  describeMembers,
  stateUuidsOf,
  isUpOrStarting,
  isRootLoginRejected,
  isRunningOrStartsAtBoot,
  membersAheadOfCluster,
  isServing,
  type GaleraHostStatus,
  type Status,
  type Statuses,
} from "./status";

export const volumeMarkerFile = "/var/lib/datastore/.datastore.json";
/** Instructions for the operator to move a member's data aside, so that the member can start empty. */
export const moveDataAsideInstructions = `stop the database, run \`mv /var/lib/datastore/mysql /var/lib/datastore/mysql.aside\`, and set hasHadData to false in ${volumeMarkerFile}`;

interface Membership extends MembershipOf<Status> {
  /** Members whose server is about to be replaced. */
  replaced: string[];
  recovery?: RecoveryDecision;
  lost?: LostMembers;
  /** The members that are serving in a cluster, including any that are being removed. */
  running: Statuses;
}

type Rule = RuleOf<Membership>;

/** Checks the safety rules in the order in which the operator should fix them, and returns the first refusal. */
export function checkSafetyRules(observed: Omit<Membership, "running">): Refused | undefined {
  const membership = { ...observed, running: statusesWhere(observed.counted, isServing) };
  const rules = membership.running.length > 0 ? runningClusterRules : stoppedClusterRules;
  return firstRefusal([...commonRules, ...rules, ...replacementRules], membership);
}

/**
 * Returns the members whose data the safety rules must consider. In a running cluster, these are the desired members.
 * In a stopped cluster, members that are being removed count too, because one may have the newest data.
 */
const membersWithRelevantData = ({ running, counted, staying }: Membership): Statuses =>
  running.length > 0 ? staying : counted;

/**
 * Filters out the members whose data the operator abandoned in a forced recovery, so that the safety rules ignore them.
 */
const withoutAbandonedMembers = (statuses: Statuses, running: Statuses): Statuses =>
  statuses.filter(([name, status]) => !wasDataAbandonedByOperator(running, name, status));

/**
 * Refuses if a member that once had data now has none.
 *
 * If all members are down, the operator can override this rule with the `recovery` argument, because only the operator
 * can know that a volume is lost for good. No override exists while the cluster is running: clients are still served,
 * so there is time to find the volume.
 */
const checkNoDataVanished: Rule = (membership) => {
  const { counted, running, recovery } = membership;
  if (recovery !== undefined && counted.every(([, { is }]) => is === "down")) return undefined;
  const emptied = statusesWhere(
    withoutAbandonedMembers(membersWithRelevantData(membership), running),
    (status) => status.is === "down" && status.hasHadData && status.data.is === "none",
  );
  if (emptied.length === 0) return undefined;
  const rule = "cannot bootstrap or join a cluster with a member whose data has disappeared";
  const wayForward = `attach the volume that has the member's data. If that volume is lost and other members have the data, ${adviceOnResyncingMember()}`;
  return running.length > 0
    ? new Refused(rule, describeMembers(counted), wayForward)
    : refusalSuggestingForcedRecovery(rule, counted, wayForward);
};

/**
 * Refuses to start a cluster while a member is in a primary component. This cannot be overridden, because the member
 * may be accepting writes.
 */
const checkNoPrimaryComponent: Rule = ({ counted: statuses }) =>
  statusesWhere(statuses, (status) => status.is === "up" && status.primary).length > 0 &&
  new Refused(
    "cannot bootstrap a cluster while a member is already in a primary component",
    describeMembers(statuses),
    "wait a minute for that member to become Synced, then run `pulumi up` again",
  );

/**
 * Refuses to remove unreachable members while no cluster is running, because they may still be running. The operator
 * can override this only for a lost region, whose members are fenced.
 */
const checkNoMemberIsForgotten: Rule = ({ counted: statuses, forgotten, lost }) => {
  const needed = forgotten.filter((name) => !lost?.abandoned.includes(name));
  if (needed.length === 0) return undefined;
  const evidence = `${describeMembers(statuses)}; ${needed.join(", ")} cannot be observed`;
  if (needed.every((name) => lost?.names.includes(name)))
    return new Refused(
      "cannot carry on without a lost region while the other members have no quorum, because that region may have the newest data",
      evidence,
      "wait for the region, and remove `lost`. Or move all clients out of it, and give up the writes that only it has with `acceptDataLoss: true` on that region",
    );
  return new Refused(
    "cannot forget an unreachable member while no cluster is running, because it may have the newest data",
    evidence,
    "start the servers of the members in `forget`, so that their data can be inspected. Or bootstrap the cluster yourself: stop MariaDB on all remaining members, then run `galera_new_cluster` on the one with the newest data",
  );
};

/**
 * Refuses if a member's cluster state UUID differs from the running cluster's, because joining would erase its data.
 */
const checkSingleStateUuid: Rule = ({ counted: statuses, running }) =>
  stateUuidsOf(
    statusesWhere(withoutAbandonedMembers(statuses, running), (status) => !(status.is === "down" && status.left)),
  ).size > 1 &&
  new Refused(
    "cannot join a member with a different cluster state UUID, because joining would erase its data",
    describeMembers(statuses),
    `the members belong to two clusters, so decide which one to keep. On each member of the other cluster, ${moveDataAsideInstructions}`,
  );

/**
 * Refuses if a member outside the running cluster has newer writes than the cluster, because joining would erase them.
 */
export function checkNoMemberHasNewerWrites({
  sights: statuses,
  running,
}: {
  sights: Statuses;
  running: Statuses;
}): Refused | undefined {
  const newer = membersAheadOfCluster(running, withoutAbandonedMembers(statuses, running));
  if (newer.length === 0) return undefined;
  const names = memberNamesFromStatuses(newer).join(", ");
  return new Refused(
    "cannot join a member that has newer writes than the running cluster, because joining would erase them",
    describeMembers(statuses),
    `the running members may still be applying writes, so wait a minute and run \`pulumi up\` again. If the error persists, the cluster was bootstrapped without ${names} and the data has diverged. To keep the data of ${names}, do this on the running members: ${moveDataAsideInstructions}. To keep the running cluster's data, do the same on ${names} instead. Then run \`pulumi refresh\` and \`pulumi up\``,
  );
}

/**
 * Refuses a full state transfer (SST) when no donor has the joiner's major version, because the data files differ
 * between versions. A joiner that has its own data is not affected: it receives only the writes that it missed.
 */
export function checkDonorVersion(
  desiredVersion: string | undefined,
  running: string[],
  joining: string[],
  statuses: ReadonlyMap<string, Status>,
): Refused | undefined {
  const preparedStatusOf = (name: string) => statuses.get(name) as Partial<GaleraHostStatus>;
  const donors = running.filter((name) => preparedStatusOf(name).version !== undefined);
  const emptyJoiners = joining.filter((name) => {
    const status = statuses.get(name)!;
    return status.is === "down" && (status.data.is === "none" || status.data.is === "partial");
  });
  if (desiredVersion === undefined || donors.length === 0 || emptyJoiners.length === 0) return undefined;
  if (donors.some((name) => preparedStatusOf(name).version === desiredVersion)) return undefined;

  const versions = donors.map((name) => `${name} runs ${preparedStatusOf(name).version}`).join(", ");
  const wayForward =
    "add the member first, with the `version` and `image` that the other members have. Then change both in a separate `pulumi up`";
  const wasOpenedByNewVersion = emptyJoiners.some((name) => preparedStatusOf(name).writtenBy === desiredVersion);
  return new Refused(
    "cannot add a member without data to the cluster, because its state transfer needs a donor with the same major version",
    `${emptyJoiners.join(", ")} would run ${desiredVersion}, but ${versions}`,
    wasOpenedByNewVersion
      ? `${wayForward}. Version ${desiredVersion} has already opened the member's data, so after reverting both arguments, ${adviceOnRecreatingMember}`
      : wayForward,
  );
}

/** Refuses while the serving members disagree on the cluster's size, or the cluster includes an unknown member. */
const checkSingleCluster: Rule = ({ counted, staying, running, forgotten }) => {
  const sizes = new Set(running.flatMap(([, status]) => (status.is === "up" ? [status.size] : [])));
  const [size = 0] = sizes;
  // A member in `forget` can be dropped only after the cluster has stopped counting it.
  const mayBeCounted = (status: Status, name: string) =>
    forgotten.length > 0
      ? isUpOrStarting(status)
      : memberNamesFromStatuses(staying).includes(name) || isRunningOrStartsAtBoot(status);
  const maxSize = statusesWhere(counted, mayBeCounted).length;
  if (forgotten.length === 0 && size > maxSize)
    return new Refused(
      "cannot change a cluster that includes unknown members",
      describeMembers(counted),
      "an interrupted run may have added them. If so, restore the arguments of that run and let `pulumi up` finish before you change them again. Otherwise, stop the database on the hosts that do not belong to the cluster",
    );
  if (sizes.size === 1 && size >= running.length && size <= maxSize) return undefined;
  return new Refused(
    "cannot continue, because the cluster size that the running members report is inconsistent",
    describeMembers(counted),
    forgotten.length > 0
      ? `the cluster still counts an unreachable member. Power off ${forgotten.join(", ")}, then run \`pulumi up\` again`
      : "if the members are still reconnecting, run `pulumi up` again. Otherwise, stop the database on the members that do not belong to the cluster",
  );
};

/** Refuses to replace a server in a two-member cluster, because the remaining member would lose quorum. */
const checkQuorumDuringReplacement: Rule = ({ counted, staying, replaced }) =>
  replaced.length > 0 &&
  staying.length === 2 &&
  new Refused(
    "cannot replace a server in a two-member cluster, because the other member would lose quorum",
    describeMembers(counted),
    "set `members` to 3 first, and back to 2 after the server is replaced",
  );

/** Refuses to replace a server while another member is not serving. */
const checkOtherMembersServe: Rule = ({ counted, staying, replaced }) => {
  const notServing = memberNamesWhere(staying, (status, name) => !replaced.includes(name) && !isServing(status));
  return replaced.length > 0 && checkOtherMembersAreServing(notServing, describeMembers(counted));
};

const commonRules: Rule[] = [
  // An unresponsive member does not block the plan if the plan repairs it. A locked-out member gets its accounts back.
  // A member whose options change is started as at boot, which neither bootstraps a cluster nor discards any data.
  (membership) => checkAllMemberStatesKnown(membership, describeMembers, isRootLoginRejected),
  (membership) => checkNoUnrecognizedVolume(membersWithRelevantData(membership), describeMembers),
  checkNoDataVanished,
];
const stoppedClusterRules: Rule[] = [checkNoPrimaryComponent, checkNoMemberIsForgotten];
// The `recovery` argument overrides none of these rules, because the cluster is accepting writes.
const runningClusterRules: Rule[] = [
  checkSingleStateUuid,
  ({ counted, running }) => checkNoMemberHasNewerWrites({ sights: counted, running }),
  checkSingleCluster,
];
const replacementRules: Rule[] = [checkQuorumDuringReplacement, checkOtherMembersServe];
