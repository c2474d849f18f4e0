import { Refused } from "../../errors";
import {
  allAreSeen,
  firstRefusal,
  noDataVanished,
  noVolumeIsForeign,
  othersServe,
  type Rule,
} from "../../member/rules";
import { namesOf, namesWhere } from "../../member/status";
import type { Membership } from "../../member/membership";
import type { Desired } from "../../planning/spec";
import { isOlder } from "../../planning/versions";
import { nextAfter, seriesOf } from "./upgradePaths";
import {
  answering,
  describeMembers,
  holdsData,
  isBegun,
  runningMembers,
  type Prepared,
  type Status,
  type Statuses,
} from "./status";

export type Case = Membership<Status> & { wanted: Desired };

/** Returns the statuses whose admintools.conf can be trusted. A member that has left has a stale copy. */
const statusesWithCurrentConf = (statuses: Statuses): Prepared[] =>
  answering(statuses).flatMap(([, status]) => (status.left ? [] : [status]));

export const hostsOf = (statuses: Statuses): string[] =>
  statusesWithCurrentConf(statuses).flatMap(({ hosts = [] }) => hosts);

/**
 * Returns the members that have a database node. The source is a running node if there is one, otherwise
 * admintools.conf, otherwise the data on the volumes.
 */
export function nodesOf(statuses: Statuses): string[] {
  const [up] = runningMembers(statuses);
  if (up) return Object.keys(up[1].nodes);
  const listed = statusesWithCurrentConf(statuses).flatMap((conf) => conf.listed ?? []);
  return listed.length > 0 ? [...new Set(listed)] : namesWhere(statuses, holdsData);
}

/** Returns the members whose installed release differs from the desired one. */
export const outdatedOf = ({ wanted: { version }, counted }: Case): string[] =>
  namesWhere(
    answering(counted),
    ({ release }) => version !== undefined && release !== undefined && release !== version,
  );

/** Returns whether the database was shut down cleanly and is being kept stopped. */
export const isHeld = (statuses: Statuses): boolean =>
  runningMembers(statuses).length === 0 && answering(statuses).some(([, { held }]) => held);

const noHostIsForgotten: Rule<Case> = ({ forgotten, counted }) => {
  const hosts = hostsOf(counted);
  const names = forgotten.filter((name) => hosts.includes(name)).join(", ");
  return (
    names !== "" &&
    new Refused(
      "cannot forget a host, because Vertica removes a node only while all nodes are up, including that one",
      `${names} cannot be reached, but the cluster still lists it as a host`,
      `remove ${names} from \`forget\` and make it a member again. ` +
        "Run `pulumi refresh` and `pulumi up` to restore it with its rows. Then remove the member",
    )
  );
};

const noUnmanagedNodes: Rule<Case> = ({ counted }) => {
  const unmanaged = nodesOf(counted).filter((name) => !namesOf(counted).includes(name));
  return (
    unmanaged.length > 0 &&
    new Refused(
      "cannot manage a database that has nodes outside this cluster",
      `the database has a node on ${unmanaged.join(", ")}`,
      "remove each such node with `admintools -t db_remove_node`, then run `pulumi up` again",
    )
  );
};

const majorityHasData: Rule<Case> = ({ counted }) => {
  const nodes = nodesOf(counted);
  const holders = namesWhere(counted, (status, name) => nodes.includes(name) && holdsData(status));
  return (
    isBegun(counted) &&
    runningMembers(counted).length === 0 &&
    holders.length <= nodes.length / 2 &&
    new Refused(
      "cannot start the database unless more than half of its nodes have their data",
      describeMembers(counted),
      "attach the data volumes of the other nodes. If they are lost, restore a backup into a new cluster",
    )
  );
};

const replacedNodeHasBuddy: Rule<Case> = ({ wanted: { replace = [] }, counted }) => {
  if (replace.length === 0) return undefined;
  const nodes = nodesOf(counted);
  const nodesNotUp = namesWhere(
    counted,
    ({ is }, name) => is !== "up" && nodes.includes(name) && !replace.includes(name),
  );
  if (nodesNotUp.length > 0) return othersServe(nodesNotUp, describeMembers(counted));
  return (
    (nodes.length < 3 || runningMembers(counted).some(([, { kSafety }]) => kSafety?.is === 0)) &&
    new Refused(
      "cannot replace a member's server unless other nodes have copies of its rows",
      `the database has ${nodes.length} nodes and a K-safety of 0`,
      "first run `pulumi up` without `replace`, with at least three members and a `kSafety` of 1",
    )
  );
};

const upgradePathIsSupported: Rule<Case> = ({ wanted: { version }, counted }) => {
  const dataVersions = answering(counted).flatMap(([, status]) =>
    holdsData(status) ? (status.writtenBy ?? (status.release && seriesOf(status.release)) ?? []) : [],
  );
  const to = version && seriesOf(version);
  const from = to && dataVersions.find((series) => series !== to && nextAfter(series) !== to);
  if (!to || !from) return undefined;
  return new Refused(
    "cannot skip a major version or return to an older one",
    `the data was last opened by ${from}, and \`version\` is ${version}`,
    isOlder(to, from)
      ? `set \`version\` and \`packages\` to a release of ${from}. To return to an older version, restore a backup into a new cluster`
      : `set \`version\` and \`packages\` to a release of ${nextAfter(from)} first`,
  );
};

/**
 * Refuses an upgrade while a node needs repair. The repair would need the previous release, because all nodes must run
 * the same one, but only the desired release's package is available.
 */
const allNodesReadyForUpgrade: Rule<Case> = (membership) => {
  const { counted } = membership;
  if (outdatedOf(membership).length === 0 || isHeld(counted) || !isBegun(counted)) return undefined;
  const nodes = nodesOf(counted);
  const unready = namesWhere(
    answering(counted),
    (status, name) => nodes.includes(name) && !(status.installed && status.enrolled && holdsData(status)),
  );
  return (
    unready.length > 0 &&
    new Refused(
      "cannot change the release until all nodes can be shut down cleanly together",
      `${unready.join(", ")} must first be set up with the previous release`,
      "revert `version` and `packages` and run `pulumi up`. Then change them again",
    )
  );
};

const rules: Rule<Case>[] = [
  (membership) => allAreSeen(membership, describeMembers),
  ({ counted }) => noVolumeIsForeign(counted, describeMembers),
  (membership) => noDataVanished(membership, describeMembers, namesOf(runningMembers(membership.counted))),
  noHostIsForgotten,
  noUnmanagedNodes,
  majorityHasData,
  replacedNodeHasBuddy,
  upgradePathIsSupported,
  allNodesReadyForUpgrade,
];

/** Checks the safety rules in order and returns the first refusal, if any. */
export const checkSafety = (membership: Case): Refused | undefined => firstRefusal(rules, membership);

/** The sizes, in bytes, that decide whether a rebalance fits on the members' volumes. */
export interface Room {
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
export function lackOfRoom({ total, largest, members }: Room): Refused | undefined {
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
