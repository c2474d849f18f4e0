import type { Step } from "../planning/step";

/**
 * Results that the members of a parallel step share, by key. The reconcile loop passes the same step object to each
 * member's handler, so that object identifies the step.
 */
const resultsByStep = new WeakMap<Step, Map<string, Promise<unknown>>>();
const lastOperationByStep = new WeakMap<Step, Promise<unknown>>();

/**
 * Computes a value once per step and key, and shares it among the step's members. If each member queried all the
 * others, the number of queries would be quadratic, and one member might already be down when the next one asked.
 */
export function memoizePerStep<Result>(step: Step, key: string, compute: () => Promise<Result>): Promise<Result> {
  const results = resultsByStep.get(step) ?? new Map<string, Promise<unknown>>();
  resultsByStep.set(step, results);
  if (!results.has(key)) results.set(key, compute());
  return results.get(key) as Promise<Result>;
}

/** Runs the members' operations within a step one at a time. After one fails, the remaining ones do not run. */
export function runOneAtATime(step: Step, name: string, operation: () => Promise<void>): Promise<void> {
  const previous = lastOperationByStep.get(step)?.catch(() => {
    throw new Error(
      `cannot continue with ${name}, because a member before it failed to come back. Run \`pulumi up\` again to resume`,
    );
  });
  const current = previous ? previous.then(operation) : operation();
  lastOperationByStep.set(step, current);
  return current;
}
