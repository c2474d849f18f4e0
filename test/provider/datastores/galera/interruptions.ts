import { plan } from "../../../../provider/datastores/galera/plan";
import { describeSteps as lines } from "../../../../provider/planning/step";
import type { DesiredClusterState } from "../../../../provider/planning/spec";
import { after, during, type Seen } from "./model";

/**
 * Yields every state that an interrupted plan can leave: between steps, with only some members done, or inside a step.
 */
export function* cuts(spec: DesiredClusterState, start: Seen): Generator<[string, Seen]> {
  let observed = start;
  for (const step of plan(spec, start)) {
    const [line] = lines([step]);
    yield [`before ${line}`, observed];
    for (let count = 1; count < step.on.length; count++) {
      yield [`first ${count} of ${line}`, after(observed, step, step.on.slice(0, count))];
      yield [`last ${count} of ${line}`, after(observed, step, step.on.slice(-count))];
    }
    for (const inside of during(observed, step)) yield [`inside ${line}: ${JSON.stringify(inside)}`, inside];
    observed = after(observed, step);
  }
  yield ["after the last step", observed];
}
