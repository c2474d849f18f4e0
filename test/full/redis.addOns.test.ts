import { equal, match } from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import execa from "execa";
import { Redis } from "ioredis";
import { folder } from "../../devcloud";
import { change, testAddOns, testRemoval, type Subject } from "../harness/addOns";
import { documentedMove } from "../harness/movingIn";
import { assertDashboard, prometheusModule, untilResult } from "../harness/prometheus";
import { Client } from "../harness/redis/client";
import { Cluster } from "../steps/cluster";

const vendors = [
  { vendor: "redis", image: "debian-12" },
  { vendor: "valkey", image: "debian-13" },
];

for (const { vendor, image } of vendors)
  describe(`the optional features of a ${vendor} cluster, on real guests`, function () {
    const cluster = new Cluster(this, { datastore: "redis", port: 6379, image, options: async () => ({ vendor }) });
    const odd = { user: `o'b"\\ü`, database: "sh*öp[1]", password: `pä'ss"\\word #` };
    // All keys with this tag belong to the first shard.
    const key = `${odd.database}:{b}`;
    const subject: Subject = {
      members: ["db-1-1", "db-2-1", "db-3-1"],
      odd,
      metrics: [/^redis_up 1/m, /^datastores_quorum 1/m, /^datastores_persistence_ok 1/m],
      async perform({ user: username, password }, operation) {
        const { addresses, caCertificate: ca } = cluster.access;
        const redis = new Redis({
          host: addresses[0],
          username,
          password,
          tls: { ca },
          lazyConnect: true,
          retryStrategy: () => null,
        });
        redis.on("error", () => undefined);
        const commands = { create: ["SCAN", "0"], write: ["SET", key, "1"], read: ["GET", key] };
        const [command, ...words] = commands[operation];
        return redis
          .connect()
          .then(() => redis.call(command!, ...words))
          .finally(() => redis.disconnect());
      },
    };
    testAddOns(cluster, subject);

    it("give a new shard its users before it gets keys", async () => {
      const login = { user: "web", password: cluster.state.currentPasswords!.web! };
      const client = new Client({ ...cluster.access, ...login, tags: [`${odd.database}:`] });
      await cluster.write(client, (ids) => client.missing(ids));
      await change(cluster, {}, [...subject.members, "db-4-1"]);
      equal(cluster.writes.failed, 0, cluster.writes.lastFailure);
      match((await client.cluster.get("shxöp1:other").catch(String)) ?? "", /NOPERM/);
      await cluster.stopWriting();
    });

    it("load a dump as the manual describes", async () => {
      await cluster.up(cluster.names, { clientCommands: { allow: ["restore"] } });
      await cluster.runOn("db-1-1", `systemd-run --quiet ${vendor}-server --port 7777 --protected-mode no --save ''`);
      const url = `redis://${cluster.access.addresses[0]}:7777`;
      const source = new Redis(url).on("error", () => undefined);
      await source
        .pipeline()
        .set(Buffer.from([255, 0]), "binary")
        .set("session", "x", "EX", 600)
        .hset("hash", "a", 1)
        .quit()
        .exec();
      const files = {
        "outputs.json": JSON.stringify(cluster.access),
        "source.txt": url,
        "copy.mjs": documentedMove("Redis and Valkey"),
      };
      for (const [name, text] of Object.entries(files)) writeFileSync(join(folder, name), text);
      await execa("node", ["copy.mjs"], { cwd: folder, timeout: 60_000 });
      const { cluster: redis } = new Client(cluster.access);
      const values = await Promise.all([
        redis.get(Buffer.from([255, 0])),
        redis.ttl("session"),
        redis.hget("hash", "a"),
      ]);
      redis.disconnect();
      match(values.join(), /^binary,(600|5\d\d),1$/);
    });

    it("fill the dashboard", async () => {
      const shell = (command: string, input?: string) => cluster.runOn("db-1-1", command, input);
      await change(cluster, { modules: { prometheus: prometheusModule(cluster, "db-1-1", image === "debian-12") } });
      await untilResult(shell, "sum(up) == 8 and sum(redis_up) == 4");
      await assertDashboard(shell, [
        "Age of the newest backup",
        "Replication lag (MongoDB)",
        "Time in flow control (Galera)",
      ]);
    });

    testRemoval(cluster, subject);
  });
