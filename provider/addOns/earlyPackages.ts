import { agentPackagesOf } from "../backup/program";
import type { BackupSupport } from "../backup/support";
import { startInstallingPackages } from "../guest/packages";
import type { RunContext } from "../member/runContext";
import type { Member } from "../planning/spec";
import { memberAddOnsOf } from "./memberAddOns";
import { memberAddOnNames } from "./status";
import type { AddOnSupport } from "./support";

/** Installs the packages of all features in the background, while the members of a new cluster wait for each other. */
export async function startInstallingAddOnPackages(
  { addOns: support, backup }: { addOns: AddOnSupport<unknown>; backup: BackupSupport<unknown> },
  cluster: RunContext,
  member: Member,
): Promise<void> {
  const packages = cluster.backup && member.volume !== "" ? agentPackagesOf(backup) : [];
  if (cluster.addOns?.users) packages.push(...(support.accounts.packages ?? []));
  for (const name of memberAddOnNames.filter((each) => cluster.spec.addOns?.[each].includes(member.name)))
    packages.push(...((await memberAddOnsOf(support)[name]!.preparePackages?.(cluster, member)) ?? []));
  if (packages.length > 0) await startInstallingPackages(await cluster.guest(member.name), packages);
}
