/**
 * What to do, and the members it is done on, all at the same time. Where `on` is empty, only the steps before this one
 * show which members it is for.
 */
export interface Step<Action extends string = string> {
  do: Action;
  on: string[];
  /**
   * The member that something goes to, in a step that moves it from another. `what` says what the step is about, as the
   * datastore writes it, and `words` says it to people.
   */
  to?: string;
  argument?: string;
  note?: string;
}

/** One step on all of these members; none where there are no members, so that planners need no `if`. */
export const together = <Action extends string>(what: Action, on: string[]): Step<Action>[] =>
  on.length === 0 ? [] : [{ do: what, on }];

/** The same step on each of `on` in turn: for joins and leaves, which must not overlap. */
export const oneByOne = <Action extends string>(what: Action, on: string[]): Step<Action>[] =>
  on.flatMap((name) => together(what, [name]));

/** Announces those of these acts that are due once more is seen: only then it is known on whom. */
export const announced = <Action extends string>(acts: Record<Action, boolean>): Step<Action>[] =>
  (Object.keys(acts) as Action[]).filter((act) => acts[act]).map((act) => ({ do: act, on: [] }));

/**
 * Restarts members that do not answer, one at a time. One of them may answer by itself once another does: then it is
 * given its settings, and is not restarted.
 */
export const restartsOfSilent = (on: string[]): Step<"restart">[] =>
  oneByOne("restart", on).map((step) => ({ ...step, argument: "silent", note: "if it still answers nobody" }));

/**
 * Gives another flavor or image to servers whose databases do not run. They serve no clients, so this is done side by
 * side.
 */
export const offlineServerSteps = <Action extends "resize" | "rebuild">(
  act: Action,
  on: string[],
  given: Record<string, string>,
): Step<Action>[] =>
  [...new Set(on.map((name) => given[name]!))].map((note) => ({
    do: act,
    on: on.filter((name) => given[name] === note),
    argument: "idle",
    note,
  }));

/**
 * How many of `count` members, which decide by majority, may be away at a time, and why no more. If one more fails, the
 * others are still a majority. It is at least one, for any restart takes one away. `words` say what these members are.
 */
export function mostAway(count: number, note = "members"): { most: number; because: string } {
  const most = Math.max(1, Math.ceil(count / 2) - 2);
  const next = most + 1;
  return {
    most,
    because: `of ${count} ${note} those that are away and one more that fails must leave a majority; ${next} may be away of ${2 * next + 3}`,
  };
}

/**
 * Rounds of steps, in each of which one member goes and comes back: those of one queue in turn, and those of as many
 * queues as `most` side by side, where they are alike. Each step is then done for all of them before the next; one of
 * `inTurn` on one after another.
 */
export function inBatches<Action extends string>(
  queues: Step<Action>[][][],
  most: number,
  inTurn: Action[],
): Step<Action>[] {
  const [now, later] = [queues.slice(0, most), queues.slice(most)];
  const likeness = (round: Step<Action>[]) => JSON.stringify(round.map(({ on: _, to: __, ...how }) => how));
  const rounds = Array.from({ length: Math.max(0, ...now.map(({ length }) => length)) }, (_, index) =>
    now.flatMap((queue) => queue.slice(index, index + 1)),
  );
  const steps = rounds.flatMap((round) =>
    [...new Set(round.map(likeness))].flatMap((like) => {
      const [first, ...others] = round.filter((each) => likeness(each) === like) as [
        Step<Action>[],
        ...Step<Action>[][],
      ];
      return first.flatMap((step, index) => {
        const all = [step, ...others.map((each) => each[index]!)];
        return inTurn.includes(step.do) ? all : [{ ...step, on: all.flatMap(({ on }) => on) }];
      });
    }),
  );
  return later.length === 0 ? steps : [...steps, ...inBatches(later, most, inTurn)];
}

/** For a preview: says what is to change on all members, in the words that the first of their sights has for it. */
export const noteFor = (
  argument: "settings" | "volume" | "passwords",
  statuses: [name: string, sight: object][],
): Pick<Step, "note"> => {
  const note = statuses
    .map(([, status]) => (status as Partial<Record<typeof argument, string>>)[argument])
    .find(Boolean);
  return note === undefined ? {} : { note };
};

/** The plan as people read it in a preview, a log and a golden file. */
export const describe = (plan: Step[]): string[] =>
  plan.map(({ do: act, on, to, note }) => {
    const target = to === undefined ? undefined : `to ${to}`;
    const remark = note === undefined ? undefined : `(${note})`;
    return [act, ...on, target, remark].filter((part) => part !== undefined).join(" ");
  });
