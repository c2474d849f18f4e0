import { deepEqual, match } from "node:assert/strict";
import { assertConverges, assertOutcome } from "./convergence";
import { base } from "./programs";
import { sharedEnvironment, type Stack } from "./stack";
import { deployed } from "./starts";
import { resourcesIn } from "./state";

// package/protected.test.ts has these cases and more, with the packed package and OpenStack's real plugin.
describe("a protected cluster, with the real engine", function () {
  this.timeout("5m");
  let stack: Stack;
  before(async function () {
    this.timeout("20m");
    await sharedEnvironment();
  });
  beforeEach(async () => (stack = await deployed("galera", base)));

  it("keeps its servers and volumes when Pulumi is told to replace it", async () => {
    const { urn } = resourcesIn(stack.checkpoint).find(({ type }) => type.endsWith(":Cluster"))!;
    const { actions, output } = await assertConverges(stack, base, { flags: [`--replace=${urn}`] });
    match(output, /1 replaced/);
    deepEqual(actions, []);
  });

  it("can be renamed only with the alias that the refusal prints", async () => {
    const refused = await stack.up({ ...base, name: "shop" });
    deepEqual([refused.outcome, refused.actions], ["failed", []]);
    match(refused.output, /db is protected from deletion.*give shop `aliases: \[\{ name: "db" \}\]`/);

    const renamed = await stack.up({ ...base, name: "shop", aliases: [{ name: "db" }] });
    assertOutcome(renamed, "succeeded");
    deepEqual(renamed.actions, []);
  });

  it("keeps its servers and volumes when it is removed from the program", async () => {
    const { outcome, actions, output } = await stack.up(undefined);
    deepEqual([outcome, actions], ["failed", []]);
    match(output, /db is protected from deletion/);
  });
});
