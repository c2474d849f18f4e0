import { sh } from "../guest/shell";
import { mountPoint } from "../guest/volume";
import type { RunContext } from "../member/runContext";
import { memberNamesOf, type Member } from "../planning/spec";
import { runJob } from "./jobs";
import { readRestoreProgress } from "./observe";
import { installProgram } from "./program";
import { commonSettings, type BackedUpDatastore } from "./settings";
import {
  membersWithData,
  restoreFolderName,
  restoreWorkFolder,
  type RestoreProgress,
  type RestoreStep,
} from "./support";

const folder = `${mountPoint}/${restoreFolderName}`;
/** The backup and the logs that were chosen. A restore keeps to them, even if the source has newer ones by now. */
const selectionFile = `${folder}/selection.json`;

function dataMembers({ support }: BackedUpDatastore, { spec }: RunContext): Member[] {
  const names = membersWithData(support, memberNamesOf(spec));
  return spec.members.filter(({ name }) => names.includes(name));
}

/**
 * Chooses the backup, and checks that it fits the cluster. It changes nothing but the member's packages. The `selection`
 * is JSON that must stay text, because JavaScript would round its 64-bit log positions.
 */
export async function findBackup(
  datastore: BackedUpDatastore,
  cluster: RunContext,
  member: Member,
): Promise<{ summary: string; selection: string }> {
  const guest = await cluster.guest(member.name);
  await installProgram(guest, datastore.support);
  const volumeSize = Math.max(...Object.values(cluster.spec.volumeSizes ?? {}).map((size) => size ?? 0));
  return runJob(guest, {
    command: "find",
    input: { source: cluster.restoreFrom, settings: commonSettings(datastore, cluster, member), volumeSize },
    description: "the backup store",
  });
}

async function writeProgress(cluster: RunContext, members: Member[], progress: RestoreProgress): Promise<void> {
  const write = async ({ name }: Member) =>
    (await cluster.guest(name)).write(`${folder}/progress.json`, JSON.stringify(progress), { mode: "600" });
  await Promise.all(members.map(write));
}

/** Makes all members agree on what is restored, and returns the progress so far. */
async function pinSelection(datastore: BackedUpDatastore, cluster: RunContext): Promise<RestoreProgress> {
  const members = dataMembers(datastore, cluster);
  const request = cluster.spec.backups!.restore!.request!;
  const copies = await Promise.all(members.map((member) => readRestoreProgress(cluster, member)));
  const pinned = members.filter((_, index) => copies[index]?.request === request);
  const selection = pinned[0]
    ? await (await cluster.guest(pinned[0].name)).probe(sh`cat ${selectionFile}`)
    : (await findBackup(datastore, cluster, members[0]!)).selection;
  for (const { name } of members.filter((member) => !pinned.includes(member))) {
    const guest = await cluster.guest(name);
    await guest.run(sh`systemctl stop datastores-backup-job 2>/dev/null || true
mountpoint -q ${mountPoint}; rm -rf ${folder}; install -d -m 711 ${folder}`);
    await guest.write(selectionFile, selection, { mode: "600" });
  }
  const all = (field: "begun" | "done") => [
    ...new Set(copies.flatMap((copy) => (copy?.request === request ? copy[field] : []))),
  ];
  return {
    request,
    summary: (JSON.parse(selection) as RestoreProgress).summary,
    begun: all("begun"),
    done: all("done"),
  };
}

/** Runs one step of a restore on its members, and records on all members that it has begun and that it has finished. */
export async function runRestoreStep(
  datastore: BackedUpDatastore,
  cluster: RunContext,
  action: RestoreStep["do"],
  members: Member[],
): Promise<void> {
  const everybody = dataMembers(datastore, cluster);
  const before = await pinSelection(datastore, cluster);
  const progress = { ...before, begun: [...new Set([...before.begun, action])] };
  await writeProgress(cluster, everybody, progress);
  const runOn = async (member: Member) => {
    const guest = await cluster.guest(member.name);
    await installProgram(guest, datastore.support);
    const remark = await runJob<string | null>(guest, {
      command: "restore",
      input: { step: action, source: cluster.restoreFrom, settings: commonSettings(datastore, cluster, member) },
      description: `the step ${action} to finish`,
    });
    if (remark) guest.log(remark);
  };
  const runOnMembers = async () => {
    // Every member is waited for, so that the run does not end while one is still working.
    const failed = (await Promise.allSettled(members.map(runOn))).find((each) => each.status === "rejected");
    if (failed) throw failed.reason;
  };
  await (datastore.support.aroundRestoreStep?.(cluster, action, runOnMembers) ?? runOnMembers());
  await writeProgress(cluster, everybody, { ...progress, done: [...progress.done, action] });
}

/** Deletes the downloaded files, and records that the restore is complete. */
export async function finishRestore(
  datastore: BackedUpDatastore,
  cluster: RunContext,
  members: Member[],
): Promise<void> {
  const progress = await pinSelection(datastore, cluster);
  const guests = await Promise.all(members.map(({ name }) => cluster.guest(name)));
  await Promise.all(guests.map((guest) => guest.run(sh`rm -rf ${restoreWorkFolder}`)));
  await Promise.all(guests.map(async (guest) => datastore.support.afterRestore?.(guest)));
  await writeProgress(cluster, members, { ...progress, done: [...progress.done, "finish-restore"] });
  await Promise.all(guests.map((guest) => guest.run(sh`rm -f ${selectionFile}`)));
  guests[0]!.log(`restored the ${progress.summary}`);
}
