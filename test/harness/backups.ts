import { deepEqual } from "node:assert/strict";
import { backUpCluster, listClusterBackups } from "../../cli/backups";
import { objectStore } from "../../devcloud";
import type { BackupReport, BackupSummary } from "../../provider/backup/report";
import { until } from "../devcloud/cloud";
import type { Cluster } from "../steps/cluster";

export const password = `a "backup's" pässword $HOME`;

/** Starts the devcloud's Swift, and returns a bucket of its S3 API with each of two key pairs. */
export async function s3Stores(bucket = "backups") {
  const [first, second] = await objectStore(console.log);
  return [first, second].map((access) => ({ s3: { ...access, bucket }, prefix: "team/databases" }));
}

const log = (line: string) => void (process.env.VERBOSE && console.error(line));

/** Runs the command `backup`. */
export const backUp = (cluster: Cluster): Promise<BackupSummary> => backUpCluster(cluster.state, log);

/** Runs the command `backups`. */
export const listBackups = (cluster: Cluster): Promise<BackupReport> => listClusterBackups(cluster.state, log);

/** Runs a service of the backup agent now on these members, as its timer would, and waits for it. */
export async function runAgent(
  cluster: Cluster,
  service: "backup" | "ship-logs",
  names = cluster.names,
): Promise<void> {
  const unit = `datastores-${service}.service`;
  const start = `[ ! -e /etc/systemd/system/${unit} ] || timeout 50 systemctl start ${unit} || true`;
  await Promise.all(names.map((name) => cluster.runOn(name, start)));
}

/** Lets the members work until the report passes a check. With `isHealthy`, a problem in the report fails the test. */
export async function untilReport(
  cluster: Cluster,
  description: string,
  check: (report: BackupReport) => unknown,
  { isHealthy = true, names = cluster.names } = {},
): Promise<BackupReport> {
  let report!: BackupReport;
  await until(
    description,
    async () => {
      await runAgent(cluster, "ship-logs", names);
      await runAgent(cluster, "backup", names);
      report = await listBackups(cluster);
      return Boolean(check(report)) || (isHealthy && report.problems.length > 0);
    },
    420,
  );
  if (isHealthy) deepEqual(report.problems, []);
  return report;
}

/** Waits for the first backup, which the members take and verify by themselves. */
export const untilVerified = (cluster: Cluster): Promise<BackupReport> =>
  untilReport(cluster, "a verified backup", ({ backups }) => backups.some(({ verified }) => verified));

/** Returns the start of the next second, once that has passed. */
export async function nextSecond(): Promise<string> {
  const time = Math.ceil((Date.now() + 100) / 1000) * 1000;
  await new Promise((resolve) => setTimeout(resolve, time + 100 - Date.now()));
  return new Date(time).toISOString().replace(".000", "");
}
