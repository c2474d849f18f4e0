/**
 * One step of a plan: an action, and the members on which it runs in parallel. If `on` is empty, the members are known
 * only after the preceding steps have run.
 */
export interface Step<Action extends string = string> {
  do: Action;
  on: string[];
  /** The target member, in a step that moves something from one member to another. */
  to?: string;
  /** A parameter for the action's handler. Each datastore defines its own values. */
  argument?: string;
  /** An explanation that is printed beside the step. */
  note?: string;
}

/** Returns one step that runs on all of these members in parallel, or no step if the list is empty. */
export const parallelSteps = <Action extends string>(action: Action, on: string[]): Step<Action>[] =>
  on.length === 0 ? [] : [{ do: action, on }];

/** Returns one step per member, for actions that must not overlap, such as joins and leaves. */
export const sequentialSteps = <Action extends string>(action: Action, on: string[]): Step<Action>[] =>
  on.flatMap((name) => parallelSteps(action, [name]));

/**
 * Returns a step with no members for each action that is set to true. Use it for steps whose members cannot be known
 * yet. The run finds them when it plans again, after the preceding steps.
 */
export const buildPlaceholderSteps = <Action extends string>(actions: Record<Action, boolean>): Step<Action>[] =>
  (Object.keys(actions) as Action[]).filter((action) => actions[action]).map((action) => ({ do: action, on: [] }));

/**
 * Returns steps that restart unresponsive members. They run one at a time, because restarting one member may unblock
 * the others. If a member responds again before its turn, its step only updates its settings and skips the restart.
 */
export const stepsToRestartUnresponsive = (on: string[]): Step<"restart">[] =>
  sequentialSteps("restart", on).map((step) => ({ ...step, argument: "silent", note: "if still unresponsive" }));

/**
 * Returns the steps that resize or rebuild servers whose databases are down. Such servers have no clients, so all
 * servers with the same target flavor or image change in parallel.
 */
export const stepsToChangeIdleServers = <Action extends "resize" | "rebuild">(
  action: Action,
  on: string[],
  targets: Record<string, string>,
): Step<Action>[] =>
  [...new Set(on.map((name) => targets[name]!))].map((note) => ({
    do: action,
    on: on.filter((name) => targets[name] === note),
    argument: "idle",
    note,
  }));

/**
 * Returns how many of `count` voting members may be out of service at once, and the reason for that limit. A majority
 * must remain even if one more member fails. The limit is at least 1, or no member could ever be restarted. `noun` is
 * what the reason calls the members, such as "primaries".
 */
export function maxUnavailableForQuorum(count: number, noun = "members"): { most: number; because: string } {
  const most = Math.max(1, Math.ceil(count / 2) - 2);
  const next = most + 1;
  return {
    most,
    because: `a majority of the ${count} ${noun} must remain even if one more fails. A limit of ${next} needs at least ${2 * next + 3} ${noun}`,
  };
}

/**
 * Builds the steps of a rolling update that changes up to `batchSize` members at a time.
 *
 * A round is the list of steps that take one member out of service and bring it back. A queue is a list of rounds that
 * must not overlap, such as those of one shard.
 *
 * @param queues The queues. Each runs its rounds in order.
 * @param batchSize The number of queues that run side by side. If their current rounds have the same steps, each step
 * runs on all of those members in parallel, and finishes before the next step begins.
 * @param sequentialActions Actions that always run on one member at a time.
 */
export function batchRollingUpdateSteps<Action extends string>(
  queues: Step<Action>[][][],
  batchSize: number,
  sequentialActions: Action[],
): Step<Action>[] {
  const [batch, remaining] = [queues.slice(0, batchSize), queues.slice(batchSize)];
  const signatureOf = (round: Step<Action>[]) => JSON.stringify(round.map(({ on: _, to: __, ...rest }) => rest));
  const rounds = Array.from({ length: Math.max(0, ...batch.map(({ length }) => length)) }, (_, index) =>
    batch.flatMap((queue) => queue.slice(index, index + 1)),
  );
  const steps = rounds.flatMap((round) =>
    [...new Set(round.map(signatureOf))].flatMap((signature) => {
      const [first, ...others] = round.filter((each) => signatureOf(each) === signature) as [
        Step<Action>[],
        ...Step<Action>[][],
      ];
      return first.flatMap((step, index) => {
        const matchingSteps = [step, ...others.map((each) => each[index]!)];
        return sequentialActions.includes(step.do)
          ? matchingSteps
          : [{ ...step, on: matchingSteps.flatMap(({ on }) => on) }];
      });
    }),
  );
  return remaining.length === 0
    ? steps
    : [...steps, ...batchRollingUpdateSteps(remaining, batchSize, sequentialActions)];
}

/**
 * Returns the note that a preview prints beside a step that changes settings, volume size or passwords. A preview
 * stores that text in the members' statuses, under the key `field`. The first text found is used.
 */
export const stepNoteForPendingChange = (
  field: "settings" | "volume" | "passwords",
  statuses: [name: string, status: object][],
): Pick<Step, "note"> => {
  const note = statuses.map(([, status]) => (status as Partial<Record<typeof field, string>>)[field]).find(Boolean);
  return note === undefined ? {} : { note };
};

/** Formats steps as the lines shown in previews, logs and golden files. */
export const describeSteps = (plan: Step[]): string[] =>
  plan.map(({ do: action, on, to, note }) => {
    const target = to === undefined ? undefined : `to ${to}`;
    const remark = note === undefined ? undefined : `(${note})`;
    return [action, ...on, target, remark].filter((part) => part !== undefined).join(" ");
  });
