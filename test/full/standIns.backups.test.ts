import { deepEqual, equal, match, rejects } from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { folder } from "../../devcloud";
import { backUp, listBackups, password, s3Stores, untilVerified } from "../harness/backups";
import { Client } from "../harness/galera/client";
import { servePercona } from "../harness/galera/percona";
import { Client as VerticaClient, rowsOf } from "../harness/vertica/client";
import { serveVertica } from "../harness/vertica/fixture";
import { absent, Cluster, numbered } from "../steps/cluster";

describe("backups on Percona's stand-in", function () {
  const cluster = new Cluster(this, {
    datastore: "galera",
    port: 3306,
    options: async () => ({ vendor: "percona", version: "8.4", packages: await servePercona("8.4") }),
  });
  const sql = (statements: string) => cluster.runOn(cluster.names.at(-1)!, "mysql -N -B", statements);
  const missing = async (ids: number[]) =>
    absent(ids, (await sql("SET SESSION wsrep_sync_wait=1; SELECT id FROM written.rows_")).split("\n").map(Number));
  let to: object, acknowledged: number[];

  it("takes and verifies a backup under writes", async () => {
    [to] = (await s3Stores()) as [object];
    cluster.arguments = { backup: { to, password } };
    await cluster.up(numbered(1));
    await cluster.write(await Client.start(cluster.access), missing);
    await sql("CREATE USER web IDENTIFIED BY 'web-password'");
    await untilVerified(cluster);
    acknowledged = cluster.writer.soFar();
    await backUp(cluster);
    await cluster.stopWriting();
    await cluster.loseEverything();
  });

  it("restores it into a larger cluster", async () => {
    cluster.arguments = { restoreFrom: { to, password, cluster: "db" } };
    match(await cluster.up(numbered(2)), /adopt db-1; bootstrap db-1; secure db-1; join db-2/);
    deepEqual(await missing(acknowledged), []);
    equal(await sql("SELECT COUNT(*) FROM mysql.user WHERE User = 'web'"), "1");
    (await Client.start(cluster.access)).end();
  });
});

describe("backups on Vertica's stand-in", function () {
  const cluster = new Cluster(this, {
    datastore: "vertica",
    port: 5433,
    options: async () => ({ version: "24.4.0-0", deb: await serveVertica("24.4.0-0"), kSafety: 0 }),
  });
  const authorities = join(folder, "authorities.pem");
  function access() {
    writeFileSync(authorities, cluster.access.caCertificate);
    return { ...cluster.access, authorities };
  }
  const missing = async (ids: number[]) =>
    absent(
      ids,
      (await rowsOf(access(), "SELECT id FROM written")).map(({ id }) => Number(id)),
    );
  let to: object, acknowledged: number[], oldPassword: string;

  it("takes and verifies a backup under writes", async () => {
    [to] = (await s3Stores()) as [object];
    cluster.arguments = { backup: { to, password } };
    await cluster.up(numbered(2));
    await rowsOf(access(), "CREATE TABLE written (id int) SEGMENTED BY HASH(id) ALL NODES");
    await rowsOf(access(), "CREATE USER web");
    await cluster.write(new VerticaClient(access()), missing);
    await untilVerified(cluster);
    [acknowledged, oldPassword] = [cluster.writer.soFar(), cluster.access.password];
    await backUp(cluster);
    await cluster.stopWriting();
    await cluster.loseEverything();
  });

  it("refuses another number of nodes, and restores it under a new name with a new password", async () => {
    cluster.name = "new";
    cluster.arguments = { restoreFrom: { to, password, cluster: "db" } };
    await rejects(cluster.up(["new-1"]), /another number of nodes.*set `members` to 2/);
    match(await cluster.up(["new-1", "new-2"]), /download new-1 new-2; .*load new-1; finish-restore/);
    deepEqual(await missing(acknowledged), []);
    equal((await rowsOf(access(), "SELECT user_name FROM users WHERE user_name = 'web'")).length, 1);
    await rejects(rowsOf({ ...access(), password: oldPassword }, "SELECT 1"));
    equal(await cluster.up(cluster.names), "");
  });

  it("reports a backup whose node names a new database would not have", async () => {
    cluster.arguments = { backup: { to, password, verify: "never" } };
    await cluster.up(["new-2"]);
    await backUp(cluster);
    match(JSON.stringify((await listBackups(cluster)).problems), /restoreFrom cannot restore .* v_db_node0002/);
  });
});
