import type { AddOnArgumentName } from "../document/addOns";
import type { RunContext } from "../member/runContext";
import { memberNamesOf, type Member } from "../planning/spec";
import { observeAccounts } from "./accounts/observe";
import type { AddOnWork } from "./status";
import type { AddOnSupport } from "./support";

/** Returns the work that the optional features need on a member. It checks only those that the cluster has ever had. */
export async function observeAddOns(
  support: AddOnSupport<unknown>,
  cluster: RunContext,
  member: Member,
  isServing: boolean,
): Promise<AddOnWork> {
  if (!memberNamesOf(cluster.spec).includes(member.name)) return {};
  const hasUsed = (...names: AddOnArgumentName[]) => names.some((name) => cluster.addOns?.usedAddOns?.includes(name));
  const hasAccounts = hasUsed("databases", "users", "dropDatabases");
  return { accounts: hasAccounts ? await observeAccounts(support.accounts, cluster, member, isServing) : undefined };
}
