import type { AddOnArgumentName } from "../document/addOns";
import { sh } from "../guest/shell";
import type { RunContext } from "../member/runContext";
import { memberNamesOf, type Member } from "../planning/spec";
import { observeAccounts } from "./accounts/observe";
import { addOnFolderOf } from "./installation";
import { memberAddOnsOf } from "./memberAddOns";
import { memberAddOnNames, type AddOnWork, type MemberAddOnName } from "./status";
import type { AddOnSupport } from "./support";
import { needsSystemUpgrade } from "./system";

/** Returns the work that the optional features need on a member. It checks only those that the cluster has ever had. */
export async function observeAddOns(
  support: AddOnSupport<unknown>,
  cluster: RunContext,
  member: Member,
  isServing: boolean,
): Promise<AddOnWork> {
  if (!cluster.addOns || !memberNamesOf(cluster.spec).includes(member.name)) return {};
  const hasUsed = (...names: AddOnArgumentName[]) => names.some((name) => cluster.addOns!.usedAddOns?.includes(name));
  const observeInstalled = async (name: MemberAddOnName): Promise<AddOnWork[MemberAddOnName]> => {
    if (cluster.spec.addOns?.[name].includes(member.name))
      return (await memberAddOnsOf(support)[name]!.isCurrent(cluster, member)) ? undefined : "outdated";
    const guest = await cluster.guest(member.name);
    return hasUsed(name) && (await guest.probe(sh`[ ! -e ${addOnFolderOf(name)} ] || echo yes`))
      ? "unwanted"
      : undefined;
  };
  const [accounts, isOutdated, installed] = await Promise.all([
    hasUsed("databases", "users", "dropDatabases")
      ? observeAccounts(support.accounts, cluster, member, isServing)
      : undefined,
    needsSystemUpgrade(cluster, member),
    Promise.all(memberAddOnNames.map(async (name) => [name, await observeInstalled(name)])),
  ]);
  return { ...(Object.fromEntries(installed) as AddOnWork), system: isOutdated ? "outdated" : undefined, accounts };
}
