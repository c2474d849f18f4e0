import { deepEqual, equal, match, ok } from "node:assert/strict";
import { isDeepStrictEqual } from "node:util";
import { isOlderVersion } from "../../provider/planning/versions";
import { changesOf, startOf, type Change } from "./changes";
import { Command } from "./command";
import {
  assertCloudIsEmpty,
  assertMatches,
  assertNoViolations,
  assertOutcome,
  assertPreviewIsEmpty,
} from "./convergence";
import { stateOf } from "./members";
import { declarationOf, membersOf, type Program } from "./programs";
import { Stack, type Result } from "./stack";
import { resourcesIn } from "./state";
import type { DatastoreName, Event, Options } from "./world";

const followUps = ["same", "previous", "third"] as const;

/** Selects cases by their names, such as `KILLS='after move.*previous'`. */
const selected = new RegExp(process.env.KILLS ?? "");

/** A stack after a kill, and why its case has failed, if it has. */
interface Case {
  name: string;
  stack: Stack;
  failure?: string;
}

/** Defines a test for each kind of change: it is killed at each step, and followed by each of three programs. */
export function describeMatrix(datastore: DatastoreName): void {
  const count = {
    "kill points": 0,
    cases: 0,
    "refused downgrades": 0,
    "unrecorded deletions": 0,
    failures: 0,
    "runs of the engine": 0,
  };
  after(() => {
    const figures = Object.entries(count).map(([what, number]) => `${number} ${what}`);
    console.log(`      ${datastore}: ${figures.join(", ")}`);
  });
  for (const change of changesOf(datastore))
    it(`converges after a kill at each step of: ${change.name}`, async () => {
      const started = Command.started;
      const points = await killPointsOf(datastore, change);
      ok(points.size >= 2, `the change has only ${points.size} kill points`);
      count["kill points"] += points.size;
      const failed: Case[] = [];
      for (const followUp of followUps) {
        const cases = [...points]
          .map(([point, stack]): Case => ({
            name: `${change.name}, killed ${point}, then the ${followUp} program`,
            stack: stack.copy(),
          }))
          .filter(({ name }) => selected.test(name));
        count.cases += cases.length;
        const { downgrades, unrecorded } = await follow(cases, change, change[followUp]);
        count["refused downgrades"] += downgrades.length;
        count["unrecorded deletions"] += unrecorded.length;
        failed.push(...cases.filter(({ failure }) => failure !== undefined));
      }
      count.failures += failed.length;
      count["runs of the engine"] += Command.started - started;
      for (const { name, failure } of failed) console.log(`FAILED ${datastore}: ${name}\n${failure}`);
      equal(failed.length, 0, failed.map(({ name }) => name).join("\n"));
    });
}

/**
 * Runs a change to its end, and copies the stack whenever the run is held at an event. The engine saves its state
 * before it calls a provider, so each copy is what `kill -9` would leave there; `kills.test.ts` checks that.
 */
async function killPointsOf(datastore: DatastoreName, change: Change): Promise<Map<string, Stack>> {
  const stack = await startOf(datastore, change);
  const points = new Map<string, Stack>();
  const known = new Set<string>();
  const add = (label: string, identity: string, world = stack.world) => {
    if (!known.has(identity)) points.set(`at #${points.size + 1} ${label}`, stack.copy(world));
    known.add(identity);
  };
  const atStep = ({ source, when, action, partial }: Event) => {
    if (source === "cloud") return;
    add(`${when} ${action}`, JSON.stringify(stack.world));
    // The planners' property tests try every partial state. Here, each kind of step gets one.
    const worlds = (partial?.() ?? []).filter((world) => !isDeepStrictEqual(world, stack.world));
    if (worlds.length > 0) add(`during ${action}`, action.split(" ")[0]!, worlds[points.size % worlds.length]);
  };
  // One kill for each type of resource.
  const atCloud = ({ when, action }: Event) => {
    const label = `${when} ${action}`;
    if (change.cloudEvents!.test(label)) add(label, label.replace(/ \S+$/, ""));
  };
  const options = change.cloudEvents ? { listener: atCloud, flags: ["--parallel=1"] } : { listener: atStep };
  assertMatches(stack, change.same, await stack.up(change.same, options));
  return points;
}

/** Runs a program in each case, and records the failures. Returns the cases that cannot converge in one run. */
async function follow(cases: Case[], change: Change, program: Program | undefined) {
  if (!program) {
    await upAll(cases, undefined, (stack, result) => {
      assertOutcome(result, "succeeded");
      assertCloudIsEmpty(stack);
    });
    return { downgrades: [], unrecorded: [] };
  }
  const downgrades = cases.filter(({ stack }) => isDowngrade(stack, program));
  const unrecorded = cases.filter(({ stack }) => needsUnrecordedDeletion(stack, program));
  const impossible = [...downgrades, ...unrecorded];
  await converge(
    cases.filter((each) => !impossible.includes(each)),
    program,
  );

  await upAll(downgrades, program, (_, result) => {
    assertOutcome(result, "failed");
    match(result.output, /set `version`/);
    deepEqual(result.actions, []);
  });
  await upAll(unrecorded, program, (stack, result) => {
    assertOutcome(result, "failed");
    match(result.output, /already attached|could not be found/);
    assertNoViolations(stack);
  });
  // The remedy for both is to finish the killed change.
  await converge(impossible, change.same);
  await converge(unrecorded, program);
  return { downgrades, unrecorded };
}

const converge = (cases: Case[], program: Program): Promise<void> =>
  upAll(cases, program, async (stack, result) => {
    assertMatches(stack, program, result);
    await assertPreviewIsEmpty(stack, program);
  });

/** Runs a program in the cases that have not failed yet, and checks each result. */
async function upAll(
  cases: Case[],
  program: Program | undefined,
  check: (stack: Stack, result: Result) => void | Promise<void>,
): Promise<void> {
  const pending = cases.filter(({ failure }) => failure === undefined);
  const results = await Stack.upAll(
    pending.map(({ stack }) => stack),
    program,
  );
  for (const each of pending)
    try {
      await check(each.stack, results.get(each.stack)!);
    } catch (error) {
      each.failure = (error as Error).message;
    }
}

/** Whether a later version than the program's has opened the data of any member. */
function isDowngrade({ world }: Stack, program: Program): boolean {
  const { version } = declarationOf(world.datastore, program).args as Options;
  return Object.keys(world.model).some((name) => isOlderVersion(version, stateOf(world, name).writtenBy ?? version));
}

/**
 * Whether the program needs a member whose deletion was killed while the state and the cloud disagreed: the state still
 * has a deleted resource, or has dropped the attachment of a server that still exists. OpenStack then refuses the run.
 */
function needsUnrecordedDeletion({ world, checkpoint }: Stack, program: Program): boolean {
  const ofMembers = ({ name }: { name: string }) => membersOf(world.datastore, program).includes(name);
  const stored = resourcesIn(checkpoint)
    .filter(({ type }) => type.startsWith("openstack:"))
    .map(({ urn, id }) => ({ name: urn.split("::").at(-1)!, id }));
  const existing = Object.entries(world.resources).map(([id, { name }]) => ({ name, id }));
  const idsOf = (resources: typeof stored) =>
    resources
      .filter(ofMembers)
      .map(({ id }) => id)
      .sort();
  return !isDeepStrictEqual(idsOf(stored), idsOf(existing));
}
