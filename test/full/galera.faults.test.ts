import { deepEqual, doesNotMatch, equal, match, rejects } from "node:assert/strict";
import { gzipSync } from "node:zlib";
import { addGuestFiles } from "../../devcloud";
import { Client } from "../harness/galera/client";
import { absent, Cluster, numbered } from "../steps/cluster";

describe("faults of a MariaDB cluster, on real guests", function () {
  const cluster = new Cluster(this, { datastore: "galera", port: 3306, options: async () => ({ vendor: "mariadb" }) });
  // The image of these guests has no package source for MariaDB.
  before(() =>
    addGuestFiles({ "/etc/apt/sources.list.d/debian.list": "deb http://deb.debian.org/debian bookworm main\n" }),
  );
  const members = numbered(3);
  const sql = (statements: string) => cluster.runOn("db-1", "mariadb -N -B", statements);
  const onAll = (command: string) => Promise.all(members.map((name) => cluster.runOn(name, command)));

  it("is created", async () => {
    await cluster.up(members);
    await cluster.write(await Client.start(cluster.access), async (ids) =>
      absent(ids, (await sql("SET SESSION wsrep_sync_wait=1; SELECT id FROM written.rows_")).split("\n").map(Number)),
    );
  });

  it("gets max_connections in full while it runs, and its default back", async () => {
    doesNotMatch(await cluster.up(members, { configuration: { max_connections: 777 } }), /restart/);
    deepEqual(await onAll("mariadb -NBe 'SELECT @@max_connections'"), ["777", "777", "777"]);
    await cluster.up(members, { configuration: {} });
    equal(await sql("SELECT @@max_connections"), "151");
  });

  it("says so if the server does not accept a value in full", async () => {
    await cluster.up(members, { configuration: { max_connections: 200_000 } });
    match(cluster.log, /MariaDB warns: .*max_connections/);
    await cluster.up(members, { configuration: {} });
  });

  it("loads a gzipped script with an emoji, and reports a truncated one", async () => {
    const script =
      "CREATE TABLE written.notes (id INT PRIMARY KEY, note TEXT) CHARSET utf8mb4; INSERT INTO written.notes VALUES (1, '🙂');";
    await cluster.feed("db-2", gzipSync(script));
    equal(await sql("SET SESSION wsrep_sync_wait=1; SELECT HEX(note) FROM written.notes"), "F09F9982");
    await rejects(
      cluster.feed("db-2", gzipSync("SELECT 1;\n".repeat(9999)).subarray(0, -20)),
      /cannot unpack the gzip input/,
    );
  });

  it("restores the settings of a member that does not start, and has written them to no other", async () => {
    // The server reads this setting only when it opens its data, so the check accepts it.
    const configuration = { innodb_temp_data_file_path: "nonsense" };
    await rejects(
      cluster.up(members, { configuration }),
      /failed to start.*previous settings were restored, and db-\d is running with them again/s,
    );
    deepEqual(await onAll("grep -c nonsense /etc/mysql/mariadb.conf.d/99-datastore.cnf || true"), ["0", "0", "0"]);
    equal(await sql("SHOW GLOBAL STATUS LIKE 'wsrep_cluster_size'"), "wsrep_cluster_size\t3");
    doesNotMatch(await cluster.up(members, { configuration: {} }), /restart/);
  });

  it("applies a setting that needs a restart", async () => {
    match(await cluster.up(members, { configuration: { performance_schema: "ON" } }), /(restart db-\d; ){3}/);
    deepEqual(await onAll("mariadb -NBe 'SELECT @@performance_schema'"), ["1", "1", "1"]);
  });

  it("follows the advice for a member whose data have disappeared", async () => {
    await cluster.runOn("db-3", "systemctl stop mariadb; mv /var/lib/datastore/mysql /var/lib/datastore/elsewhere");
    await cluster.refresh();
    await rejects(cluster.up(members), /run `npx pulumi-openstack-datastores set-aside MEMBER`/);
    await cluster.setAside("db-3");
    match(await cluster.up(members), /join db-3/);
  });
});
