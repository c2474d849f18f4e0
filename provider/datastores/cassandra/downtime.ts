import { takesMemberOutOfService } from "../../planning/rollout";
import type { Step } from "../../planning/step";
import { runningMembers, type Statuses } from "./status";

/** The `gc_grace_seconds` below which planned maintenance could keep a member down for too long. */
const shortGraceSeconds = 86_400;

export const gcGraceQuery = "SELECT keyspace_name, table_name, gc_grace_seconds FROM system_schema.tables;";

/** Returns the user tables with a short `gc_grace_seconds` from cqlsh's output for `gcGraceQuery`. */
export function parseShortGcGrace(output: string): Record<string, number> {
  const isSystem = /^system(_(auth|distributed|schema|traces))?$/;
  const tables = [...output.matchAll(/^ *(\w+) \| +(\w+) \| +(\d+) *$/gm)]
    .filter(([, keyspace = "", , seconds]) => !isSystem.test(keyspace) && Number(seconds) < shortGraceSeconds)
    .map(([, keyspace, table, seconds]) => [`${keyspace}.${table}`, Number(seconds)] as const);
  return Object.fromEntries(tables.sort());
}

/**
 * Adds a warning to the first step that stops a member, if a table limits how long the member may stay down. Cassandra
 * does not start after a longer time, because the other members may have forgotten that rows were deleted.
 */
export function withDowntimeWarning<Action extends string>(
  steps: Step<Action>[],
  statuses: Statuses,
  exemptions: string[] = [],
): Step<Action>[] {
  const tables = runningMembers(statuses)
    .flatMap(([, { shortGcGrace = {} }]) => Object.entries(shortGcGrace))
    .filter(([table]) => !exemptions.some((name) => table === name || table.startsWith(`${name}.`)))
    .sort(([, a], [, b]) => a - b);
  const first = steps.find((step) => takesMemberOutOfService(step) || step.do === "hold");
  if (!first || tables.length === 0) return steps;
  const [table, seconds] = tables[0]!;
  const warning = `warning: a member that is down for more than ${seconds} s does not start, because of gc_grace_seconds of ${table}; see gcGraceExemptions`;
  return steps.map((step) =>
    step === first ? { ...step, note: [step.note, warning].filter(Boolean).join("; ") } : step,
  );
}
