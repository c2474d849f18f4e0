import { deepEqual, doesNotMatch, equal, match, rejects } from "node:assert/strict";
import { Client, driverOf } from "../harness/cassandra/client";
import { packagesOf } from "../harness/cassandra/packages";
import { shortenWaits } from "../harness/cassandra/waits";
import { absent, Cluster, numbered } from "../steps/cluster";

describe("faults of a Cassandra cluster, on real guests", function () {
  const configuration = { default_keyspace_rf: 3 };
  const cluster = new Cluster(this, {
    datastore: "cassandra",
    port: 9042,
    options: async () => ({ racks: ["a", "b", "c"], heap: "400M", configuration, ...(await packagesOf("5.0")) }),
  });
  this.timeout("20m");
  before(shortenWaits);
  const access = () => ({ ...cluster.access, dataCenter: "dc1" });
  const [three, four] = [numbered(3), numbered(4)];

  async function cql(statement: string) {
    const driver = driverOf(access(), "admin", access().password);
    return (await driver.execute(statement, [], { readTimeout: 60_000 }).finally(() => driver.shutdown())).rows;
  }
  const replicate = (keyspace: string, copies: number) =>
    cql(`ALTER KEYSPACE ${keyspace} WITH replication = {'class': 'NetworkTopologyStrategy', 'dc1': ${copies}}`);
  const copiesOf = async (keyspace: string) =>
    (await cql(`SELECT replication FROM system_schema.keyspaces WHERE keyspace_name = '${keyspace}'`))[0]!.replication
      .dc1;

  it("is created with default_keyspace_rf 3", async () => {
    await cluster.up(three);
    match(await cluster.runOn("db-1", "nodetool getdefaultrf"), /^3$/m);
    const client = await Client.start(access());
    await cluster.write(client, async (ids) => absent(ids, await client.ids()));
  });

  it("raises system_traces alone, and keeps a higher replication factor of system_auth", async () => {
    await cluster.up(four);
    await replicate("system_traces", 2);
    await replicate("system_auth", 4);
    match(await cluster.up(four), /secure/);
    deepEqual([await copiesOf("system_traces"), await copiesOf("system_auth")], ["3", "4"]);
    await cluster.refresh();
    await rejects(cluster.up(three), /fewer members than a keyspace's replication factor/);
    await replicate("system_auth", 3);
  });

  it("names a keyspace with one replica, and then restores both members of a rack", async () => {
    await cql("CREATE KEYSPACE scratch WITH replication = {'class': 'NetworkTopologyStrategy', 'dc1': 1}");
    for (const name of ["db-1", "db-4"]) await cluster.runOn(name, "systemctl stop cassandra");
    await cluster.setAside("db-1", "db-4");
    await rejects(cluster.up(four), /affects scratch \(replication factor 1\).*drop each keyspace named here/);
    await cql("DROP KEYSPACE scratch");
    await cluster.refresh();
    match(await cluster.up(four), /repair db-2; repair db-2; join db-1; join db-4/);
    const log = await cluster.runOn("db-2", "journalctl -o cat -u datastores-upkeep");
    match(log, /repairing keyspace written with repair options .*# of ranges: 16/);
  });

  it("warns of a short gc_grace_seconds, and starts a member once the table is exempt", async () => {
    await cql("CREATE TABLE written.leases (id int PRIMARY KEY) WITH gc_grace_seconds = 180");
    const heartbeat = "/var/lib/datastore/cassandra/heartbeat";
    await cluster.runOn("db-3", `systemctl stop cassandra; echo >${heartbeat}; touch -d '6 minutes ago' ${heartbeat}`);
    await cluster.refresh();
    await rejects(cluster.up(four), /gc_grace_seconds of written\.leases.*add them to `gcGraceExemptions`/);
    doesNotMatch(await cluster.up(four, { gcGraceExemptions: ["written.leases"] }), /restart/);
  });

  it("restores the settings of a member that does not start, and has written them to no other", async () => {
    const options = { configuration: { ...configuration, concurrent_reads: 1 }, gcGraceExemptions: [] };
    await rejects(
      cluster.up(four, options),
      /concurrent_reads must be at least 2.*previous settings were restored, and db-1 is running/s,
    );
    match(cluster.log, /warning: a member that is down for more than 180 s does not start/);
    for (const name of four)
      equal(
        await cluster.runOn(name, "grep -c concurrent_reads /etc/datastores/cassandra/cassandra.yaml || true"),
        "0",
      );
    doesNotMatch(await cluster.up(four, { configuration }), /restart/);
  });
});
