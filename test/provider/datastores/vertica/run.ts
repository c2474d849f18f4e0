import { deepEqual, ok } from "node:assert/strict";
import { plan } from "../../../../provider/datastores/vertica/plan";
import type { Step } from "../../../../provider/planning/step";
import { nothingDue, type Wanted } from "../../../../provider/planning/topology";
import { after, safetyOf, type Seen } from "./model";

/** The steps of a whole run: it looks again after each plan, three times at most. */
export function run(want: Wanted, seen: Seen): Step[] {
  const steps: Step[] = [];
  let now = seen;
  for (let round = 0; round < 3; round++) {
    const next = plan(round === 0 ? want : { ...want, due: nothingDue }, now).filter(({ on }) => on.length > 0);
    now = next.reduce((before, step) => after(before, step, want.members), now);
    steps.push(...next);
  }
  return steps;
}

/** Fails unless these are a database that lacks nothing, and no other member is in it. */
export function isWell(members: string[], seen: Seen): void {
  for (const [name, sight] of Object.entries(seen)) {
    ok((sight.is === "up") === members.includes(name), `${name} is ${sight.is}`);
    if (sight.is !== "up") continue;
    const { nodes, hosts = [], ephemeral, hasHadData, secured, tuned, current, kSafety } = sight;
    deepEqual(nodes, Object.fromEntries(members.map((each) => [each, "UP"])));
    deepEqual([[...hosts].sort(), ephemeral], [[...members].sort(), []]);
    ok(hasHadData && secured && tuned && current && kSafety?.is === safetyOf(members.length), JSON.stringify(sight));
  }
}
