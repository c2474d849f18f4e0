import type { Step } from "../planning/step";

/**
 * Results that the members of a parallel step share, by key. The reconcile loop passes the same step object to each
 * member's handler, so that object identifies the step.
 */
const answers = new WeakMap<Step, Map<string, Promise<unknown>>>();
const turns = new WeakMap<Step, Promise<unknown>>();

/**
 * Computes a value once per step and key, and shares it among the step's members. If each member queried all the
 * others, the number of queries would be quadratic, and one member might already be down when the next one asked.
 */
export function once<Answer>(step: Step, question: string, ask: () => Promise<Answer>): Promise<Answer> {
  const ofStep = answers.get(step) ?? new Map<string, Promise<unknown>>();
  answers.set(step, ofStep);
  if (!ofStep.has(question)) ofStep.set(question, ask());
  return ofStep.get(question) as Promise<Answer>;
}

/** Runs the members' operations within a step one at a time. After one fails, the remaining ones do not run. */
export function inTurn(step: Step, name: string, act: () => Promise<void>): Promise<void> {
  const before = turns.get(step)?.catch(() => {
    throw new Error(
      `cannot continue with ${name}, because a member before it failed to come back. Run \`pulumi up\` again to resume`,
    );
  });
  const turn = before ? before.then(act) : act();
  turns.set(step, turn);
  return turn;
}
