import { describeSteps, type Step } from "../../provider/planning/step";
import type { DesiredClusterState } from "../../provider/planning/spec";

/** The maximum number of plans in one run. */
const most = 3;

interface Loop<Seen> {
  plan(spec: DesiredClusterState, observed: Seen): Step[];
  after(observed: Seen, step: Step, wanted: string[]): Seen;
}

/** Returns all steps of one run, which plans again until nothing is left to do. */
export const runBy =
  <Seen>({ plan, after }: Loop<Seen>) =>
  (spec: DesiredClusterState, observed: Seen): Step[] => {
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
