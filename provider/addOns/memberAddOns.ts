import type { RunContext } from "../member/runContext";
import type { Member } from "../planning/spec";
import { metricsAddOn } from "./metrics/exporters";
import { modulesAddOn } from "./modules/apply";
import { memberAddOnNames, type MemberAddOnName } from "./status";
import type { AddOnSupport, MemberAddOn } from "./support";

/** Returns the features that a datastore can install on its members. */
export const memberAddOnsOf = ({
  regions,
  endpoint,
  repairs,
  metrics,
}: AddOnSupport<unknown>): Record<MemberAddOnName, MemberAddOn | undefined> => ({
  regions,
  modules: modulesAddOn,
  endpoint,
  repairs,
  metrics: metricsAddOn(metrics),
});

/** Returns the problems of a member's features, for the command `status`. Changes nothing. */
export async function findAddOnProblems(support: AddOnSupport<unknown>, cluster: RunContext, member: Member) {
  if (cluster.spec.state === "stopped") return [];
  const names = memberAddOnNames.filter((name) => cluster.spec.addOns?.[name].includes(member.name));
  const problems = await Promise.all(
    names.map((name) => memberAddOnsOf(support)[name]!.findProblem?.(cluster, member)),
  );
  return problems.filter((problem) => problem !== undefined);
}
