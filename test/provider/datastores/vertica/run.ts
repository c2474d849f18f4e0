import { deepEqual, ok } from "node:assert/strict";
import { plan } from "../../../../provider/datastores/vertica/plan";
import type { Step } from "../../../../provider/planning/step";
import { noServerChanges, type Desired } from "../../../../provider/planning/spec";
import { after, safetyOf, type Seen } from "./model";

/** The steps of a whole run: it looks again after each plan, three times at most. */
export function run(spec: Desired, observed: Seen): Step[] {
  const steps: Step[] = [];
  let now = observed;
  for (let round = 0; round < 3; round++) {
    const next = plan(round === 0 ? spec : { ...spec, pending: noServerChanges }, now).filter(
      ({ on }) => on.length > 0,
    );
    now = next.reduce((before, step) => after(before, step, spec.members), now);
    steps.push(...next);
  }
  return steps;
}

/** Fails unless these are a database that lacks nothing, and no other member is in it. */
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
