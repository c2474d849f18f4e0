import { deepEqual, equal, match, rejects } from "node:assert/strict";
import { concurrent } from "cassandra-driver";
import { backUp, password, s3Stores, untilVerified } from "../harness/backups";
import { Client, driverOf } from "../harness/cassandra/client";
import { packagesOf } from "../harness/cassandra/packages";
import { shortenWaits } from "../harness/cassandra/waits";
import { absent, Cluster, numbered } from "../steps/cluster";

const configuration = { materialized_views_enabled: true };
const viewRows = 3000;

describe("backups of a Cassandra cluster, on real guests", function () {
  const cluster = new Cluster(this, {
    datastore: "cassandra",
    port: 9042,
    options: async () => ({ racks: ["a"], heap: "400M", configuration, ...(await packagesOf("5.0")) }),
  });
  this.timeout("20m");
  before(shortenWaits);
  let [to, acknowledged, dataCenter] = [{}, [] as number[], "dc1"];

  async function cql(statements: string[], name = "admin", secret = cluster.access.password) {
    const driver = driverOf({ ...cluster.access, dataCenter }, name, secret);
    const results: string[] = [];
    try {
      for (const statement of statements) results.push(JSON.stringify((await driver.execute(statement)).rows ?? []));
    } finally {
      await driver.shutdown();
    }
    return results;
  }

  const queries = [
    "SELECT COUNT(*) FROM written.by_label",
    "SELECT id, name, place FROM written.people WHERE id IN (1, 2, 3)",
    "SELECT id FROM written.people WHERE name = 'Zoë'",
    'SELECT hits FROM written."Counts" WHERE id = 1',
    "SELECT * FROM written.compact",
  ];
  let answers: string[];

  it("takes and verifies the first backup", async () => {
    [to] = (await s3Stores()) as [object];
    await cluster.up(numbered(3));
    const client = await Client.start({ ...cluster.access, dataCenter });
    await cluster.write(client, async (ids) => absent(ids, await client.ids()));
    await cql([
      "CREATE TYPE written.place (city text)",
      "CREATE TABLE written.people (id int PRIMARY KEY, name text, dropped text, place frozen<place>)",
      "CREATE INDEX ON written.people (name) USING 'sai'",
      'CREATE TABLE written."Counts" (id int PRIMARY KEY, hits counter)',
      'UPDATE written."Counts" SET hits = hits + 5 WHERE id = 1',
      "INSERT INTO written.people (id, name, dropped, place) VALUES (1, 'Zoë', 'x', {city: 'Oslo'})",
      "INSERT INTO written.people (id, name) VALUES (2, 'deleted')",
      "CREATE TABLE written.compact (id int PRIMARY KEY, name text) WITH COMPACT STORAGE",
      "INSERT INTO written.compact (id, name) VALUES (1, 'one')",
      "CREATE TABLE written.archive (id int PRIMARY KEY) WITH compaction = {'class': 'SizeTieredCompactionStrategy', 'enabled': 'false'}",
      "CREATE TABLE written.labels (id int PRIMARY KEY, label int)",
      "CREATE MATERIALIZED VIEW written.by_label AS SELECT * FROM written.labels WHERE label IS NOT NULL AND id IS NOT NULL PRIMARY KEY (label, id)",
      "CREATE ROLE web WITH PASSWORD = 'web-password' AND LOGIN = true",
      "GRANT SELECT ON KEYSPACE written TO web",
    ]);
    const driver = driverOf({ ...cluster.access, dataCenter }, "admin", cluster.access.password);
    const rows = Array.from({ length: viewRows }, (_, id) => [id, -id]);
    await concurrent
      .executeConcurrent(driver, "INSERT INTO written.labels (id, label) VALUES (?, ?)", rows, { concurrencyLevel: 16 })
      .finally(() => driver.shutdown());
    cluster.arguments = { backup: { to, password } };
    equal(await cluster.up(numbered(3)), "open-store db-1; schedule-backups db-1 db-2 db-3");
    await untilVerified(cluster);
  });

  it("completes a backup while one of three members is down", async () => {
    await cql(["ALTER TABLE written.people DROP dropped", "DELETE FROM written.people WHERE id = 2"]);
    answers = await cql(queries);
    equal(answers[0], `[{"count":"${viewRows}"}]`);
    await cluster.runOn("db-3", "systemctl stop cassandra");
    acknowledged = cluster.writer.soFar();
    await backUp(cluster);
    equal(await cluster.runOn("db-1", "find /var/lib/datastore -name datastores-backup"), "");
    await cluster.stopWriting();
    await cluster.loseEverything();
  });

  it("restores into a smaller ring in another data center, with compact storage, dropped columns, views and roles", async () => {
    const oldPassword = cluster.access.password;
    [cluster.name, dataCenter] = ["new", "west"];
    cluster.arguments = { restoreFrom: { to, password, cluster: "db" } };
    const names = ["new-1", "new-2"];
    await rejects(
      cluster.up(names, { dataCenter, configuration: {} }),
      /needs materialized_views_enabled for the materialized view written.by_label/,
    );
    match(await cluster.up(names, { configuration }), /create-schema new-1; load new-1 new-2; create-indexes new-1/);
    deepEqual(await cql(queries, "web", "web-password"), answers);
    const client = await Client.start({ ...cluster.access, dataCenter });
    deepEqual(absent(acknowledged, await client.ids().finally(() => client.end())), []);
    const compaction = await cluster.runOn("new-2", "nodetool statusautocompaction --all");
    deepEqual(compaction.match(/\S+(?= +not running)/g), ["archive"]);
    await rejects(cql(queries, "admin", oldPassword), /incorrect/);
    equal(await cluster.up(cluster.names), "");
  });
});
