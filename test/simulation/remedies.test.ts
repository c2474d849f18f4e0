import { deepEqual, doesNotMatch, match, ok } from "node:assert/strict";
import { assertCloudIsEmpty, assertConverges, assertNoViolations, assertOutcome } from "./convergence";
import { base } from "./programs";
import { sharedEnvironment, Stack } from "./stack";
import { deployed, killed, killedGrow, large } from "./starts";
import { resourcesIn } from "./state";
import { slow } from "../support/depth";

/** Returns a copy whose state lacks the resources of these types, and all references to them. */
function without(stack: Stack, types: string[]): Stack {
  const isDropped = (urn: unknown) => types.some((type) => String(urn).includes(`datastores:${type}::`));
  const state = JSON.stringify(JSON.parse(stack.checkpoint), (key, value) => {
    if (Array.isArray(value)) return value.filter((each) => !isDropped(each?.urn ?? each?.resource?.urn ?? each));
    return key === "revision" && types.includes("Journal") ? undefined : value;
  });
  return new Stack(structuredClone(stack.world), state);
}

const urnsOf = (stack: Stack, type: string) =>
  resourcesIn(stack.checkpoint).flatMap((each) => (each.type.endsWith(`:${type}`) ? [each.urn] : []));

const secondOf = (stack: Stack, type: string) => urnsOf(stack, type).find((urn) => urn.endsWith("::db-2"));

async function assertRefusesReplacing(type: string, flag: string, refusal: RegExp): Promise<void> {
  const stack = await deployed("galera", base);
  const { outcome, actions, output } = await stack.up(base, { flags: [`${flag}=${secondOf(stack, type)}`] });
  deepEqual([outcome, actions], ["failed", []]);
  match(output, refusal);
  deepEqual((await assertConverges(stack, base)).actions, []);
}

const unchecked = /cannot replace a server, port or volume of db unless its member is in `replace`/;

