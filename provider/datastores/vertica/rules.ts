import { Refused } from "../../errors";
import {
  allAreSeen,
  firstRefusal,
  noDataVanished,
  noVolumeIsForeign,
  othersServe,
  type Rule,
} from "../../member/rules";
import { namesOf, namesWhere } from "../../member/sight";
import type { Situation } from "../../member/situation";
import type { Wanted } from "../../planning/topology";
import { isOlder } from "../../planning/versions";
import { nextAfter, seriesOf } from "./hops";
import { answering, evidence, holdsData, isBegun, ups, type Prepared, type Sight, type Sights } from "./sight";

export type Case = Situation<Sight> & { wanted: Wanted };

/** What admintools.conf says on each member. That of one which left is as it was then. */
const confsOf = (sights: Sights): Prepared[] => answering(sights).flatMap(([, sight]) => (sight.left ? [] : [sight]));

export const hostsOf = (sights: Sights): string[] => confsOf(sights).flatMap(({ hosts = [] }) => hosts);

/** The members that have a node of the database: as a node that is up says, else as admintools.conf or the volumes do. */
export function nodesOf(sights: Sights): string[] {
  const [up] = ups(sights);
  if (up) return Object.keys(up[1].nodes);
  const listed = confsOf(sights).flatMap((conf) => conf.listed ?? []);
  return listed.length > 0 ? [...new Set(listed)] : namesWhere(sights, holdsData);
}

/** The members that have another release installed than the wanted one. */
export const outdatedOf = ({ wanted: { version }, counted }: Case): string[] =>
  namesWhere(
    answering(counted),
    ({ release }) => version !== undefined && release !== undefined && release !== version,
  );

/** Whether the database was stopped in order, and is kept so. */
export const isHeld = (sights: Sights): boolean =>
  ups(sights).length === 0 && answering(sights).some(([, { held }]) => held);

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
  const holders = namesWhere(counted, (sight, name) => nodes.includes(name) && holdsData(sight));
  return (
    isBegun(counted) &&
    ups(counted).length === 0 &&
    holders.length <= nodes.length / 2 &&
    new Refused(
      "a database starts only with more than half of its nodes",
      evidence(counted),
      "attach the volumes that hold the data of the others. If they are lost, restore a backup in a new cluster",
    )
  );
};

const replacedHasBuddy: Rule<Case> = ({ wanted: { replace = [] }, counted }) => {
  if (replace.length === 0) return undefined;
  const nodes = nodesOf(counted);
  const away = namesWhere(counted, ({ is }, name) => is !== "up" && nodes.includes(name) && !replace.includes(name));
  if (away.length > 0) return othersServe(away, evidence(counted));
  return (
    (nodes.length < 3 || ups(counted).some(([, { kSafety }]) => kSafety?.is === 0)) &&
    new Refused(
      "a member's server is taken away only while other nodes have copies of its rows",
      `the database has ${nodes.length} nodes and a K-safety of 0`,
      "give it three members and a `kSafety` of 1 first, without `replace`",
    )
  );
};

const versionFollows: Rule<Case> = ({ wanted: { version }, counted }) => {
  const opened = answering(counted).flatMap(([, sight]) =>
    holdsData(sight) ? (sight.writtenBy ?? (sight.release && seriesOf(sight.release)) ?? []) : [],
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
const upgradedWhole: Rule<Case> = (situation) => {
  const { counted } = situation;
  if (outdatedOf(situation).length === 0 || isHeld(counted) || !isBegun(counted)) return undefined;
  const nodes = nodesOf(counted);
  const unready = namesWhere(
    answering(counted),
    (sight, name) => nodes.includes(name) && !(sight.installed && sight.enrolled && holdsData(sight)),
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
  (situation) => allAreSeen(situation, evidence),
  ({ counted }) => noVolumeIsForeign(counted, evidence),
  (situation) => noDataVanished(situation, evidence, namesOf(ups(situation.counted))),
  nobodyIsForgotten,
  noStrangers,
  mostHaveData,
  replacedHasBuddy,
  versionFollows,
  upgradedWhole,
];

/** What forbids any plan. */
export const unsafe = (situation: Case): Refused | undefined => firstRefusal(rules, situation);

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
