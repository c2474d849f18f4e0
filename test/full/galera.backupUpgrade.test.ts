import { deepEqual, equal, match } from "node:assert/strict";
import type { BackupReport } from "../../provider/backup/report";
import { password, s3Stores } from "../harness/backups";
import { until } from "../harness/fixture";
import { GaleraFixture } from "../harness/galera/fixture";
import { workload, workloadSettings } from "../provider/datastores/galera/backupWorkload";

describe("backups of a MariaDB server that gets another major version and system, on a real guest", function () {
  const fixture = new GaleraFixture(this);
  const sql = (statements: string) => fixture.cluster.sql("orders-1", `SET NAMES utf8mb4; ${statements}`);

  /** Lets the member work until its newest backup passes a check, and returns the report. */
  async function untilNewest(check: (backup: BackupReport["backups"][number]) => unknown): Promise<BackupReport> {
    let report!: BackupReport;
    const isDone = async () => {
      await fixture.runOn("orders-1", "timeout 50 systemctl start datastores-{ship-logs,backup} || true");
      const { stdout } = await fixture.cli("backups", "--json");
      [report] = (JSON.parse(stdout) as { clusters: [BackupReport] }).clusters;
      return report.problems.length > 0 || report.backups.slice(-1).some(check);
    };
    await until("the backup", isDone, 420);
    deepEqual(report.problems, []);
    return report;
  }

  it("verifies a backup of 10.11", async () => {
    // The model with which the probe compares each step has no backups.
    delete fixture.stack.env.NODE_OPTIONS;
    const backup = JSON.stringify({ to: (await s3Stores())[0], password, verify: "daily" });
    const allowUnsafe = ["under-three-members"];
    await fixture.setConfig({ members: 1, allowUnsafe, volumeSize: 4, configuration: workloadSettings, backup });
    await fixture.up();
    await fixture.again();
    await sql("CREATE DATABASE shop; CREATE TABLE shop.item (id INT PRIMARY KEY); INSERT INTO shop.item VALUES (1)");
    await untilNewest(({ verified }) => verified);
  });

  it("takes and verifies a backup after the upgrade to 11.8", async () => {
    await fixture.setConfig({ version: "11.8", image: "debian-13" });
    await fixture.up();
    await fixture.again();
    match(await sql("SELECT @@version"), /^11\.8\./);
    await untilNewest(({ reason, verified }) => reason === "upgrade" && verified);
  });

  it("proves statements of many kinds with the tools of 11.8", async () => {
    await sql(workload);
    equal((await fixture.cli("backup", "orders")).exitCode, 0);
    const { backups, provenWindows } = await untilNewest(({ reason, proof }) => reason === "manual" && proof);
    deepEqual(provenWindows, [{ from: backups.at(-2)!.time, until: backups.at(-1)!.time }]);
  });
});
