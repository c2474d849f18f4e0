import { doesNotMatch, match } from "node:assert/strict";
import { serveCassandra } from "../../devcloud";
import { Client } from "../harness/cassandra/client";
import { absent, Cluster, numbered } from "./cluster";
import { shortenWaits } from "../harness/cassandra/waits";

describe("Cassandra's steps on real servers", function () {
  const cluster = new Cluster(this, {
    datastore: "cassandra",
    port: 9042,
    async options() {
      const { source, key } = await serveCassandra("5.0", console.log);
      return { racks: ["rack1"], heap: "400M", packages: { source: `deb ${source}`, key } };
    },
  });
  before(shortenWaits);

  it("creates a cluster, to which no client can connect before it has a password", async () => {
    match(await cluster.createBehindClosedPort(), /bootstrap db-1; secure db-1/);
    // With a replication factor of 1, any row that a step fails to move is lost.
    const client = await Client.start({ ...cluster.access, dataCenter: "dc1" }, 1);
    await cluster.write(client, async (ids) => absent(ids, await client.ids()));
  });

  it("adds a member, and starts no JVM for each query", async () => {
    const logger = '#!/bin/sh\necho "$*" >>/run/nodetool.log\nexec /usr/bin/nodetool "$@"\n';
    await cluster.runOn("db-1", "install /dev/stdin /usr/local/bin/nodetool", logger);
    match(await cluster.up(numbered(2)), /join db-2; .*tidy db-1/);
    const commands = await cluster.runOn("db-1", "cat /run/nodetool.log");
    match(commands, /^cleanup$/m);
    doesNotMatch(commands, /status|describecluster|netstats/);
  });

  it("removes the first member", async () => match(await cluster.up(["db-2"]), /leave db-1/));
});
