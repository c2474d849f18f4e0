import { Refused } from "../../errors";
import {
  checkAllMemberStatesKnown,
  firstRefusal,
  checkNoDataMissing,
  checkNoUnrecognizedVolume,
  checkOtherMembersAreServing,
  type SafetyRule,
} from "../../member/rules";
import { memberNamesFromStatuses, memberNamesWhere } from "../../member/status";
import type { Membership } from "../../member/membership";
import type { DesiredClusterState } from "../../planning/spec";
import { isOlderVersion } from "../../planning/versions";
import { nextMajorVersion, majorVersionOf } from "./upgradePaths";
import {
  reachableMembers,
  describeMembers,
  holdsData,
  isDatabaseCreated,
  runningMembers,
  type HostStatus,
  type Status,
  type Statuses,
} from "./status";

export type PlanInput = Membership<Status> & { wanted: DesiredClusterState };

/** Returns the statuses of the members whose admintools.conf is up to date. This excludes members that were removed. */
const statusesWithCurrentConf = (statuses: Statuses): HostStatus[] =>
  reachableMembers(statuses).flatMap(([, status]) => (status.left ? [] : [status]));

export const clusterHosts = (statuses: Statuses): string[] =>
  statusesWithCurrentConf(statuses).flatMap(({ hosts = [] }) => hosts);

/**
 * Returns the names of the members that have a database node. It uses the first of these sources that is available: a
 * running node, admintools.conf, or the data on the volumes.
 */
export function databaseNodes(statuses: Statuses): string[] {
  const [up] = runningMembers(statuses);
  if (up) return Object.keys(up[1].nodes);
  const listed = statusesWithCurrentConf(statuses).flatMap((conf) => conf.listed ?? []);
  return listed.length > 0 ? [...new Set(listed)] : memberNamesWhere(statuses, holdsData);
}

/** Returns the members whose installed release differs from the desired one. */
export const membersWithOutdatedRelease = ({ wanted: { version }, counted }: PlanInput): string[] =>
  memberNamesWhere(
    reachableMembers(counted),
    ({ release }) => version !== undefined && release !== undefined && release !== version,
  );

/** Checks whether the database is stopped on purpose, after a clean shutdown by this package. */
export const isDatabaseStoppedOnPurpose = (statuses: Statuses): boolean =>
  runningMembers(statuses).length === 0 && reachableMembers(statuses).some(([, { held }]) => held);

const noHostIsForgotten: SafetyRule<PlanInput> = ({ forgotten, counted }) => {
  const hosts = clusterHosts(counted);
  const names = forgotten.filter((name) => hosts.includes(name)).join(", ");
  return (
    names !== "" &&
    new Refused(
      "cannot remove an unreachable member with `forget`, because Vertica can remove a node only while that node and all others are up",
      `${names} cannot be reached, but the cluster still lists it as a host`,
      `remove ${names} from \`forget\` and make it a member again. ` +
        "Run `pulumi refresh` and `pulumi up` to restore the member and its data. Then remove it without `forget`",
    )
  );
};

const noUnmanagedNodes: SafetyRule<PlanInput> = ({ counted }) => {
  const unmanaged = databaseNodes(counted).filter((name) => !memberNamesFromStatuses(counted).includes(name));
  return (
    unmanaged.length > 0 &&
    new Refused(
      "cannot manage a database that has nodes outside this cluster",
      `the database has a node on ${unmanaged.join(", ")}`,
      "remove each such node with `admintools -t db_remove_node`, then run `pulumi up` again",
    )
  );
};

const majorityHasData: SafetyRule<PlanInput> = ({ counted }) => {
  const nodes = databaseNodes(counted);
  const holders = memberNamesWhere(counted, (status, name) => nodes.includes(name) && holdsData(status));
  return (
    isDatabaseCreated(counted) &&
    runningMembers(counted).length === 0 &&
    holders.length <= nodes.length / 2 &&
    new Refused(
      "cannot start the database unless more than half of its nodes have their data",
      describeMembers(counted),
      "attach the data volumes of the other nodes. If they are lost, restore a backup into a new cluster",
    )
  );
};

