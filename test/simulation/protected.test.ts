import { deepEqual, match } from "node:assert/strict";
import { assertConverges, assertOutcome } from "./convergence";
import { base } from "./programs";
import { sharedEnvironment, type Result, type Stack } from "./stack";
import { deployed, large } from "./starts";
import { resourcesIn } from "./state";
import { slow } from "../support/depth";

// package/protected.test.ts has these cases and more, with the packed package and OpenStack's real plugin.
describe("a protected cluster, with the real engine", function () {
  this.timeout("5m");
  let stack: Stack;
  before(async function () {
    this.timeout("20m");
    await sharedEnvironment();
  });
  beforeEach(async () => (stack = await deployed("galera", base)));

  const clusterUrn = () => resourcesIn(stack.checkpoint).find(({ type }) => type.endsWith(":Cluster"))!.urn;

  function assertRefusesReplacement({ outcome, actions, output }: Result): void {
    deepEqual([outcome, actions], ["failed", []]);
    match(output, /cannot replace the Cluster resource db/);
  }

  it("refuses --replace before it changes or deletes a member, and shrinks without that flag", async () => {
    stack = await deployed("galera", large);
    assertRefusesReplacement(await stack.up(base, { flags: [`--replace=${clusterUrn()}`] }));
    match((await assertConverges(stack, base)).actions.join(), /leave db-4.*delete Instance db-4/);
  });

  slow("refuses to be replaced while it is tainted", async () => {
    const edit = (command: string) =>
      stack.run(["state", command, "--yes", clusterUrn()], undefined, { ownProcesses: true });
    assertOutcome(await edit("taint"), "succeeded");
    assertRefusesReplacement(await stack.up(base));
    assertOutcome(await edit("untaint"), "succeeded");
    deepEqual((await assertConverges(stack, base)).actions, []);
  });

  it("can be renamed only with the alias that the refusal prints", async () => {
    const refused = await stack.up({ ...base, name: "shop" });
    deepEqual([refused.outcome, refused.actions], ["failed", []]);
    match(
      refused.output,
      /the protected cluster db is missing from the program.*give shop `aliases: \[\{ name: "db" \}\]`/,
    );

    const renamed = await stack.up({ ...base, name: "shop", aliases: [{ name: "db" }] });
    assertOutcome(renamed, "succeeded");
    deepEqual(renamed.actions, []);
  });

  it("keeps its servers and volumes when it is removed from the program", async () => {
    const { outcome, actions, output } = await stack.up(undefined);
    deepEqual([outcome, actions], ["failed", []]);
    match(output, /cannot delete db, because it is protected from deletion/);
  });
});
