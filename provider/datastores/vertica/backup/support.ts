import { restoreWorkFolder, type BackupSupport } from "../../../backup/support";
import { closePort } from "../../../guest/closedPort";
import { sh } from "../../../guest/shell";
import { isVerticaRunning, waitForAllNodesUp } from "../gates";
import { connectToMembers } from "../hosts";
import { adminUser, clientPort, databaseName, dataPath, type VerticaContext } from "../layout";
import type { Options } from "../options";
import { applyLicenseAndParameters } from "../parameters";
import { applySecuritySettings } from "../secure";
import { startDatabase, stopDatabase } from "../startStop";
import { writeMetadataToAllVolumes } from "../volumeNotes";
import { vsqlCommand } from "../vsql";

/** Replaces the new, empty database with the backup, which `vbr` can do only while the database is down. */
async function replaceDatabase(cluster: VerticaContext, runVbr: () => Promise<void>): Promise<void> {
  const guests = await connectToMembers(cluster);
  for (const guest of guests) {
    // The backup has the old cluster's password, until `applySecuritySettings` replaces it and opens the port.
    await closePort(guest, clientPort);
    await guest.run(sh`chown -R ${adminUser}: ${restoreWorkFolder}/vbr`);
  }
  for (const note of ["password", "license"] as const) await writeMetadataToAllVolumes(cluster, note, "");
  if ((await Promise.all(guests.map(isVerticaRunning))).includes(true)) await stopDatabase(cluster);
  await runVbr();
  if (!(await startDatabase(cluster, cluster.spec.members)))
    throw new Error("the restored database starts only from its last good epoch. Run `pulumi up` again");
  await waitForAllNodesUp(cluster);
  await applyLicenseAndParameters(cluster);
  await applySecuritySettings(cluster);
}

export const backupSupport: BackupSupport<Options> = {
  programFolder: __dirname,
  parts: (members) => ({ database: members.toReversed() }),
  pointInTime: () => "no",
  settings: ({ spec }, { address }) => ({
    ...{ user: adminUser, database: databaseName, vsql: vsqlCommand, backupFolder: `${dataPath}/backups`, address },
    addresses: spec.members.map((member) => member.address),
    ...(spec.backups?.restore && { version: spec.options.version }),
  }),
  restoreSteps: (members) => [
    { do: "download", on: members, stage: "before start" },
    { do: "load", on: members.slice(0, 1), stage: "after start" },
  ],
  aroundRestoreStep: (cluster, step, runOnMembers) =>
    step === "load" ? replaceDatabase(cluster, runOnMembers) : runOnMembers(),
};
