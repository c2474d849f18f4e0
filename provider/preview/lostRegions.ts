import type { PreviewPlan } from "./storedPlan";

/** The plans for a change that removes the members of a lost region, under each assumption about the cluster. */
export interface PlansForLostRegion {
  /** The remaining members still have their quorum. */
  withQuorum: PreviewPlan;
  /** They have lost it. Undefined if the datastore cannot predict that. */
  withoutQuorum?: PreviewPlan;
  /** The lost members can be reached after all, and leave in order. */
  reachable: PreviewPlan;
  /** Whether the remaining members are more than half of the cluster. */
  isMajority: boolean;
}

/**
 * Combines the plans into one preview. The stored statuses usually predate the outage, and a refresh may be impossible
 * without the region's API. So a refusal is only a warning, and the run decides after it has observed the members.
 */
export function combinePlansForLostRegion(plans: PlansForLostRegion): PreviewPlan {
  const { withQuorum, withoutQuorum, reachable, isMajority } = plans;
  const steps = [withQuorum, withoutQuorum, reachable].flatMap((plan) => plan?.steps ?? []);
  const likeliest = isMajority ? withQuorum : (withoutQuorum ?? withQuorum);
  if (likeliest.refused) return { steps, lines: [`warning: the run may be ${likeliest.refused.message}`] };
  const unlikely = withoutQuorum?.refused ? [] : (withoutQuorum?.lines ?? []);
  const conditional = unlikely
    .filter((line) => !likeliest.lines.includes(line))
    .map((line) => `${line} (only if the remaining members have no quorum)`);
  return { steps, lines: [...likeliest.lines, ...conditional] };
}
