import { deepEqual, equal, match, ok } from "node:assert/strict";
import { named, RedisTrial } from "../lives/redis/trial";

const keys = 2000;
const [four, five] = [named(4, 1), named(5, 1)];
const [original, changed] = ["original-pass-w0rd", "changed-pass-w0rd"];

// No test here runs `pulumi refresh`, and each `pulumi up` has `--skip-preview`.
describe("a Redis cluster on real guests whose program is reverted after a killed run", function () {
  const trial = new RedisTrial(this);

  async function hasFourShardsAndAllKeys(): Promise<void> {
    deepEqual(await trial.servers(), four);
    deepEqual((await trial.whereabouts()).volumes, four);
    await trial.whole(four);
    for (const name of four) match(await trial.ask(name, "CLUSTER", "INFO"), /cluster_slots_ok:16384\b/, name);
    equal(await trial.countFilled(keys), keys);
    equal((await trial.outputs<{ status: string }>()).status, "ready");
    await trial.nothingToDo();
  }

  it(`is created with four shards and ${keys} keys, and a client starts to write`, async () => {
    await trial.want({ shards: 4, deletionProtection: true, password: original });
    await trial.up();
    await trial.whole(four);
    await trial.write();
    await trial.fill(keys);
  });

  it("moves the keys of a fifth shard back before it deletes that shard's servers", async () => {
    await trial.during("grow 4 to 5, killed and reverted", async () => {
      await trial.want({ shards: 5 });
      await trial.killAfter("move", 2);
      deepEqual(await trial.servers(), five);
      match(await trial.ask("sessions-1-1", "CLUSTER", "INFO"), /cluster_size:5\b/);
      await trial.want({ shards: 4 });
      const steps = await trial.stepsOfUp();
      deepEqual(steps.filter((step) => step.startsWith("leave ")).sort(), ["leave sessions-5-1", "leave sessions-5-2"]);
    });
    await hasFourShardsAndAllKeys();
  });

  it("takes a shard back that had given up all its slots and one of its members", async () => {
    await trial.during("shrink 4 to 3, killed and reverted", async () => {
      await trial.want({ shards: 3 });
      await trial.killAfter("leave");
      match(await trial.ask("sessions-1-1", "CLUSTER", "INFO"), /cluster_size:3\b/);
      await trial.want({ shards: 4 });
      await trial.stepsOfUp();
    });
    await hasFourShardsAndAllKeys();
  });

  it("accepts the password of its output again after a change of the password and of `restartTrigger`", async () => {
    const change = async () => {
      await trial.want({ password: changed, restartTrigger: "1" });
      await trial.killAfter("secure");
      deepEqual(
        [await trial.letsIn("sessions-4-1", original), await trial.letsIn("sessions-4-1", changed)],
        [false, true],
      );
      await trial.want({ password: original });
      await trial.stack.pulumi(["config", "rm", "restartTrigger"]);
      await trial.stepsOfUp();
      await trial.untilItWrites();
    };
    await trial.during("a password, killed and reverted", change, { within: 600 });
    equal((await trial.outputs<{ password: string }>()).password, original);
    for (const name of four) {
      ok(await trial.letsIn(name, original), `${name} rejects the password of the output`);
      ok(!(await trial.letsIn(name, changed)), `${name} accepts the reverted password`);
    }
    await hasFourShardsAndAllKeys();
  });

  it("has lost no acknowledged key", () => trial.nothingLost());
});
