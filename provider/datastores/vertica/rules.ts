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

/** What admintools.conf says on each member. That of one which left is as it was then. */
const confsOf = (statuses: Statuses): Prepared[] =>
  answering(statuses).flatMap(([, status]) => (status.left ? [] : [status]));

export const hostsOf = (statuses: Statuses): string[] => confsOf(statuses).flatMap(({ hosts = [] }) => hosts);

/** The members that have a node of the database: as a node that is up says, else as admintools.conf or the volumes do. */
export function nodesOf(statuses: Statuses): string[] {
  const [up] = runningMembers(statuses);
  if (up) return Object.keys(up[1].nodes);
  const listed = confsOf(statuses).flatMap((conf) => conf.listed ?? []);
  return listed.length > 0 ? [...new Set(listed)] : namesWhere(statuses, holdsData);
}

/** The members that have another release installed than the wanted one. */
export const outdatedOf = ({ wanted: { version }, counted }: Case): string[] =>
  namesWhere(
    answering(counted),
    ({ release }) => version !== undefined && release !== undefined && release !== version,
  );

/** Whether the database was stopped in order, and is kept so. */
export const isHeld = (statuses: Statuses): boolean =>
  runningMembers(statuses).length === 0 && answering(statuses).some(([, { held }]) => held);

const nobodyIsForgotten: Rule<Case> = ({ forgotten, counted }) => {
  const hosts = hostsOf(counted);
  const names = forgotten.filter((name) => hosts.includes(name)).join(", ");
  return (
    names !== "" &&
    new Refused(
      "Vertica lets a node go only while all nodes are up, that one among them",
      `${names} cannot be seen, and is a host of the cluster`,
      `take ${names} out of \`forget\` and want it as a member again: after \`pulumi refresh\` and \`pulumi up\` it is back with its rows. Then let it leave`,
    )
  );
};

const noStrangers: Rule<Case> = ({ counted }) => {
  const strangers = nodesOf(counted).filter((name) => !namesOf(counted).includes(name));
  return (
    strangers.length > 0 &&
    new Refused(
      "all nodes of the database are members of the cluster",
      `the database has a node on ${strangers.join(", ")}`,
      "take that out with `admintools -t db_remove_node`, then run `pulumi up` again",
    )
  );
};

const mostHaveData: Rule<Case> = ({ counted }) => {
  const nodes = nodesOf(counted);
  const holders = namesWhere(counted, (status, name) => nodes.includes(name) && holdsData(status));
  return (
    isBegun(counted) &&
    runningMembers(counted).length === 0 &&
    holders.length <= nodes.length / 2 &&
    new Refused(
      "a database starts only with more than half of its nodes",
      describeMembers(counted),
      "attach the volumes that hold the data of the others. If they are lost, restore a backup in a new cluster",
    )
  );
};

const replacedHasBuddy: Rule<Case> = ({ wanted: { replace = [] }, counted }) => {
  if (replace.length === 0) return undefined;
  const nodes = nodesOf(counted);
  const away = namesWhere(counted, ({ is }, name) => is !== "up" && nodes.includes(name) && !replace.includes(name));
  if (away.length > 0) return othersServe(away, describeMembers(counted));
  return (
    (nodes.length < 3 || runningMembers(counted).some(([, { kSafety }]) => kSafety?.is === 0)) &&
    new Refused(
      "a member's server is taken away only while other nodes have copies of its rows",
      `the database has ${nodes.length} nodes and a K-safety of 0`,
      "give it three members and a `kSafety` of 1 first, without `replace`",
    )
  );
};

const versionFollows: Rule<Case> = ({ wanted: { version }, counted }) => {
  const opened = answering(counted).flatMap(([, status]) =>
    holdsData(status) ? (status.writtenBy ?? (status.release && seriesOf(status.release)) ?? []) : [],
  );
  const to = version && seriesOf(version);
  const from = to && opened.find((series) => series !== to && nextAfter(series) !== to);
  if (!to || !from) return undefined;
  return new Refused(
    "data are opened by their own major version, or by the next one",
    `they were opened by ${from}, and \`version\` is ${version}`,
    isOlder(to, from)
      ? `set \`version\` and \`packages\` to a release of ${from}. What was there before comes back only from a backup, in a new cluster`
      : `set \`version\` and \`packages\` to a release of ${nextAfter(from)} first`,
  );
};

/** Only the package of the wanted release is at hand, and all nodes have to run one. */
const upgradedWhole: Rule<Case> = (membership) => {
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
      "a database gets another release only after all its nodes have stopped together",
      `${unready.join(", ")} would first need the former release`,
      "set `version` and `packages` back, run `pulumi up`, and change them after that",
    )
  );
};

const rules: Rule<Case>[] = [
  (membership) => allAreSeen(membership, describeMembers),
  ({ counted }) => noVolumeIsForeign(counted, describeMembers),
  (membership) => noDataVanished(membership, describeMembers, namesOf(runningMembers(membership.counted))),
  nobodyIsForgotten,
  noStrangers,
  mostHaveData,
  replacedHasBuddy,
  versionFollows,
  upgradedWhole,
];

/** What forbids any plan. */
export const checkSafety = (membership: Case): Refused | undefined => firstRefusal(rules, membership);

/** Bytes, before rows move. */
export interface Room {
  /** Of all tables with all their copies, and of the largest one, once they have moved. */
  total: number;
  largest: number;
  /** Of each member that is to hold rows. */
  members: Record<string, { held: number; free: number }>;
}

const gib = (bytes: number): string => `${(bytes / 2 ** 30).toFixed(2)} GiB`;

/** Refuses to move rows to a member that lacks room: for what it gains, and twice its part of the largest table. */
export function lackOfRoom({ total, largest, members }: Room): Refused | undefined {
  const count = Object.keys(members).length;
  const needOf = (held: number) => Math.max(0, total / count - held) + (2 * largest) / count;
  const short = Object.entries(members).filter(([, { held, free }]) => free < needOf(held));
  if (short.length === 0) return undefined;
  return new Refused(
    "rows move only while each member has room for them",
    short.map(([name, { held, free }]) => `${name} needs ${gib(needOf(held))}, and has ${gib(free)} free`).join("; "),
    "give `volume.size` more, or keep more members",
  );
}
