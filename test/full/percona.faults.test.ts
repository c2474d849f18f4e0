import { equal, match, rejects } from "node:assert/strict";
import { Client } from "../harness/galera/client";
import { servePercona } from "../harness/galera/percona";
import { absent, Cluster, numbered } from "../steps/cluster";

describe("faults of Galera on Percona's stand-in", function () {
  const cluster = new Cluster(this, {
    datastore: "galera",
    port: 3306,
    options: async () => ({ vendor: "percona", version: "8.0", packages: await servePercona("8.0") }),
  });
  const members = numbered(3);
  const sql = (statements: string) => cluster.runOn("db-1", "mysql -N -B", statements);
  const flowControlLimit = async () => /gcs\.fc_limit = (\d+)/.exec(await sql("SELECT @@wsrep_provider_options"))![1];

  it("is created with 8.0", async () => {
    await cluster.up(members, { configuration: { wsrep_provider_options: "gcs.fc_limit=256" } });
    await cluster.write(await Client.start(cluster.access), async (ids) =>
      absent(ids, (await sql("SET SESSION wsrep_sync_wait=1; SELECT id FROM written.rows_")).split("\n").map(Number)),
    );
  });

  it("returns to Percona's default when a Galera option is removed", async () => {
    equal(await flowControlLimit(), "256");
    await cluster.up(members, { configuration: {} });
    equal(await flowControlLimit(), "100");
  });

  it("starts with the option of a component that is not installed, and says that it has no effect", async () => {
    await cluster.up(members, { configuration: { "validate_password.policy": "STRONG" } });
    match(cluster.log, /validate_password\.policy has no effect until its component is installed/);
  });

  it("joins a member again whose state transfer was interrupted", async () => {
    await cluster.runOn("db-3", "systemctl stop mysql");
    await cluster.setAside("db-3");
    await cluster.runOn(
      "db-3",
      "cd /var/lib/datastore; mkdir -p mysql/sst-xb-tmpdir; touch mysql/sst_in_progress mysql/sst-xb-tmpdir/ibdata1; chown -R mysql: mysql",
    );
    await cluster.refresh();
    match(await cluster.up(members), /join db-3/);
  });

  it("stops no member for a version that its source does not offer", async () => {
    await rejects(
      cluster.up(members, { version: "8.4" }),
      /is offered Percona XtraDB Cluster 1:8\.0\..*but 8\.4 is required/,
    );
    equal(await sql("SHOW GLOBAL STATUS LIKE 'wsrep_cluster_size'"), "wsrep_cluster_size\t3");
  });

  it("upgrades to 8.4 on the same image", async () => {
    match(
      await cluster.up(members, { packages: await servePercona("8.4") }),
      /(shutdown db-\d; install db-\d; configure db-\d; join db-\d; ){3}/,
    );
    match(await sql("SELECT @@version"), /^8\.4\./);
  });
});
