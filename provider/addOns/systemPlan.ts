import type { MemberStatus } from "../member/status";
import { noServerChanges, type DesiredClusterState } from "../planning/spec";
import type { Step } from "../planning/step";
import type { AddOnStatus } from "./status";

const note = "with a reboot";

/**
 * Plans the upgrades that `systemUpgradeTrigger` asks for.
 *
 * A resize also reboots a member. So the datastore plans a resize of each outdated member, with its own order,
 * failovers and refusals, and the step is then renamed. A new root disk is upgraded before the database is installed.
 */
export function planWithSystemUpgrade(
  desired: DesiredClusterState,
  observed: Record<string, MemberStatus & AddOnStatus>,
  planDatabase: (desired: DesiredClusterState) => Step[],
): Step[] {
  const { resize, rebuild } = desired.pending ?? noServerChanges;
  const wanted = desired.addOns?.system ?? [];
  if (wanted.length === 0) return planDatabase(desired);
  const isBlank = (status?: MemberStatus) => status?.is === "down" && !status.installed && !status.configured;
  const getsNewDisk = (name: string) => wanted.includes(name) && (name in rebuild || isBlank(observed[name]));
  const outdated = wanted.filter((name) => observed[name]?.addOns?.system && !getsNewDisk(name));
  const pending = { rebuild, resize: { ...Object.fromEntries(outdated.map((name) => [name, note])), ...resize } };
  return planDatabase({ ...desired, pending }).flatMap((step): Step[] => {
    const fresh = step.do === "install" ? step.on.filter(getsNewDisk) : [];
    if (fresh.length > 0) return [{ do: "upgrade-system", on: fresh, argument: "idle" }, step];
    if (step.do !== "resize") return [step];
    const isRealResize = step.on.length === 0 ? Object.keys(resize).length > 0 : step.on.some((name) => name in resize);
    if (!isRealResize) return [{ ...step, do: "upgrade-system" }];
    const isUpgraded = step.on.some((name) => outdated.includes(name));
    return [isUpgraded ? { ...step, note: `${step.note}, with a system upgrade` } : step];
  });
}
