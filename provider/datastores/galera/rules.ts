import { Refused } from "../../errors";
import { madeAnew } from "../../planning/versions";
import type { Recovery } from "../../planning/spec";
import { isGivenUp, orDecide } from "./recovery/decision";
import { allAreSeen, firstRefusal, noVolumeIsForeign, othersServe, type Rule as RuleOf } from "../../member/rules";
import { namesOf, namesWhere, sightsWhere } from "../../member/status";
import type { Membership as SituationOf } from "../../member/membership";
import {
  describeMembers,
  historiesOf,
  isAlive,
  isLockedOut,
  mayRun,
  newerThanCluster,
  runs,
  type Prepared,
  type Status,
  type Statuses,
} from "./status";

export const markerFile = "/var/lib/datastore/.datastore.json";
/** What a person does to let a member start anew without the data that it holds. */
export const setAside = `stop the database, \`mv /var/lib/datastore/mysql /var/lib/datastore/mysql.aside\`, and write false for hasHadData into ${markerFile}`;

interface Membership extends SituationOf<Status> {
  /** Members whose server is about to be made again. */
  replaced: string[];
  recovery?: Recovery;
  /** Those of `counted` that run in a cluster. */
  running: Statuses;
}

type Rule = RuleOf<Membership>;

/** The first rule that forbids any plan: they are in order of what a person has to mend first. */
export function checkSafety(observed: Omit<Membership, "running">): Refused | undefined {
  const membership = { ...observed, running: sightsWhere(observed.counted, runs) };
  const rules = membership.running.length > 0 ? whileOneRuns : whileNoneRuns;
  return firstRefusal([...always, ...rules, ...ofReplacing], membership);
}

/** The members whose data matter. While no cluster runs, what a leaver holds may be the newest. */
const holdersOf = ({ running, counted, staying }: Membership): Statuses => (running.length > 0 ? staying : counted);

/** What a cluster was started without, because a person decided so, is in nobody's way any more. */
const notGivenUp = (among: Statuses, running: Statuses): Statuses =>
  among.filter(([name, status]) => !isGivenUp(running, name, status));

/**
 * Refuses while data have vanished that a member once had. A person may override it while no cluster runs, for only they
 * know that a volume is lost; a cluster that runs loses nothing by waiting for it.
 */
const noDataVanished: Rule = (membership) => {
  const { counted, running, recovery } = membership;
  if (recovery !== undefined && counted.every(([, { is }]) => is === "down")) return undefined;
  const emptied = sightsWhere(
    notGivenUp(holdersOf(membership), running),
    (status) => status.is === "down" && status.hasHadData && status.data.is === "none",
  );
  if (emptied.length === 0) return undefined;
  const rule = "a member whose data vanished neither starts a cluster nor joins one";
  const wayForward =
    "attach the volume that holds its data; if that is lost, and others hold the data, delete the member's server and volume, then `pulumi refresh` and `pulumi up`";
  return running.length > 0
    ? new Refused(rule, describeMembers(counted), wayForward)
    : orDecide(rule, counted, wayForward);
};

/** Refuses a start while a member is in a cluster, and nothing overrides that: it may take writes at this moment. */
const nobodyIsInACluster: Rule = ({ counted: statuses }) =>
  sightsWhere(statuses, (status) => status.is === "up" && status.primary).length > 0 &&
  new Refused(
    "no cluster is started while a member is in one",
    describeMembers(statuses),
    "wait a minute for that member to be Synced, then run `pulumi up` again",
  );

/**
 * Refuses to forget a member while no cluster runs, and nothing overrides that: that a person will not see it again does
 * not say that it does not run.
 */
const nobodyIsForgotten: Rule = ({ counted: statuses, forgotten }) =>
  forgotten.length > 0 &&
  new Refused(
    "a member is forgotten only by a running cluster",
    `${describeMembers(statuses)}; ${forgotten.join(", ")} cannot be seen`,
    "start the servers of those that are to be forgotten, so that what they hold is seen; or start the others' cluster yourself, with `galera_new_cluster` on the one with the newest data once MariaDB is stopped on all of them",
  );

/**
 * Refuses a member with another history. Of a cluster that runs nothing overrides this or the rules below: to choose
 * another's data would end what takes writes now.
 */
const thereIsOneHistory: Rule = ({ counted: statuses, running }) =>
  historiesOf(sightsWhere(notGivenUp(statuses, running), (status) => !(status.is === "down" && status.left))).size >
    1 &&
  new Refused(
    "a member with another history is no part of this cluster, and a join would erase it",
    describeMembers(statuses),
    `two clusters exist: decide which data is right, and on the members of the other ${setAside}`,
  );

