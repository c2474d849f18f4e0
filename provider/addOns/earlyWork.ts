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
 * Decides when the members of a new cluster begin their early work: while they wait for other members, and never while
 * their own database first starts, because it would take CPU time from that. The work often outlasts a step, so the
 * member that starts next waits too.
 */
export class EarlyWorkSchedule {
  private waiting: string[] = [];
  private readonly started = new Set<string>();

  /** Call this once before each step. Returns the members that are to begin now. */
  dueBefore({ do: action, on }: Step): string[] {
    if (action === "install") this.waiting.push(...on);
    if (setupActions.includes(action)) return [];
    const [, ...later] = this.waiting.filter((name) => !this.started.has(name) && !on.includes(name));
    const due = this.waiting.filter((name) => this.started.has(name) || later.includes(name));
    this.waiting = this.waiting.filter((name) => !due.includes(name));
    for (const name of on) this.started.add(name);
    return [...new Set(due)];
  }
}
