import fc from "fast-check";
import { planClusterChanges } from "../../../../provider/datastores/redis/plan";
import type { Status } from "../../../../provider/datastores/redis/status";
import { proofs } from "../../../support/invariants";
import { changes, isWell } from "./changes";
import { after, during, isCovered } from "./model";

/** A member that joins a running cluster may be a former member that has lost its data. */
const withReturning = fc.tuple(changes, fc.boolean()).map(([change, returns]) => {
  const emptied = (status: Status): Status => (status.is === "down" ? { ...status, hasHadData: true } : status);
  if (!change.was || !returns) return change;
  return {
    ...change,
    seen: Object.fromEntries(Object.entries(change.seen).map(([name, status]) => [name, emptied(status)])),
  };
});

proofs<Status>("redis", {
  plan: planClusterChanges,
  changes: withReturning,
  after,
  during,
  isWell,
  mayServe: isCovered,
  begins: ["bootstrap"],
  // Members of different shards may join in parallel.
  alone: ["bootstrap", "promote", "move", "leave", "restart"],
  isSpare: (status) => status.is === "down" && !status.data,
});
