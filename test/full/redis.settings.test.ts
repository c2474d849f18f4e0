import { deepEqual, match, ok } from "node:assert/strict";
import { named, RedisFixture } from "../harness/redis/fixture";

const three = named(3, 1);

describe("a Redis cluster that a setting makes unresponsive, on real guests", function () {
  const fixture = new RedisFixture(this);

  it("is created, and written to", async () => {
    await fixture.up();
    await fixture.whole(three);
    await fixture.write();
  });

  it("fails immediately when maxclients leaves no connection for the provider, because cluster connections count too", async () => {
    await fixture.setConfig({ configuration: { maxclients: "12" } });
    deepEqual(await fixture.previewed(), [
      `configure ${three.join(" ")} (maxclients live)`,
      `verify ${three.join(" ")}`,
    ]);
    match(
      await fixture.refused(["up", "--yes", "--skip-preview"]),
      /the server on sessions-\d-\d stopped responding after the new settings were applied: .*Revert or fix them in `configuration`/,
    );
  });

  it("reverts the setting, and restarts the unresponsive members one at a time", async () => {
    const before = await fixture.starts();
    await fixture.setConfig({ configuration: { maxclients: "5000" } });
    const steps = await fixture.previewed();
    match(steps[0]!, /^configure .* \(maxclients live\)$/);
    match(steps[1]!, /^restart sessions-/);
    await fixture.during("settings taken back that silenced all", () => fixture.up(), { within: 120 });
    await fixture.whole(three);
    const now = await fixture.starts();
    ok(three.some((name) => now[name] !== before[name]));
    for (const name of three) match(await fixture.ask(name, "INFO", "clients"), /^maxclients:5000/m);
    await fixture.nothingToDo();
  });

  it("restarts on demand, by shard, each primary only once another has taken over", async () => {
    const before = await fixture.starts();
    await fixture.setConfig({ restartTrigger: "1" });
    const steps = await fixture.previewed();
    deepEqual(
      steps.slice(1, 4).map((line) => line.split(" ")[0]),
      ["restart", "promote", "restart"],
    );
    await fixture.during("rolling restart", () => fixture.up());
    await fixture.whole(three);
    const now = await fixture.starts();
    ok(three.every((name) => now[name] !== before[name]));
    await fixture.nothingToDo();
  });

  it("has lost no acknowledged key", () => fixture.nothingLost());
});
