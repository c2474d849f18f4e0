import { deepEqual, doesNotMatch, equal, match } from "node:assert/strict";
import { takeForOlder } from "../harness/older";
import { named, RedisFixture } from "../harness/redis/fixture";

const three = named(3, 1);

describe("a Redis cluster that gets the newest release, on real guests", function () {
  const fixture = new RedisFixture(this);
  const installed = (name: string) =>
    fixture.cluster.guest(name).probe("dpkg-query -W -f '${Version}\\n' redis-server redis-tools");

  it("is created with packages that apt considers outdated, and written to", async () => {
    await fixture.up();
    await fixture.whole(three);
    for (const name of three) {
      await takeForOlder(fixture.cluster.guest(name), ["redis"]);
      match(await installed(name), /~old/);
    }
    await fixture.write();
  });

  it("upgrades shard by shard, and each primary after a switchover", async () => {
    await fixture.setConfig({ upgradeTrigger: "once" });
    const steps = await fixture.previewed();
    equal(steps.filter((line) => line.startsWith("restart ")).length, three.length);
    equal(steps.filter((line) => line.startsWith("promote ")).length, 3);
    await fixture.during("newest release", () => fixture.up(), { within: 2 });
    await fixture.whole(three);
    for (const name of three) {
      doesNotMatch(await installed(name), /~old/);
      match(await fixture.cluster.guest(name).probe("apt-mark showhold"), /^redis-server$/m);
    }
    deepEqual(await fixture.previewed(), []);
    await fixture.nothingToDo();
  });

  it("has lost no acknowledged key", () => fixture.nothingLost());
});
