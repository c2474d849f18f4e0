import { deepEqual, equal, match, ok } from "node:assert/strict";
import { named, RedisFixture } from "../harness/redis/fixture";

const six = named(3, 1);

describe("a Redis cluster with a maxUnavailable of 2, on real guests", function () {
  const fixture = new RedisFixture(this);

  /**
   * Restarts all members by changing `restartTrigger`. Returns the duration, and the most members that were down at
   * once according to systemd.
   */
  const rolled = async (text: string): Promise<{ seconds: number; away: number }> => {
    const before = await fixture.starts();
    await fixture.setConfig({ restartTrigger: text });
    const began = Date.now();
    await fixture.during(`rolling restart ${text}`, () => fixture.up(), { within: 2 });
    const seconds = (Date.now() - began) / 1000;
    await fixture.whole(six);
    const now = await fixture.starts();
    ok(six.every((name) => now[name] !== before[name]));
    const spans = await Promise.all(
      six.map(async (name) => {
        const [from = 0, to = 0] = (
          await fixture.cluster
            .guest(name)
            .probe(
              `for what in ActiveExit ActiveEnter; do date -d "$(systemctl show -P \${what}Timestamp --timestamp=us ${fixture.server})" +%s%3N; done`,
            )
        )
          .trim()
          .split("\n")
          .map(Number);
        return { from, to };
      }),
    );
    ok(spans.every(({ from, to }) => from > 0 && to >= from));
    return {
      seconds,
      away: Math.max(...spans.map(({ from }) => spans.filter((each) => each.from <= from && from <= each.to).length)),
    };
  };

  it("is created, and written to", async () => {
    await fixture.up();
    await fixture.whole(six);
    await fixture.write();
    await fixture.fill(20_000);
  });

  let alone: { seconds: number; away: number };
  it("restarts one after another", async () => {
    alone = await rolled("of one at a time");
    equal(alone.away, 1);
  });

  it("restarts faster two at a time, from different shards and never a primary that has a replica", async () => {
    await fixture.setConfig({ rollout: { maxUnavailable: 4 } });
    match(
      await fixture.refused(["preview"]),
      /maxUnavailable must be at most 3, but is 4: only one member of each shard may be unavailable/,
    );
    await fixture.setConfig({ rollout: { maxUnavailable: 2 }, restartTrigger: "of two at a time" });
    const primaries = await fixture.primaries();
    const steps = (await fixture.previewed())
      .filter((line) => line.startsWith("restart "))
      .map((line) => line.split(" ").slice(1));
    deepEqual(
      steps.map(({ length }) => length),
      [2, 2, 1, 1],
    );
    ok(steps[0]!.every((name) => !Object.values(primaries).includes(name)));
    const parallel = await rolled("of two at a time");
    console.log(
      `        a rolling restart of six: ${alone.seconds.toFixed(1)} s one at a time, ${parallel.seconds.toFixed(1)} s two at a time`,
    );
    equal(parallel.away, 2);
    await fixture.nothingToDo();
  });

  it("resumes after the run is killed while two members are down", async () => {
    await fixture.setConfig({ restartTrigger: "killed" });
    await fixture.during("rolling restart of two, killed", () => fixture.cutAndUp("restart", "kill -9 of the CLI", 0), {
      within: 2,
    });
    await fixture.whole(six);
    await fixture.nothingToDo();
  });

  it("has lost no acknowledged key", () => fixture.nothingLost());
});