describe("refusals and their remedies, with the real engine", function () {
  this.timeout("5m");
  before(async function () {
    this.timeout("20m");
    await sharedEnvironment();
  });

  it("changes a cluster with --target only together with its journal", async () => {
    const stack = await deployed("galera", base);
    const changed = { ...base, settings: 2 };
    const flags = [`--target=${urnsOf(stack, "Cluster")[0]}`];
    const refused = await stack.up(changed, { flags });
    deepEqual([refused.outcome, refused.actions], ["failed", []]);
    const [, target] = /cannot change db without its Journal.*--target '(.*?)'/.exec(refused.output)!;
    const { actions } = await stack.up(changed, { flags: [...flags, `--target=${target}`] });
    match(actions.join(), /restart db-1/);
  });

  it("guards a member from --target after a killed shrink, even without deletionProtection", async () => {
    const more = { deletionProtection: false };
    const stack = await killed("galera", { ...large, more }, { ...base, more }, /^before leave/);
    const server = urnsOf(stack, "Instance").find((urn) => urn.endsWith("::db-4"));
    const { output } = await stack.up({ ...base, more }, { flags: [`--target=${server}`, "--target-dependents"] });
    match(output, /cannot delete the server and volume of db-4/);
    assertNoViolations(stack);
    await assertConverges(stack, { ...base, more });
  });

  it("replaces no member after a killed run until a run has observed them", async () => {
    const stack = await killedGrow("galera");
    const refused = await stack.up({ ...large, more: { replace: ["db-2"] } });
    match(refused.output, /cannot replace db-2, because the last run was interrupted/);
    deepEqual(refused.actions, []);
    await assertConverges(stack, large);
    assertOutcome(await stack.preview({ ...large, more: { replace: ["db-2"] } }), "succeeded");
  });

  it("refuses a new volume under a running server in every run, until the member is in `replace`", async () => {
    const stack = await deployed("galera", base);
    const volume = secondOf(stack, "Volume");
    for (const flags of [[`--replace=${volume}`], []]) {
      match((await stack.up(base, { flags })).output, unchecked);
      assertNoViolations(stack);
    }
    const result = await stack.up({ ...base, more: { replace: ["db-2"] } });
    assertOutcome(result, "succeeded");
    match(result.actions.join(), /delete Instance db-2.*join db-2.*delete Volume db-2/);
  });

  it("refuses --replace on a server, and the next run has nothing to do", async () => {
    await assertRefusesReplacing("Instance", "--replace", unchecked);
  });

  for (const [type, flag, refusal] of [
    ["Instance", "--target-replace", /cannot delete or replace a targeted server.*db is protected from deletion/],
    ["VolumeAttach", "--replace", unchecked],
    ["MemberGuard", "--replace", /cannot delete the server and volume of db-2/],
  ] as const)
    slow(`refuses ${flag} on ${type}, and the next run has nothing to do`, () =>
      assertRefusesReplacing(type, flag, refusal),
    );

  it("destroys a cluster with --target once it is not protected", async () => {
    const stack = await deployed("galera", { ...base, more: { deletionProtection: false } });
    const flags = [`--target=${urnsOf(stack, "GaleraCluster")[0]}`, "--target-dependents"];
    assertOutcome(
      await stack.run(["destroy", "--yes", "--skip-preview", ...flags], undefined, { ownProcesses: true }),
      "succeeded",
    );
    assertCloudIsEmpty(stack);
  });

  slow("refuses a new port under a running server, until the member is in `replace`", async () => {
    const stack = await deployed("galera", base);
    const refused = await stack.up(base, { flags: [`--replace=${secondOf(stack, "Port")}`] });
    match(refused.output, unchecked);
    doesNotMatch(refused.actions.join(), /delete/);
    const result = await stack.up({ ...base, more: { replace: ["db-2"] } });
    assertOutcome(result, "succeeded");
    match(result.actions.join(), /delete Instance db-2.*join db-2/);
  });

  it("deletes at most one server when --replace names another member than `replace` does", async () => {
    const stack = await deployed("galera", base);
    const flags = [`--replace=${secondOf(stack, "Instance")}`];
    const { output, actions } = await stack.up({ ...base, more: { replace: ["db-3"] } }, { flags });
    match(output, unchecked);
    ok(actions.filter((action) => action.startsWith("delete Instance")).length <= 1, actions.join());
  });

  it("reverts a grow that a release without a journal left unfinished only after finishing it", async () => {
    const stack = without(await killedGrow("galera"), ["Journal", "MemberGuard"]);
    const refused = await stack.up(base);
    match(refused.output, /cannot delete db-4, db-5, because an interrupted run may have moved data there/);
    deepEqual(refused.actions, []);
    await assertConverges(stack, large);
    await assertConverges(stack, base);
  });

  slow("destroys a stack that has guards but no journal once the guards are removed from the state", async () => {
    const stack = without(await deployed("galera", base), ["Cluster", "Journal"]);
    match((await stack.destroy()).output, /remove this MemberGuard with `pulumi state delete`/);
    const first = urnsOf(stack, "MemberGuard")[0]!;
    await stack["run"](["state", "delete", "--yes", "--target-dependents", first], undefined, { ownProcesses: true });
    assertOutcome(await stack.destroy(), "succeeded");
    assertCloudIsEmpty(stack);
  });

  slow("fails refresh --expect-no-changes while no member can be reached, and then `pulumi up`", async () => {
    const stack = await deployed("galera", base);
    const check = () =>
      stack["run"](["refresh", "--preview-only", "--expect-no-changes"], undefined, { ownProcesses: true });
    assertOutcome(await check(), "succeeded");
    for (const server of Object.values(stack.world.servers)) server.authorizedKeys = "";
    const result = await check();
    assertOutcome(result, "failed");
    match(result.output, /no changes were expected/);

    assertOutcome(await stack.refresh(), "succeeded");
    match(stack.checkpoint, /"status": ?"unreachable"/);
    assertOutcome(await check(), "failed");
    match(
      (await stack.up(base)).output,
      /cannot change the cluster while the state of a member or its volume is unknown/,
    );
  });
});
