import { deepEqual, equal, match, ok } from "node:assert/strict";
import { isDeepStrictEqual } from "node:util";
import { isOlder } from "../../provider/planning/versions";
import { changesOf, startOf, type Change } from "./changes";
import { assertCloudIsEmpty, assertConverges, assertOutcome } from "./convergence";
import { stateOf } from "./members";
import { declarationOf, type Program } from "./programs";
import type { Stack } from "./stack";
import type { DatastoreName, Event, Options } from "./world";

const followUps = ["same", "previous", "third"] as const;

/** Selects cases by their names, such as `KILLS='after move.*previous'`. */
const selected = new RegExp(process.env.KILLS ?? "");

/** Defines a test for each kind of change: it is killed at each step, and followed by each of three programs. */
export function describeMatrix(datastore: DatastoreName): void {
  const count = { kills: 0, cases: 0, refusals: 0, failures: 0 };
  after(() =>
    console.log(
      `    ${datastore}: ${count.kills} kill points, ${count.cases} cases, ${count.refusals} expected refusals, ${count.failures} failures`,
    ),
  );
  for (const change of changesOf(datastore))
    it(`converges after a kill at each step of: ${change.name}`, async () => {
      const points = await killPointsOf(datastore, change);
      ok(points.size >= 2, `the change has only ${points.size} kill points`);
      count.kills += points.size;
      const failures: string[] = [];
      for (const [point, stack] of points)
        for (const followUp of followUps) {
          const name = `${change.name}, killed ${point}, then the ${followUp} program`;
          if (!selected.test(name)) continue;
          count.cases++;
          await follow(stack.copy(), change, change[followUp]).then(
            (outcome) => (count.refusals += outcome === "refused" ? 1 : 0),
            (error: Error) => failures.push(`CASE ${datastore}: ${name}\n${error.message}`),
          );
        }
      count.failures += failures.length;
      for (const failure of failures) console.log(failure);
      equal(failures.length, 0, failures.map((failure) => failure.split("\n")[0]).join("\n"));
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
  await assertConverges(stack, change.same, options);
  return points;
}

async function follow(stack: Stack, change: Change, program: Program | undefined): Promise<"converged" | "refused"> {
  if (!program) {
    assertOutcome(await stack.up(undefined), "succeeded");
    assertCloudIsEmpty(stack);
  } else if (isDowngrade(stack, program)) {
    await assertRefuses(stack, program, /set `version`/);
    await assertConverges(stack, change.same);
    return "refused";
  } else await assertConverges(stack, program);
  return "converged";
}

/** Whether a later version than the program's has opened the data of any member. */
function isDowngrade({ world }: Stack, program: Program): boolean {
  const { version } = declarationOf(world.datastore, program).args as Options;
  return Object.keys(world.model).some((name) => isOlder(version, stateOf(world, name).writtenBy ?? version));
}

/** Asserts that a run fails with a remedy, and changes nothing. */
async function assertRefuses(stack: Stack, program: Program, remedy: RegExp): Promise<void> {
  const result = await stack.up(program);
  assertOutcome(result, "failed");
  match(result.output, remedy);
  deepEqual(result.actions, []);
}
