import type { Step } from "../planning/step";

/**
 * Cached results for each plan step, shared by all members that the step runs on. The step object can serve as the key,
 * because each member's handler receives the same object.
 */
const resultsByStep = new WeakMap<Step, Map<string, Promise<unknown>>>();
const lastOperationByStep = new WeakMap<Step, Promise<unknown>>();

/**
 * Computes a value once per plan step and key, and shares it among the members that the step runs on.
 *
 * Use it for a query that contacts every member. Repeating such a query for each member causes two problems:
 * - The number of requests grows with the square of the cluster size.
 * - A repeated query may see members that the same step has already stopped.
 */
export function memoizePerStep<Result>(step: Step, key: string, compute: () => Promise<Result>): Promise<Result> {
  const results = resultsByStep.get(step) ?? new Map<string, Promise<unknown>>();
  resultsByStep.set(step, results);
  if (!results.has(key)) results.set(key, compute());
  return results.get(key) as Promise<Result>;
}

/**
 * Runs `operation` after the operations that other members queued for the same plan step. If one operation fails, the
 * later ones do not run.
 */
export function runOneMemberAtATime(step: Step, name: string, operation: () => Promise<void>): Promise<void> {
  const previous = lastOperationByStep.get(step)?.catch(() => {
    throw new Error(
      `cannot continue with ${name}, because another member failed to rejoin the cluster. Run \`pulumi up\` again to resume`,
    );
  });
  const current = previous ? previous.then(operation) : operation();
  lastOperationByStep.set(step, current);
  return current;
}
