import { equal, match } from "node:assert/strict";
import { Client, type Access } from "../harness/galera/client";
import { servePercona } from "../harness/galera/percona";
import { absent, Cluster, numbered } from "./cluster";

describe("Galera's steps on Percona's stand-in", function () {
  const cluster = new Cluster(this, {
    datastore: "galera",
    port: 3306,
    options: async () => ({ vendor: "percona", version: "8.4", packages: await servePercona("8.4") }),
  });
  const sql = (statements: string) => cluster.runOn(cluster.names.at(-1)!, "mysql -N -B", statements);
  let access: Access;

  it("creates a cluster", async () => {
    match(await cluster.up(numbered(1)), /bootstrap db-1; secure db-1/);
    access = cluster.access;
    await cluster.write(await Client.start(access), async (ids) => {
      const rows = await sql("SET SESSION wsrep_sync_wait=1; SELECT id FROM written.rows_");
      return absent(ids, rows.split("\n").map(Number));
    });
  });

  it("adds a member", async () => {
    match(await cluster.up(numbered(2)), /join db-2/);
    access.endpoints = cluster.access.endpoints;
  });

  it("removes the member that takes the writes", async () => {
    match(await cluster.up(["db-2"]), /leave db-1/);
    equal(await sql("SHOW GLOBAL STATUS LIKE 'wsrep_cluster_size'"), "wsrep_cluster_size\t1");
  });
});
