import { agentPackagesOf } from "../backup/program";
import { startOpeningStore } from "../backup/schedule";
import type { BackedUpDatastore } from "../backup/settings";
import { startInstallingPackages } from "../guest/packages";
import type { RunContext } from "../member/runContext";
import type { Member } from "../planning/spec";
import type { Step } from "../planning/step";
import { memberAddOnsOf } from "./memberAddOns";
import { setupActions } from "./plan";
import { memberAddOnNames } from "./status";
import type { AddOnSupport } from "./support";

/** Begins a member's slow work for the optional features in the background. Their steps wait for it, or repeat it. */
export async function startEarlyWork(
  { addOns: support, backup }: { addOns: AddOnSupport<unknown>; backup: BackedUpDatastore },
  cluster: RunContext,
  member: Member,
): Promise<void> {
  const packages = cluster.backup && member.volume !== "" ? agentPackagesOf(backup.support) : [];
  if (cluster.addOns?.users) packages.push(...(support.accounts.packages ?? []));
  for (const name of memberAddOnNames.filter((each) => cluster.spec.addOns?.[each].includes(member.name)))
    packages.push(...((await memberAddOnsOf(support)[name]!.preparePackages?.(cluster, member)) ?? []));
  if (packages.length > 0) await startInstallingPackages(await cluster.guest(member.name), packages);
  await startOpeningStore(backup, cluster, member);
}

/**
 * Decides when the members of a new cluster begin their early work, which would slow a database's first start on the
 * member itself or on its donor. Each member therefore begins while the one before it starts. Those that start first
 * begin after their start, once no other member is waiting for its turn.
 */
export class EarlyWorkSchedule {
  private readonly installed: string[] = [];
  private readonly started = new Set<string>();
  private readonly begun = new Set<string>();

  /** Call this once before each step. Returns the members that are to begin now. */
  dueBefore({ do: action, on }: Step): string[] {
    if (action === "install") this.installed.push(...on);
    if (setupActions.includes(action)) return [];
    const next = this.installed.find((name) => !this.started.has(name) && !on.includes(name));
    const ready = next === undefined ? this.installed.filter((name) => this.started.has(name)) : [next];
    const due = [...new Set(ready)].filter((name) => !this.begun.has(name));
    for (const name of due) this.begun.add(name);
    for (const name of on) this.started.add(name);
    return due;
  }
}