/** Refuses a member that holds later writes than the cluster that runs: a join would erase them. */
export function nobodyIsNewer({
  sights: statuses,
  running,
}: {
  sights: Statuses;
  running: Statuses;
}): Refused | undefined {
  const newer = newerThanCluster(running, notGivenUp(statuses, running));
  if (newer.length === 0) return undefined;
  return new Refused(
    "a cluster that runs on older data takes nobody in who holds newer",
    describeMembers(statuses),
    `wait a minute, and run \`pulumi up\` again, if those that run are still at their writes. Else the cluster was started without ${namesOf(newer).join(", ")}: both have gone on since, so decide which data is right. To keep the newer: on those that run ${setAside}. To keep what runs: the same on those that hold the newer. Then \`pulumi refresh\` and \`pulumi up\``,
  );
}

/**
 * Refuses members that would get all data from one of another major version, whose files are not what they copy. One
 * that comes with its own data gets the writes that it missed, which is another matter.
 */
export function noFullTransfer(
  desired: string | undefined,
  running: string[],
  joining: string[],
  statuses: ReadonlyMap<string, Status>,
): Refused | undefined {
  const marksOf = (name: string) => statuses.get(name) as Partial<Prepared>;
  const givers = running.filter((name) => marksOf(name).version !== undefined);
  const takers = joining.filter((name) => {
    const status = statuses.get(name)!;
    return status.is === "down" && (status.data.is === "none" || status.data.is === "partial");
  });
  if (desired === undefined || givers.length === 0 || takers.length === 0) return undefined;
  if (givers.some((name) => marksOf(name).version === desired)) return undefined;

  const versions = givers.map((name) => `${name} is of ${marksOf(name).version}`).join(", ");
  const wayForward =
    "bring it in first, with the `version` and `image` that the others have, and change these in a `pulumi up` of its own";
  const isOpened = takers.some((name) => marksOf(name).writtenBy === desired);
  return new Refused(
    "who joins without data gets them from a member of its own major version",
    `${takers.join(", ")} would be of ${desired}, and ${versions}`,
    isOpened
      ? `${wayForward}. Its own data were opened by ${desired} already, so with these set back ${madeAnew}`
      : wayForward,
  );
}

/** Refuses while members that run disagree on their cluster, or it counts a member that is not known. */
const theyAreOneCluster: Rule = ({ counted, staying, running, forgotten }) => {
  const sizes = new Set(running.flatMap(([, status]) => (status.is === "up" ? [status.size] : [])));
  const [size = 0] = sizes;
  // Who cannot be seen is forgotten only once the cluster does not count it.
  const mayCount = (status: Status, name: string) =>
    forgotten.length > 0 ? isAlive(status) : namesOf(staying).includes(name) || mayRun(status);
  const most = sightsWhere(counted, mayCount).length;
  if (forgotten.length === 0 && size > most)
    return new Refused(
      "a cluster has no members but those that are known",
      describeMembers(counted),
      "a run that was killed may have let others in: set the arguments to what that run wanted, run `pulumi up` to its end, and change them then; else stop the database on those that do not belong to it",
    );
  if (sizes.size === 1 && size >= running.length && size <= most) return undefined;
  return new Refused(
    "members that run must be one cluster of nobody else",
    describeMembers(counted),
    forgotten.length > 0
      ? `the cluster still counts a member that cannot be seen: power off ${forgotten.join(", ")}, then run \`pulumi up\` again`
      : "if members are just finding each other, run `pulumi up` again; else stop the database on those that do not belong together",
  );
};

/** Refuses to take a server of two away: the other alone is no majority. */
const othersKeepTheirMajority: Rule = ({ counted, staying, replaced }) =>
  replaced.length > 0 &&
  staying.length === 2 &&
  new Refused(
    "a server is taken away only where the others keep their majority",
    describeMembers(counted),
    "set `members` to 3 first, and back to 2 when the server is made again",
  );

/** Refuses to take a server away while another member does not run. */
const allOthersRun: Rule = ({ counted, staying, replaced }) => {
  const idle = namesWhere(staying, (status, name) => !replaced.includes(name) && !runs(status));
  return replaced.length > 0 && othersServe(idle, describeMembers(counted));
};

const always: Rule[] = [
  // A member that has lost its accounts gets them back. One that gets other options is started as at a boot, which
  // starts no cluster and makes nobody forget anything.
  (membership) => allAreSeen(membership, describeMembers, isLockedOut),
  (membership) => noVolumeIsForeign(holdersOf(membership), describeMembers),
  noDataVanished,
];
const whileNoneRuns: Rule[] = [nobodyIsInACluster, nobodyIsForgotten];
const whileOneRuns: Rule[] = [
  thereIsOneHistory,
  ({ counted, running }) => nobodyIsNewer({ sights: counted, running }),
  theyAreOneCluster,
];
const ofReplacing: Rule[] = [othersKeepTheirMajority, allOthersRun];
