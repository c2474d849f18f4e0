import { defaultCaNames } from "../../../provider/security/authorities";
import type { Step } from "../../../provider/planning/step";
import type { Status } from "../../../provider/datastores/galera/status";
import { after as simulated } from "../../provider/datastores/galera/model";
import { cameWithBoot } from "../booted";
import { certifiedAfter } from "../certified";

type Seen = Record<string, Status>;

/** Returns the statuses that the simulation predicts after the step. */
export const after = (observed: Seen, step: Step, _: string[], authorities = defaultCaNames): Seen =>
  certifiedAfter(observed, step, simulated(observed, step as never), authorities, false);

/**
 * Copies unpredictable values from the observation: the data of a server that was starting, the position after an
 * unclean shutdown, and whether an interrupted bootstrap had created the administrator accounts.
 */
export function untold(before: Seen, step: Step, expected: Seen, observed: Seen): void {
  if (cameWithBoot(before, step, observed)) Object.assign(expected, observed);
  for (const [name, status] of Object.entries(observed)) versioned(step, expected[name]!, status);
  for (const name of step.on) {
    const [was, now, is] = [before[name]!, expected[name]!, observed[name]!];
    if (
      step.do === "bootstrap" &&
      was.is === "down" &&
      ["whole", "torn"].includes(was.data.is) &&
      "secured" in now &&
      "secured" in is
    )
      now.secured = is.secured;
    if (was.is === "starting" && now.is === "down") expected[name] = is;
    else if (
      was.is === "down" &&
      was.data.is !== "none" &&
      was.data.seqno < 0 &&
      now.is === "down" &&
      now.data.is !== "none" &&
      is.is === "down" &&
      is.data.is !== "none" &&
      now.data.seqno < 0
    )
      now.data.seqno = is.data.seqno;
  }
}

/** Copies the image's version, and whether Debian upgraded the system tables in the background during a start. */
function versioned(step: Step, then: Status, now: Status): void {
  if (!("installed" in then && "installed" in now)) return;
  if (step.do === "install" && !step.note && now.version) then.version = now.version;
  if (then.version && now.writtenBy === then.version && then.is === "up") then.writtenBy = then.version;
  if (step.do === "upgrade") return;
  delete then.tables;
  if (now.tables) then.tables = now.tables;
}

/** Removes the values that a simulation cannot know: the cluster state UUID, write counts and accounts. */
export function alike(statuses: Seen): Record<string, unknown> {
  const letters = new Map<string, string>();
  const letter = (uuid: string) =>
    letters.get(uuid) ?? letters.set(uuid, String.fromCharCode(65 + letters.size)).get(uuid);
  return Object.fromEntries(
    Object.entries(statuses)
      .sort()
      .map(([name, status]) => {
        if (status.is === "up")
          return [
            name,
            { ...status, uuid: letter(status.uuid), committed: undefined, written: undefined, accounts: undefined },
          ];
        if (status.is === "silent") return [name, { ...status, why: undefined }];
        if (status.is !== "down" || status.data.is === "none") return [name, status];
        const { is, uuid, seqno, safeToBootstrap } = status.data;
        return [
          name,
          { ...status, data: { is, uuid: is === "whole" ? letter(uuid) : uuid, closed: seqno >= 0, safeToBootstrap } },
        ];
      }),
  );
}
