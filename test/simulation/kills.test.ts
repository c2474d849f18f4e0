import { deepEqual, equal, match, ok } from "node:assert/strict";
import { assertConverges, assertOutcome } from "./convergence";
import { base, type Program } from "./programs";
import { deletionScenarios } from "./scenarios";
import { sharedEnvironment, type Stack } from "./stack";
import { deployed } from "./starts";
import type { Event } from "./world";
import { isQuick } from "../support/depth";

describe("a killed run, with the real engine and simulated guests", function () {
  this.timeout("5m");
  before(async function () {
    this.timeout("20m");
    await sharedEnvironment();
  });

  it("moves the slots back before it deletes the servers of a reverted Redis grow", async () => {
    const withShards = (shards: number): Program => ({ ...base, more: { shards } });
    const stack = await deployed("redis", withShards(4));
    let held: Stack | undefined;
    const killAt = /^after move db-2-1 to db-5-1/;
    const listener = ({ when, action }: Event) => void (killAt.test(`${when} ${action}`) && (held = stack.copy()));
    assertOutcome(await stack.up(withShards(5), { killAt, listener, ownProcesses: !isQuick }), "killed");
    // The kill matrix takes such copies in place of killing a run for each step.
    equal(held!.checkpoint, stack.checkpoint);
    deepEqual(held!.world, stack.world);

    const preview = await stack.preview(withShards(4));
    const { actions } = await assertConverges(stack, withShards(4), { ownProcesses: !isQuick });
    match(preview.output, /leave db-5-1/);
    match(actions.join("; "), /move db-5-1 to .*leave db-5-1.*delete Instance db-5-1/);
  });

  it("restores Galera's password when a killed change of password and restartTrigger is reverted", async () => {
    const stack = await deployed("galera", base);
    const changed = { ...base, password: "second password", more: { restartTrigger: "today" } };
    assertOutcome(await stack.up(changed, { killAt: /^after secure/ }), "killed");
    deepEqual(stack.world.passwords, { db: ["second password"] });

    const { actions } = await assertConverges(stack, base);
    ok(actions.some((action) => action.startsWith("secure")));
  });

  for (const title of [
    "keeps needed members when a killed grow is reverted with --target on the servers and their dependents",
    "keeps needed members when a killed grow is reverted with --exclude on the cluster",
    "keeps needed members when a revert fails twice with --continue-on-error",
  ])
    it(title, () => deletionScenarios[title]!("galera"));
});
