import { deepEqual, ok } from "node:assert/strict";
import { planClusterChanges } from "../../../../provider/datastores/vertica/plan";
import type { Step } from "../../../../provider/planning/step";
import { noServerChanges, type DesiredClusterState } from "../../../../provider/planning/spec";
import { after, safetyOf, type Seen } from "./model";

/** Returns the steps of a whole run, which observes again after each plan, at most three times. */
export function run(spec: DesiredClusterState, observed: Seen): Step[] {
  const steps: Step[] = [];
  let now = observed;
  for (let round = 0; round < 3; round++) {
    const next = planClusterChanges(round === 0 ? spec : { ...spec, pending: noServerChanges }, now).filter(
      ({ on }) => on.length > 0,
    );
    now = next.reduce((before, step) => after(before, step, spec.members), now);
    steps.push(...next);
  }
  return steps;
}

/** Asserts that these members, and no others, form a healthy database. */
export function isWell(members: string[], observed: Seen): void {
  for (const [name, status] of Object.entries(observed)) {
    ok((status.is === "up") === members.includes(name), `${name} is ${status.is}`);
    if (status.is !== "up") continue;
    const { nodes, hosts = [], ephemeral, hasHadData, secured, tuned, current, kSafety } = status;
    deepEqual(nodes, Object.fromEntries(members.map((each) => [each, "UP"])));
    deepEqual([[...hosts].sort(), ephemeral], [[...members].sort(), []]);
    ok(hasHadData && secured && tuned && current && kSafety?.is === safetyOf(members.length), JSON.stringify(status));
  }
}
