import { deepEqual, match, ok } from "node:assert/strict";
import { assertCloudIsEmpty, assertConverges, assertNoViolations, assertOutcome } from "./convergence";
import { whyNeeded } from "./members";
import { base, membersOf, type Program } from "./programs";
import { Stack, type Result } from "./stack";
import { dataMoved, deployed, killed, killedGrow, large } from "./starts";
import { resourcesIn, type StoredResource } from "./state";
import type { DatastoreName } from "./world";

type Scenario = (datastore: DatastoreName) => Promise<void>;

/** The steps that take data away from a member that is to leave. */
const removal = /^before (move|drain|leave)/;

// What the engine deletes after an error depends on how the program's process ends, so these runs use real processes.
const continueOnError = { flags: ["--continue-on-error"], ownProcesses: true };

const unprotected = (program: Program): Program => ({ ...program, more: { deletionProtection: false } });
const isCluster = ({ type }: StoredResource): boolean => type.endsWith(":Cluster");
const isServer = ({ type }: StoredResource): boolean => type.endsWith(":Instance");

/** The members that `large` has and `base` does not. */
const extraMembers = (datastore: DatastoreName): string[] =>
  membersOf(datastore, large).filter((name) => !membersOf(datastore, base).includes(name));

const isOfExtraMember = ({ world }: Stack, { urn }: StoredResource): boolean =>
  extraMembers(world.datastore).includes(urn.split("::").at(-1)!);

const flagsFor = (flag: string, stack: Stack, holds: (resource: StoredResource) => boolean): string[] => {
  const resources = resourcesIn(stack.checkpoint).filter(holds);
  ok(resources.length > 0, `there is no resource for ${flag}`);
  return resources.map(({ urn }) => `${flag}=${urn}`);
};

/** Asserts that a command deletes nothing that the cluster needs, although the program no longer has some of that. */
async function assertKeepsMembers(stack: Stack, command: () => Promise<Result>): Promise<Result> {
  const { world } = stack;
  const isNeeded = extraMembers(world.datastore).some((name) => whyNeeded(world, name));
  ok(isNeeded, "the cluster needs none of the members that are at risk");
  const result = await command();
  deepEqual(world.violations, [], `${world.violations.join("; ")}:\n${result.output}`);
  return result;
}

/** Flags with which a run may delete the extra members' servers without updating the cluster. */
const narrowings: Record<string, (stack: Stack) => string[]> = {
  "--target on the servers and their dependents": (stack) => [
    ...flagsFor("--target", stack, (resource) => isServer(resource) && isOfExtraMember(stack, resource)),
    "--target-dependents",
  ],
  "--target on all resources of the members": (stack) =>
    flagsFor("--target", stack, (resource) => isOfExtraMember(stack, resource)),
  "--exclude on the cluster": (stack) => flagsFor("--exclude", stack, isCluster),
  "--exclude on the cluster and its dependents": (stack) => [
    ...flagsFor("--exclude", stack, isCluster),
    "--exclude-dependents",
  ],
};

const narrowed =
  (start: (datastore: DatastoreName) => Promise<Stack>, flagsOf: (stack: Stack) => string[]): Scenario =>
  async (datastore) => {
    const stack = await start(datastore);
    await assertKeepsMembers(stack, () => stack.up(base, { flags: flagsOf(stack) }));
    await assertConverges(stack, base);
  };

const failsTwice =
  (start: (datastore: DatastoreName) => Promise<Stack>): Scenario =>
  async (datastore) => {
    const stack = await start(datastore);
    for (let run = 1; run <= 2; run++) {
      const result = await assertKeepsMembers(stack, () => stack.up(base, { ...continueOnError, failAt: removal }));
      assertOutcome(result, "failed");
      match(result.output, /simulated failure/);
    }
    await assertConverges(stack, base);
  };

const survivesDestroy =
  (start: (datastore: DatastoreName) => Promise<Stack>, program: Program): Scenario =>
  async (datastore) => {
    const stack = await start(datastore);
    for (let run = 1; run <= 2; run++) {
      const result = await assertKeepsMembers(stack, () => stack.destroy(continueOnError));
      assertOutcome(result, "failed");
      match(result.output, /protected from deletion/);
    }
    await assertConverges(stack, program);
  };

