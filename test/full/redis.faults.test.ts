import { deepEqual, doesNotMatch, match, rejects } from "node:assert/strict";
import { Client } from "../harness/redis/client";
import { Cluster } from "../steps/cluster";

const members = ["db-1-1", "db-1-2", "db-2-1", "db-3-1"];
const configFile = "/etc/datastores/redis/server.conf";

describe("faults of a Redis cluster, on real guests", function () {
  const cluster = new Cluster(this, {
    datastore: "redis",
    port: 6379,
    options: async () => ({ vendor: "redis", maxMemory: "256mb" }),
  });
  const backlogs = () =>
    Promise.all(members.map((name) => cluster.runOn(name, `grep ^tcp-backlog ${configFile} || true`)));

  it("is created", async () => {
    await cluster.up(members);
    const client = new Client(cluster.access);
    await cluster.write(client, (ids) => client.missing(ids));
  });

  it("restores the settings of a member that does not start, and has written them to no other", async () => {
    // The server's own check catches every bad value that is known, so the unit is made to fail with this one.
    const dropIn = `[Service]\nExecStartPre=+/bin/sh -c '! grep -q ^tcp-backlog..77 ${configFile}'\n`;
    for (const name of members)
      await cluster.runOn(
        name,
        "cat >/etc/systemd/system/redis-server.service.d/test.conf; systemctl daemon-reload",
        dropIn,
      );
    await rejects(
      cluster.up(members, { configuration: { "tcp-backlog": 77 } }),
      /previous settings were restored, and db-\d-\d is running/,
    );
    deepEqual(await backlogs(), ["", "", "", ""]);
    doesNotMatch(await cluster.up(members, { configuration: {} }), /restart/);
  });

  it("applies a setting that needs a restart", async () => {
    match(await cluster.up(members, { configuration: { "tcp-backlog": 99 } }), /restart/);
    deepEqual(
      await backlogs(),
      members.map(() => 'tcp-backlog "99"'),
    );
  });

  it("resyncs a replica whose data were set aside", async () => {
    const nodes = await cluster.runOn("db-1-2", "cat /var/lib/datastore/redis/cluster/nodes.conf");
    const replica = nodes.includes("myself,slave") ? "db-1-2" : "db-1-1";
    await cluster.runOn(replica, "systemctl stop redis-server");
    await cluster.setAside(replica);
    match(await cluster.up(members), new RegExp(`join ${replica}`));
  });
});
