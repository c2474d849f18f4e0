import { deepEqual, equal, match, ok } from "node:assert/strict";
import { named, RedisFixture } from "../harness/redis/fixture";

const keys = 2000;
const [four, five] = [named(4, 1), named(5, 1)];
const [original, changed] = ["original-pass-w0rd", "changed-pass-w0rd"];

// No test here runs `pulumi refresh`, and each `pulumi up` has `--skip-preview`.
describe("a Redis cluster on real guests whose program is reverted after a killed run", function () {
  const fixture = new RedisFixture(this);

  async function hasFourShardsAndAllKeys(): Promise<void> {
    deepEqual(await fixture.servers(), four);
    deepEqual((await fixture.whereabouts()).volumes, four);
    await fixture.whole(four);
    for (const name of four) match(await fixture.ask(name, "CLUSTER", "INFO"), /cluster_slots_ok:16384\b/, name);
    equal(await fixture.countFilled(keys), keys);
    equal((await fixture.outputs<{ status: string }>()).status, "ready");
    await fixture.nothingToDo();
  }

  it(`is created with four shards and ${keys} keys, and a client starts to write`, async () => {
    await fixture.setConfig({ shards: 4, deletionProtection: true, password: original });
    await fixture.up();
    await fixture.whole(four);
    await fixture.write();
    await fixture.fill(keys);
  });

  it("moves the keys of a fifth shard back before it deletes that shard's servers", async () => {
    await fixture.during("grow 4 to 5, killed and reverted", async () => {
      await fixture.setConfig({ shards: 5 });
      await fixture.killAfter("move", 2);
      deepEqual(await fixture.servers(), five);
      match(await fixture.ask("sessions-1-1", "CLUSTER", "INFO"), /cluster_size:5\b/);
      await fixture.setConfig({ shards: 4 });
      const steps = await fixture.stepsOfUp();
      deepEqual(steps.filter((step) => step.startsWith("leave ")).sort(), ["leave sessions-5-1", "leave sessions-5-2"]);
    });
    await hasFourShardsAndAllKeys();
  });

  it("takes a shard back that had given up all its slots and one of its members", async () => {
    await fixture.during("shrink 4 to 3, killed and reverted", async () => {
      await fixture.setConfig({ shards: 3 });
      await fixture.killAfter("leave");
      match(await fixture.ask("sessions-1-1", "CLUSTER", "INFO"), /cluster_size:3\b/);
      await fixture.setConfig({ shards: 4 });
      await fixture.stepsOfUp();
    });
    await hasFourShardsAndAllKeys();
  });

  it("accepts the password of its output again after a change of the password and of `restartTrigger`", async () => {
    const change = async () => {
      await fixture.setConfig({ password: changed, restartTrigger: "1" });
      await fixture.killAfter("secure");
      deepEqual(
        [await fixture.letsIn("sessions-4-1", original), await fixture.letsIn("sessions-4-1", changed)],
        [false, true],
      );
      await fixture.setConfig({ password: original });
      await fixture.stack.pulumi(["config", "rm", "restartTrigger"]);
      await fixture.stepsOfUp();
      await fixture.untilItWrites();
    };
    await fixture.during("a password, killed and reverted", change, { within: 600 });
    equal((await fixture.outputs<{ password: string }>()).password, original);
    for (const name of four) {
      ok(await fixture.letsIn(name, original), `${name} rejects the password of the output`);
      ok(!(await fixture.letsIn(name, changed)), `${name} accepts the reverted password`);
    }
    await hasFourShardsAndAllKeys();
  });

  it("has lost no acknowledged key", () => fixture.nothingLost());
});
