import { assertMatches, assertOutcome } from "./convergence";
import { base, type Program } from "./programs";
import { Stack } from "./stack";
import type { DatastoreName } from "./world";

export const large: Program = { ...base, size: "large" };

const stacks = new Map<string, Stack>();

/** Returns a copy of the stack that `build` returned when it was first asked for under this key. */
async function shared(key: unknown[], build: () => Promise<Stack>): Promise<Stack> {
  const text = JSON.stringify(key);
  if (!stacks.has(text)) stacks.set(text, await build());
  return stacks.get(text)!.copy();
}

/** A stack whose last run has deployed the program. */
export const deployed = (datastore: DatastoreName, program: Program): Promise<Stack> =>
  shared([datastore, program], async () => {
    const isStopped = program.state === "stopped";
    const stack = isStopped ? await deployed(datastore, { ...program, state: "running" }) : Stack.empty(datastore);
    assertMatches(stack, program, await stack.up(program));
    return stack;
  });

/** A stack whose change from one program to another was killed at an event. */
export const killed = (datastore: DatastoreName, from: Program, to: Program, killAt: RegExp): Promise<Stack> =>
  shared([datastore, from, to, killAt.source], async () => {
    const stack = await deployed(datastore, from);
    assertOutcome(await stack.up(to, { killAt }), "killed");
    return stack;
  });

/** The event of a grow after which a new member holds data. */
export const dataMoved: Record<DatastoreName, RegExp> = {
  galera: /^after join/,
  redis: /^after move/,
  cassandra: /^after join/,
  mongodb: /^after add/,
  vertica: /^after rebalance/,
};

/** A stack whose grow from `base` to `large` was killed once a new member held data. */
export const killedGrow = (datastore: DatastoreName): Promise<Stack> =>
  killed(datastore, base, large, dataMoved[datastore]);
