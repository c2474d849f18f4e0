import { deepEqual, match, ok } from "node:assert/strict";
import { exec } from "../../devcloud";
import { named, RedisFixture } from "../harness/redis/fixture";
import { until } from "../harness/fixture";

const [three, four, tripled] = [named(3, 1), named(4, 1), named(3, 2)];

/**
 * Valkey uses the same code as Redis, with Debian 13's packages. This suite tests the differences, and the cases that
 * the Redis suites do not cover.
 */
describe("a Valkey cluster on real guests", function () {
  const fixture = new RedisFixture(this, "valkey-server");

  it("is created, and takes keys from now on", async () => {
    await fixture.setConfig({ vendor: "valkey", image: "debian-13" });
    await fixture.up();
    await fixture.whole(three);
    match(await fixture.ask(three[0]!, "INFO", "server"), /^server_name:valkey/m);
    await fixture.nothingToDo();
    await fixture.write();
    await fixture.fill(60_000);
  });

  it("grows to four shards", async () => {
    await fixture.setConfig({ shards: 4 });
    await fixture.during("grow 3 to 4 shards", () => fixture.up());
    await fixture.whole(four);
  });

  it("refuses to shrink where the keys do not fit, before anything is changed, and shrinks where they do", async () => {
    const bytes = async (name: string, what: string) =>
      Number(new RegExp(`^${what}:(\\d+)`, "m").exec(await fixture.ask(name, "INFO", "memory"))![1]);
    const primaries = Object.values(await fixture.primaries());
    const used = Math.max(...(await Promise.all(primaries.map((name) => bytes(name, "used_memory")))));
    const share = (await bytes((await fixture.primaries())["4"]!, "used_memory_dataset")) / 3;
    await fixture.setConfig({ maxMemory: `${Math.ceil((used + share / 2) / 1024)}kb` });
    await fixture.up();
    await fixture.setConfig({ shards: 3 });
    match(
      await fixture.refused(["up", "--yes", "--skip-preview"]),
      /refused: cannot move keys to a member that lacks the memory for them\. Seen: sessions-[123]-[12] would need \d+ MiB, and its limit is \d+ MiB.*first give the members more memory \(`maxMemory` or `flavor`\) in a separate `pulumi up`/s,
    );
    deepEqual(await fixture.servers(), four);
    await fixture.setConfig({ shards: 4, maxMemory: "256mb" });
    await fixture.up();
    await fixture.whole(four);
    await fixture.setConfig({ shards: 3 });
    await fixture.during("shrink 4 to 3 shards", () => fixture.up());
    await fixture.whole(three);
    await fixture.nothingToDo();
  });

  it("gives each shard a second replica, and takes it back", async () => {
    await fixture.setConfig({ replicasPerShard: 2 });
    await fixture.during("grow 1 to 2 replicas", () => fixture.up());
    await fixture.whole(tripled);
    await fixture.setConfig({ replicasPerShard: 1 });
    await fixture.during("shrink 2 to 1 replicas", () => fixture.up());
    await fixture.whole(three);
    await fixture.nothingToDo();
  });

  it("does not start a primary whose volume is detached, fails over, and restores it when the volume is back", async () => {
    const old = (await fixture.primaries())["3"]!;
    const server = (...words: string[]) => exec(["openstack", "--os-cloud", "devcloud", "server", ...words]);
    await fixture.during(
      "detach a primary's volume",
      async () => {
        await server("remove", "volume", old, old);
        await server("reboot", "--hard", "--wait", old);
        await until("its replica to take over", async () => (await fixture.primariesBut(old))["3"] !== undefined);
        await until(`${old} to be reached`, async () => {
          await fixture.again();
          return true;
        });
        match(
          await fixture.cluster
            .guest(old)
            .probe(`systemctl is-active ${fixture.server} || true; journalctl -q -b -o cat -u ${fixture.server}`),
          /^inactive\n[^]*Dependency failed for valkey-server\.service/,
        );
        await server("add", "volume", old, old);
        await server("reboot", "--hard", "--wait", old);
        await until(`${old} to be reached`, async () => {
          await fixture.again();
          return true;
        });
      },
      { patience: 3, mayLose: 2 },
    );
    await fixture.whole(three);
  });

  it("changes a live setting, and one that needs a restart", async () => {
    const before = await fixture.starts();
    await fixture.setConfig({ configuration: { "maxmemory-policy": "allkeys-lru" } });
    await fixture.during("change a live setting", () => fixture.up());
    deepEqual(await fixture.starts(), before);
    await fixture.setConfig({ configuration: { "maxmemory-policy": "allkeys-lru", "tcp-backlog": "1024" } });
    await fixture.during("change a setting that needs a restart", () => fixture.up());
    await fixture.whole(three);
    const now = await fixture.starts();
    for (const name of three) ok(now[name] !== before[name], `${name} was not restarted`);
    await fixture.nothingToDo();
  });

  it("has lost no acknowledged key", () => fixture.nothingLost());
});