const destroys =
  (start: (datastore: DatastoreName) => Promise<Stack>): Scenario =>
  async (datastore) => {
    const stack = await start(datastore);
    assertOutcome(await stack.destroy(), "succeeded");
    assertCloudIsEmpty(stack);
  };

const deployedLarge = (datastore: DatastoreName) => deployed(datastore, large);
const killedShrink = (datastore: DatastoreName) => killed(datastore, large, base, removal);

async function failedGrow(datastore: DatastoreName): Promise<Stack> {
  const stack = await deployed(datastore, base);
  assertOutcome(await stack.up(large, { failAt: /^before verify/ }), "failed");
  return stack;
}

async function killedCreation(datastore: DatastoreName): Promise<Stack> {
  const stack = Stack.empty(datastore);
  assertOutcome(await stack.up(base, { killAt: /^after bootstrap/ }), "killed");
  return stack;
}

const killedDestroy = (killAt: RegExp) => async (datastore: DatastoreName) => {
  const stack = await deployed(datastore, unprotected(base));
  assertOutcome(await stack.destroy({ killAt }), "killed");
  return stack;
};

/** Scenarios about the order in which the engine deletes resources, which no datastore influences. By test title. */
export const deletionScenarios: Record<string, Scenario> = {
  ...Object.fromEntries(
    Object.entries(narrowings).flatMap(([flags, flagsOf]) => [
      [`keeps needed members when a killed grow is reverted with ${flags}`, narrowed(killedGrow, flagsOf)],
      [`keeps needed members when it shrinks with ${flags}`, narrowed(deployedLarge, flagsOf)],
    ]),
  ),
  "keeps needed members when a revert fails twice with --continue-on-error": failsTwice(killedGrow),
  "keeps needed members when a shrink fails twice with --continue-on-error": failsTwice(deployedLarge),
  "survives destroy --continue-on-error while protected, after a killed grow": survivesDestroy(killedGrow, large),
  "survives destroy --continue-on-error while protected, after a failed grow": survivesDestroy(failedGrow, base),
  "survives destroy --continue-on-error while protected, after a killed shrink": survivesDestroy(killedShrink, base),

  "keeps needed members when destroy targets the servers of a killed grow": async (datastore) => {
    const stack = await killedGrow(datastore);
    const flags = narrowings["--target on the servers and their dependents"]!(stack);
    await assertKeepsMembers(stack, () => stack.destroy({ flags }));
    await assertConverges(stack, large);
  },

  "is destroyed after a killed creation": destroys(killedCreation),
  "is destroyed after a destroy was killed before it deleted a server": destroys(killedDestroy(/^before delete Inst/)),
  "is destroyed after a destroy was killed once it deleted a volume": destroys(killedDestroy(/^after delete Volume/)),
  "is destroyed after a killed grow, if it is not protected": destroys((datastore) =>
    killed(datastore, unprotected(base), unprotected(large), dataMoved[datastore]),
  ),
};

/** Scenarios in which the datastore's planner takes part. By test title. */
export const revertScenarios: Record<string, Scenario> = {
  "reverts a killed grow after a refresh": async (datastore) => {
    const stack = await killedGrow(datastore);
    assertOutcome(await stack.refresh(), "succeeded");
    await assertConverges(stack, base);
  },

  "reverts a killed grow with up --refresh": async (datastore) => {
    await assertConverges(await killedGrow(datastore), base, { flags: ["--refresh"] });
  },

  "reverts a killed change of password and SSH key after a refresh": async (datastore) => {
    const stack = await killed(datastore, base, { ...base, password: "second password", key: "second" }, /^after dism/);
    assertOutcome(await stack.refresh(), "succeeded");
    await assertConverges(stack, base);
  },

  "keeps needed members when a killed grow is reverted with maintenance: true": async (datastore) => {
    const stack = await killedGrow(datastore);
    const { actions } = await assertKeepsMembers(stack, () => stack.up({ ...base, more: { maintenance: true } }));
    deepEqual(actions, []);
    await assertConverges(stack, base);
  },

  "previews the removal of the new members when a killed grow is reverted": async (datastore) => {
    const stack = await killedGrow(datastore);
    const result = await stack.preview(base);
    assertOutcome(result, "succeeded");
    for (const name of extraMembers(datastore)) match(result.output, new RegExp(`leave .*${name}`));
    assertNoViolations(stack);
  },
};