const replacedNodeHasBuddy: SafetyRule<PlanInput> = ({ wanted: { replace = [] }, counted }) => {
  if (replace.length === 0) return undefined;
  const nodes = databaseNodes(counted);
  const nodesNotUp = memberNamesWhere(
    counted,
    ({ is }, name) => is !== "up" && nodes.includes(name) && !replace.includes(name),
  );
  if (nodesNotUp.length > 0) return checkOtherMembersAreServing(nodesNotUp, describeMembers(counted));
  return (
    (nodes.length < 3 || runningMembers(counted).some(([, { kSafety }]) => kSafety?.is === 0)) &&
    new Refused(
      "cannot replace a member's server unless other nodes have copies of its rows",
      `the database has ${nodes.length} nodes and a K-safety of 0`,
      "first run `pulumi up` without `replace`, with at least three members and a `kSafety` of 1",
    )
  );
};

const upgradePathIsSupported: SafetyRule<PlanInput> = ({ wanted: { version }, counted }) => {
  const dataVersions = reachableMembers(counted).flatMap(([, status]) =>
    holdsData(status) ? (status.writtenBy ?? (status.release && majorVersionOf(status.release)) ?? []) : [],
  );
  const to = version && majorVersionOf(version);
  const from = to && dataVersions.find((series) => series !== to && nextMajorVersion(series) !== to);
  if (!to || !from) return undefined;
  return new Refused(
    "cannot skip a major version or return to an older one",
    `the data was last opened by ${from}, and \`version\` is ${version}`,
    isOlderVersion(to, from)
      ? `set \`version\` and \`packages\` to a release of ${from}. To return to an older version, restore a backup into a new cluster`
      : `set \`version\` and \`packages\` to a release of ${nextMajorVersion(from)} first`,
  );
};

/**
 * Refuses an upgrade while a node has to be reinstalled or has lost its data. All nodes must run the same release, so
 * that node would first need the old release. Only the package of the new release is available.
 */
const allNodesReadyForUpgrade: SafetyRule<PlanInput> = (membership) => {
  const { counted } = membership;
  if (
    membersWithOutdatedRelease(membership).length === 0 ||
    isDatabaseStoppedOnPurpose(counted) ||
    !isDatabaseCreated(counted)
  )
    return undefined;
  const nodes = databaseNodes(counted);
  const unready = memberNamesWhere(
    reachableMembers(counted),
    (status, name) => nodes.includes(name) && !(status.installed && status.enrolled && holdsData(status)),
  );
  return (
    unready.length > 0 &&
    new Refused(
      "cannot change the Vertica release while a node is not fully installed or has lost its data",
      `${unready.join(", ")} must first be set up with the previous release`,
      "revert `version` and `packages` and run `pulumi up`. Then change them again",
    )
  );
};

const rules: SafetyRule<PlanInput>[] = [
  (membership) => checkAllMemberStatesKnown(membership, describeMembers),
  ({ counted }) => checkNoUnrecognizedVolume(counted, describeMembers),
  (membership) =>
    checkNoDataMissing(membership, describeMembers, memberNamesFromStatuses(runningMembers(membership.counted))),
  noHostIsForgotten,
  noUnmanagedNodes,
  majorityHasData,
  replacedNodeHasBuddy,
  upgradePathIsSupported,
  allNodesReadyForUpgrade,
];

/** Checks whether it is safe to change the cluster. Returns the error of the first rule that fails, or undefined. */
export const checkSafetyRules = (membership: PlanInput): Refused | undefined => firstRefusal(rules, membership);

/** The sizes, in bytes, that decide whether a rebalance fits on the members' volumes. */
export interface DiskUsageForRebalance {
  /** The size of all tables after the rebalance, including all copies. */
  total: number;
  /** The size of the largest table after the rebalance, including all copies. */
  largest: number;
  /** The used and free space of each member that will hold rows, measured before the rebalance. */
  members: Record<string, { held: number; free: number }>;
}

const formatGib = (bytes: number): string => `${(bytes / 2 ** 30).toFixed(2)} GiB`;

/**
 * Returns a refusal if a member has too little free space for a rebalance. Each member needs space for the rows that it
 * gains, plus twice its share of the largest table.
 */
export function checkRebalanceSpace({ total, largest, members }: DiskUsageForRebalance): Refused | undefined {
  const count = Object.keys(members).length;
  const requiredSpace = (held: number) => Math.max(0, total / count - held) + (2 * largest) / count;
  const lackingSpace = Object.entries(members).filter(([, { held, free }]) => free < requiredSpace(held));
  if (lackingSpace.length === 0) return undefined;
  return new Refused(
    "cannot rebalance unless every member has enough free space",
    lackingSpace
      .map(
        ([name, { held, free }]) => `${name} needs ${formatGib(requiredSpace(held))} but has ${formatGib(free)} free`,
      )
      .join("; "),
    "increase `volume.size`, or keep more members",
  );
}
