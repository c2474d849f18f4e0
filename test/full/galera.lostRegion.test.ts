import { deepEqual, doesNotMatch, equal, match, notEqual, ok, rejects } from "node:assert/strict";
import { setTimeout as sleep } from "node:timers/promises";
import { createConnection } from "mysql2/promise";
import { exec } from "../../devcloud";
import { agentCommand } from "../../provider/backup/program";
import { until } from "../devcloud/cloud";
import {
  listBackups,
  password as backupPassword,
  runAgent,
  s3Stores,
  untilReport,
  untilVerified,
} from "../harness/backups";
import { Client } from "../harness/galera/client";
import { absent, Cluster, numbered } from "../steps/cluster";

describe("a Galera cluster that loses the region with its majority, on real guests", function () {
  const cluster = new Cluster(this, {
    datastore: "galera",
    port: 3306,
    options: async () => ({ vendor: "mariadb", spansRegions: true }),
  });
  const [near, far] = [numbered(2), ["db-3", "db-4", "db-5"]];
  const addresses: Record<string, string> = {};
  let backup: object;
  const sql = (statements: string, name = "db-1") =>
    cluster.runOn(name, "mariadb -N -B", `SET wsrep_sync_wait = 1; ${statements}`);
  const uuidOf = (name: string) => sql("SHOW STATUS LIKE 'wsrep_cluster_state_uuid'", name);
  const setSshBlocked = async (isBlocked: boolean) => {
    const rule = `FORWARD -d ${far.map((name) => addresses[name]).join()} -p tcp --dport 22 -j DROP`;
    await exec(`iptables -t mangle ${isBlocked ? "-I" : "-D"} ${rule}`.split(" "));
  };
  /** Writes as a client in the far region would. */
  async function writeInFarRegion(name: string, id: number): Promise<void> {
    const { password, caCertificate: ca } = cluster.access;
    const connection = await createConnection({ host: addresses[name], user: "root", password, ssl: { ca } });
    await connection.query(`INSERT INTO written.far VALUES (${id})`).finally(() => connection.destroy());
  }
  function upWithoutFarRegion(acceptDataLoss?: string[]) {
    const lostAddresses = Object.fromEntries(far.map((name) => [name, addresses[name]]));
    cluster.arguments = { regions: { lost: ["far"], acceptDataLoss }, lostAddresses, forget: far, backup };
    return cluster.up(near);
  }

  it("begins with two members in one region and three in the other", async () => {
    cluster.regions = Object.fromEntries(numbered(5).map((name) => [name, near.includes(name) ? "near" : "far"]));
    backup = { to: (await s3Stores())[0], password: backupPassword };
    cluster.arguments = { regions: {}, backup };
    await cluster.up(numbered(5));
    for (const { name, address } of cluster.state.members) addresses[name] = address;
    const client = await Client.start({ ...cluster.access, endpoints: cluster.access.endpoints.slice(0, 2) });
    await sql("CREATE TABLE written.far (id INT PRIMARY KEY)");
    await cluster.write(client, async (ids) =>
      absent(ids, (await sql("SELECT id FROM written.rows_")).split("\n").map(Number)),
    );
    cluster.writer.patience = 3000;
    await untilVerified(cluster);
  });

  it("ignores a message to its fence that lacks the cluster's key", async () => {
    await cluster.runOn(
      "db-1",
      `exec 3<>/dev/tcp/${addresses["db-3"]}/4571; head -c 32 /dev/zero >&3; cat <&3 >/dev/null`,
    );
    await writeInFarRegion("db-3", 1);
  });

  it("refuses to carry on without an explicit decision", async () => {
    const peers = near.map((name) => addresses[name]).join(", ");
    const cut = `nft 'table ip cut { chain input { type filter hook input priority -30; ip saddr { ${peers} } drop; }; chain output { type filter hook output priority -30; ip daddr { ${peers} } drop; }; }'`;
    await Promise.all(far.map((name) => cluster.runOn(name, cut)));
    await setSshBlocked(true);
    await sleep(20_000);
    await until("a write in the far region", () => writeInFarRegion("db-3", 2).then(() => true));
    await rejects(upWithoutFarRegion(), /cannot carry on without a lost region .* `acceptDataLoss: true`/);
  });

  it("starts a new history with that decision, and keeps every write that it has acknowledged", async () => {
    const uuid = () => cluster.runOn("db-1", "grep uuid /var/lib/datastore/mysql/grastate.dat");
    const before = await uuid();
    match(await upWithoutFarRegion(["far"]), /^stop db-1 db-2; .*recover db-\d; .*clean db-\d; join db-\d; verify/);
    notEqual(await uuid(), before);
    equal(await upWithoutFarRegion(["far"]), "");
  });

  it("takes no backup and no log from the lost region, which can still reach the store", async () => {
    const setTimers = (verb: string) =>
      Promise.all(near.map((name) => cluster.runOn(name, `systemctl ${verb} datastores-backup.{timer,service}`)));
    await untilReport(cluster, "a backup", ({ backups }) => backups.at(-1)!.reason === "lost region", {
      isHealthy: false,
    });
    await setSshBlocked(false);
    await setTimers("stop");
    await cluster.runOn("db-5", `${agentCommand} request`, JSON.stringify({ reason: "manual", skip: [] }));
    await writeInFarRegion("db-5", 5);
    for (const service of ["ship-logs", "backup"] as const) await runAgent(cluster, service, far);
    await runAgent(cluster, "ship-logs");
    const { isBackupPending, problems } = await listBackups(cluster);
    deepEqual({ isBackupPending, problems }, { isBackupPending: true, problems: [] });
    await setTimers("start --no-block");
    await untilReport(cluster, "the requested backup", (report) => !report.isBackupPending);
  });

  it("stops a returning member within 3 s, and never starts one that boots", async () => {
    // With its fence stopped, db-5 learns nothing before the boot.
    const reboot = "systemd-run --quiet --on-active=1 --timer-property=AccuracySec=10ms systemctl reboot";
    await cluster.runOn("db-5", `systemctl stop datastores-fence; nft delete table ip cut; ${reboot}`);
    const journal = () => cluster.runOn("db-5", "journalctl -b -u datastores-fence -u mariadb -o cat");
    await until("the fence", async () => /carries on without.*Started datastores-fence/s.test(await journal()));
    await cluster.runOn("db-5", "systemctl start mariadb");
    match(await journal(), /not started: this member left/);
    doesNotMatch(await journal(), /Starting MariaDB/);
    await writeInFarRegion("db-3", 3);
    await Promise.all(["db-3", "db-4"].map((name) => cluster.runOn(name, "nft delete table ip cut")));
    await sleep(3000);
    for (const name of far) await rejects(writeInFarRegion(name, 4), /ECONNREFUSED/);
    equal(await sql("SHOW STATUS LIKE 'wsrep_cluster_size'"), "wsrep_cluster_size\t2");
  });

  it("lets the region rejoin, and keeps its diverged data on its volumes", async () => {
    cluster.arguments = { regions: {}, backup };
    match(await cluster.up(numbered(5)), /clean db-3 db-4 db-5; join db-3/);
    deepEqual([await sql("SELECT id FROM written.far", "db-3"), await uuidOf("db-3")], ["1", await uuidOf("db-1")]);
    ok(await cluster.runOn("db-3", "ls /var/lib/datastore/mysql.*/written/far.ibd"));
    equal(await cluster.up(numbered(5)), "");
    await runAgent(cluster, "ship-logs");
    equal(await cluster.runOn("db-5", "grep -c 'isStandby.: false' /var/lib/datastore/.backup/shipping.json"), "1");
    deepEqual((await listBackups(cluster)).problems, []);
  });
});
