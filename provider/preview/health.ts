import type { Outputs } from "../document/inputs";
import { storedStatusesOf } from "../member/model";
import { takesMemberOutOfService } from "../planning/rollout";
import { planFromStoredState } from "./storedPlan";

/** Returns a cluster's `status` output after `pulumi refresh`. Only `pulumi up` can clear the status `failed`. */
export function statusAfterRefresh(state: Outputs): Outputs["status"] {
  if (state.status === "failed") return "failed";
  if (state.members.every(({ name }) => state.unreached.includes(name))) return "unreachable";
  return state.unreached.length > 0 || needsAttention(state) ? "degraded" : "ready";
}

function needsAttention(state: Outputs): boolean {
  const expected = state.state === "stopped" ? "down" : "up";
  if (Object.values(storedStatusesOf(state)).some(({ is }) => is !== expected)) return true;
  const { steps, refused } = planFromStoredState(state, state);
  // After a canary, the other members wait for their change by design.
  const isRollout =
    state.rollout?.canary === true && steps.some((step) => step.do === "configure" || takesMemberOutOfService(step));
  return refused !== undefined || (steps.length > 0 && !isRollout);
}
