import { memberDataFingerprint } from "./evidence";
import type { ClusterStartChoice } from "./origin";
import type { Statuses } from "../status";

/**
 * Extends the choice of a member for a start without a lost region. That region may have accepted other writes under
 * the same seqnos, so the cluster gets a new state UUID. No other member's data can then be continued.
 */
export function withNewHistory(start: ClusterStartChoice, statuses: Statuses): ClusterStartChoice {
  const others = statuses.filter(
    ([name, status]) => name !== start.on && status.is === "down" && status.data.is !== "none",
  );
  const over = Object.fromEntries(others.map(([name, status]) => [name, memberDataFingerprint(status)]));
  return { ...start, over: { ...start.over, ...over } };
}

export const describeNewHistory = (lost: string[]): string =>
  `gives up the writes that only ${lost.join(", ")} may have`;
