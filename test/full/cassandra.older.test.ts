import { match, rejects } from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { until } from "../devcloud/cloud";
import { Client, driverOf } from "../harness/cassandra/client";
import { packagesOf } from "../harness/cassandra/packages";
import { shortenWaits } from "../harness/cassandra/waits";
import { absent, Cluster, numbered } from "../steps/cluster";

describe("faults of a Cassandra 4.1 cluster, on real guests", function () {
  const cluster = new Cluster(this, {
    datastore: "cassandra",
    port: 9042,
    options: async () => ({ racks: ["a"], heap: "400M", ...(await packagesOf("4.1")) }),
  });
  this.timeout("20m");
  before(shortenWaits);
  const [one, two] = [numbered(1), numbered(2)];
  const breakStreams = (name: string) =>
    cluster.runOn(name, "ss -K -t state established '( sport = :7000 or dport = :7000 )' >/dev/null");

  /** Runs `up`, and cuts the connections of `name` once it is streaming. */
  async function upWithBrokenStream(members: string[], name: string, message: RegExp) {
    const run = cluster.up(members);
    run.catch(() => undefined);
    await until(
      "a stream",
      async () => /Sending \d+ files/.test(await cluster.runOn(name, "nodetool netstats || true")),
      400,
    );
    await breakStreams(name);
    await cluster.runOn(
      name,
      "nodetool setstreamthroughput 0; nodetool setstreamthroughput --entire-sstable-throughput 0",
    );
    await rejects(run, message);
  }
  const throttle = (name: string) =>
    cluster.runOn(name, "nodetool setstreamthroughput 1; nodetool setstreamthroughput --entire-sstable-throughput 1");

  it("is created, and gets 60 MB of data", async () => {
    await cluster.up(one);
    const access = { ...cluster.access, dataCenter: "dc1" };
    const client = await Client.start(access, 1);
    await cluster.write(client, async (ids) => absent(ids, await client.ids()));
    const driver = driverOf(access, "admin", access.password);
    await driver.execute("CREATE TABLE written.bulk (id int PRIMARY KEY, filler blob)");
    for (let id = 0; id < 120; id++)
      await driver.execute("INSERT INTO written.bulk (id, filler) VALUES (?, ?)", [id, randomBytes(500_000)], {
        prepare: true,
      });
    await driver.shutdown();
  });

  it("reports a join whose stream breaks, and completes it in the next run", async () => {
    await throttle("db-1");
    await upWithBrokenStream(two, "db-1", /db-2 could not join, because a stream failed/);
    // A retry within the other members' quarantine of db-2 would miss the writes of some seconds.
    match(await cluster.up(two), /join db-2/);
    match(
      await cluster.runOn("db-1", "cat /var/log/cassandra/*.log; journalctl -u cassandra"),
      /FatClient .* removing from gossip/,
    );
  });

  it("reports a decommission whose stream breaks, and completes it in the next run", async () => {
    await throttle("db-2");
    await upWithBrokenStream(one, "db-2", /db-2 could not decommission/);
    match(await cluster.up(one), /leave db-2/);
  });

  it("refuses to start on Java 17", async () => {
    const java = "#!/bin/sh\necho 'openjdk version \"17.0.9\" 2023-10-17' >&2\n";
    await cluster.runOn(
      "db-1",
      "systemctl stop cassandra; real=$(readlink -f /usr/bin/java); mv $real $real.kept; install /dev/stdin $real",
      java,
    );
    await cluster.refresh();
    await rejects(
      cluster.up(one, { restartTrigger: "1" }),
      /cannot run Cassandra 4\.1 without Java 8 or 11.*db-1 has Java 17/,
    );
    await cluster.runOn("db-1", "real=$(readlink -f /usr/bin/java); mv $real.kept $real");
    await cluster.up(one);
  });

  it("upgrades to 5.0 on the same image", async () => {
    match(
      await cluster.up(one, await packagesOf("5.0")),
      /shutdown db-1; install db-1; configure db-1; start db-1; upgrade db-1/,
    );
    match(await cluster.runOn("db-1", "nodetool version"), /5\.0\./);
  });
});
