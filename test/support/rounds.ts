import { describeSteps, type Step } from "../../provider/planning/step";
import type { Desired } from "../../provider/planning/spec";

/** How often a run plans at most. */
const most = 3;

interface Loop<Seen> {
  plan(spec: Desired, observed: Seen): Step[];
  after(observed: Seen, step: Step, wanted: string[]): Seen;
}

/** All that one run does, whose plans may end where more can be seen than before. */
export const runBy =
  <Seen>({ plan, after }: Loop<Seen>) =>
  (spec: Desired, observed: Seen): Step[] => {
    const steps: Step[] = [];
    let now = observed;
    for (let round = 0; round <= most; round++) {
      const next = plan(spec, now);
      if (next.length === 0) return steps;
      if (round === most)
        throw new Error(`after ${most} plans there is still to do: ${describeSteps(next).join("; ")}`);
      steps.push(...next);
      now = next.filter(({ on }) => on.length > 0).reduce((each, step) => after(each, step, spec.members), now);
    }
    return steps;
  };
