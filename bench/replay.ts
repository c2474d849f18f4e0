import { equal } from "node:assert/strict";
import { join } from "node:path";
import execa from "execa";
import { BackupLab } from "../test/provider/datastores/galera/backupLab";
import { firstRelease } from "../test/support/loopbackAgent";
import { unpackDebianPackage } from "../tools/unpacked";
import { median, table } from "./measure";

const rounds = 3;
const checksums = "CHECKSUM TABLE shop.sbtest1, shop.sbtest2, shop.sbtest3, shop.sbtest4";

/** Loads 80,000 rows, and then writes for 90 s. Returns the MiB of binary logs that this adds. */
async function writeWithSysbench(lab: BackupLab): Promise<number> {
  const software = await unpackDebianPackage("bookworm", "sysbench", console.error);
  const scripts = join(software, "usr/share/sysbench");
  const options = [
    ...["--db-driver=mysql", "--mysql-user=root", `--mysql-socket=${join(lab.cluster.folder("db-1"), "socket")}`],
    ...["--mysql-db=shop", "--tables=4", "--table-size=20000", "--threads=4", "--time=90"],
  ];
  const logBytes = async () =>
    (await lab.sql("SHOW BINARY LOGS")).split("\n").reduce((sum, row) => sum + Number(row.split("\t")[1]), 0);
  const before = await logBytes();
  for (const command of ["prepare", "run"])
    await execa(join(software, "run"), ["sysbench", ...options, "oltp_write_only", command], { cwd: scripts });
  return ((await logBytes()) - before) / 2 ** 20;
}

/** Times the replay of MariaDB's logs on loopback, as the difference between a restore with them and one without. */
export async function replay(): Promise<string> {
  const lab = await BackupLab.start(1, { configuration: { innodb_buffer_pool_size: "256M" } });
  const time = async (restoreFrom: object) => {
    const began = performance.now();
    await lab.restore(restoreFrom);
    return (performance.now() - began) / 1000;
  };
  try {
    // Both releases can restore what the first one wrote.
    lab.release = firstRelease;
    await lab.install();
    const backup = await lab.backUp();
    const mebibytes = await writeWithSysbench(lab);
    await lab.ship();
    const times: Record<string, number[]> = { [firstRelease]: [], "": [] };
    for (let round = 0; round < rounds; round++)
      for (const [release, seconds] of Object.entries(times)) {
        process.env.AGENT_RELEASE = release;
        const withoutLogs = await time({ at: backup });
        seconds.push((await time({})) - withoutLogs);
        equal((await lab.restoredSql(checksums)).trim(), await lab.sql(checksums));
      }
    const rows = Object.entries(times).map(([release, seconds]) => [
      release ? `release ${release}` : "this release",
      ...[mebibytes, seconds.map((each) => each.toFixed(1)).join(", "), mebibytes / median(seconds)],
    ]);
    return table(["agent", "MiB of logs", "each replay, seconds", "median MiB a second"], rows);
  } finally {
    delete process.env.AGENT_RELEASE;
    await lab.end();
  }
}
