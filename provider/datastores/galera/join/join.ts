import { Refused } from "../../../errors";
import { letStart, transferred } from "../../../guest/guard";
import type { Guest } from "../../../guest/guest";
import { sh, startedAtBoots } from "../../../guest/shell";
import { hasEnded } from "../../../guest/unit";
import { lookAtVolume, mark, mountPoint } from "../../../guest/volume";
import { allMemberNames } from "../../../member/runContext";
import { refuseOtherThanOthers } from "../../../member/versions";
import type { Member } from "../../../planning/spec";
import { isUnreadable, setAside, setUnreadableAside } from "./aside";
import { dataPath as data, ownPackages, transferFile } from "../settings/configuration";
import { copyNewData } from "./copy";
import { donorsFor } from "./donors";
import { tellExclusion } from "./exclusion";
import { gate, onDisk, running, type Galera } from "../actions/gates";
import { giversOf } from "./incremental";
import { observe } from "../observe";
import type { ActionHandler } from "../actions/prepare";
import { closePromise } from "../recovery/promise";
import { openGroup } from "../actions/regroup";
import { nobodyIsNewer } from "../rules";
import type { Status } from "../status";
import { unitState } from "../sql";
import { forgetBootstrap } from "../actions/start";
import { settleSystemTables, upgradeTables } from "../upgrade/tables";
import { isTransferred, openMoreFiles } from "./transfer";
import { vendorOf } from "../vendors/vendor";

/**
 * Joins a running cluster: a member gets only the writes that it missed where its data allow it, else all data from a
 * donor.
 */
export const join: ActionHandler = async (cluster, member) => {
  const guest = await cluster.guest(member.name);
  await refuseOtherThanOthers(cluster, member, ownPackages(guest).server);
  const others = await runningOthers(cluster, member);
  await openGroup(cluster, others);
  const isDown = hasEnded(await unitState(guest));
  // One that starts has asked for its data already: any member may be the one that gives them.
  const givers = isDown ? await readyData(cluster, member, others) : others;
  const isToMark = await clearForJoin(cluster, member, isDown);
  await Promise.all(givers.map(async (name) => openMoreFiles(await cluster.guest(name))));
  const donors = await donorsFor(cluster, member, givers, others);
  if (isDown && givers[0] !== undefined) await copyNewData(await cluster.guest(givers[0]), guest);
  const addresses = addressesOf(cluster, others);
  await guest.run(startWith(guest, `--wsrep-sst-donor=${donors} --wsrep-cluster-address=gcomm://${addresses}`));
  await gate(cluster, [...others, member.name], guest);
  await onDisk(guest);
  await settleSystemTables(guest);
  if (isToMark) await mark(guest, cluster.spec.owner, member, { hasHadData: true, left: false });
  await guest.run("systemctl unset-environment MYSQLD_OPTS");
};

/** The other members that run in the cluster. Refuses where there is none: this one would begin another cluster. */
async function runningOthers(cluster: Galera, { name }: Member): Promise<string[]> {
  const others = await running(
    cluster,
    allMemberNames(cluster).filter((other) => other !== name),
  );
  if (others.length > 0) return others;
  throw new Refused(
    "a member joins a cluster that runs",
    "no other member is Synced or a donor",
    "run `pulumi up` again: it plans from what it then sees",
  );
}

/**
 * Upgrades the tables of a member that is down, before it is in the cluster, and answers who may give it what it missed.
 */
async function readyData(cluster: Galera, member: Member, others: string[]): Promise<string[]> {
  const status = await refuseNewer(cluster, member, others);
  let givers = await giversOf(cluster, member, status, others);
  const hasWholeData = status.is === "down" && status.data.is === "whole";
  // An upgrade may take long, and who could give what it missed may have it no more.
  if (hasWholeData && (await upgradeTables(await cluster.guest(member.name))))
    givers = await giversOf(cluster, member, status, others);
  return givers;
}

/**
 * Looks at the member, and refuses to bring it in where it holds later writes than those that run: a join would erase
 * them. What lies on a volume under a new server is only known now that MariaDB is there.
 */
async function refuseNewer(cluster: Galera, member: Member, others: string[]): Promise<Status> {
  const statuses = await Promise.all(
    [...cluster.spec.members, ...cluster.leaving]
      .filter(({ name }) => name === member.name || others.includes(name))
      .map(async (each): Promise<[string, Status]> => [each.name, await observe(cluster, each)]),
  );
  const refusal = nobodyIsNewer({ sights: statuses, running: statuses.filter(([name]) => name !== member.name) });
  if (refusal) throw refusal;
  return new Map(statuses).get(member.name)!;
}

/** Says below a volume's root that the last state transfer was not whole on the disk when the power was lost. */
const lookForCut = `${isTransferred} || echo cut`;

/**
 * Sets aside what a join would erase, the data of a member that the others excluded, and what would keep it from
 * joining: half a state transfer that MariaDB cannot open, and the marks of one that left or was held. Answers whether
 * the volume is to be marked again as one that has had data, once others are there: that mark goes with what is set
 * aside.
 */
async function clearForJoin(cluster: Galera, member: Member, isDown: boolean): Promise<boolean> {
  const guest = await cluster.guest(member.name);
  const [{ hasHadData, left, held }, answer] = await lookAtVolume(guest, cluster.spec.owner, member, lookForCut);
  if (isDown && (await guest.probe(tellExclusion)) !== "") {
    await setAside(guest, cluster, member, "differs");
    return hasHadData;
  }
  if (isDown && answer.trim() === "cut" && (await isUnreadable(guest))) {
    await setUnreadableAside(guest, cluster, member);
    return hasHadData;
  }
  if (left || held) await mark(guest, cluster.spec.owner, member, { hasHadData, left: false });
  return false;
}

const isTransferWhole = transferred(`${mountPoint}/${transferFile}`, mountPoint);
/**
 * A shell command: without a state of its own a member gets all data anew. So does one that lost power before a transfer
 * was on its disk, however whole its data look.
 */
const forgetHalfTransfer = (unit: string): string =>
  `case "$(systemctl is-active ${unit} || true)" in inactive|failed) ${isTransferWhole} || rm -f ${data}/grastate.dat;; esac`;

/**
 * Shell commands: start a server with options of its own, which count until another start. A bootstrap that was killed
 * in the middle leaves its word in /run until the next boot, and this start would begin a cluster by it: it goes first.
 */
function startWith(guest: Guest, options: string): string {
  const { unit } = vendorOf(guest);
  const setting = `MYSQLD_OPTS=${options}`;
  return [
    letStart,
    closePromise,
    forgetBootstrap,
    sh`[ -d ${data} ] || install -d -o mysql -g mysql -m 700 ${data}`,
    forgetHalfTransfer(unit),
    sh`systemctl set-environment ${setting}`,
    startedAtBoots(unit),
    `systemctl reset-failed ${unit} 2>/dev/null || true`,
    `systemctl start --no-block ${unit}`,
  ].join("\n");
}

/**
 * Where the members that run are reached. The options file does not do: it names only members that stay, and none of
 * these may run.
 */
const addressesOf = ({ spec, leaving }: Galera, running: string[]): string =>
  [...spec.members, ...leaving]
    .filter(({ name }) => running.includes(name))
    .map(({ address }) => address)
    .join(",");
