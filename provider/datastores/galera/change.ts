import { withVersion } from "../../planning/versions";
import { differing } from "../../document/unknowns";
import type { Change } from "../datastore";
import { needsRestart } from "./settings/live";
import type { Options } from "./options";
import { apart } from "./settings/replication";
import { normalized, optionOf, settingLine } from "./settings/spelling";
import type { Status } from "./status";

/**
 * Returns the status that a member will have once a change of members, settings or passwords is pending. A change of
 * members affects every member, because each option file lists all of them.
 */
export function withPendingChange(status: Status, { passwords, ...change }: Change<Options>): Status {
  const now = reconfigured(status, change);
  return passwords === undefined || now.is !== "up" ? now : { ...now, secured: false, passwords };
}

function reconfigured(status: Status, { members, options }: Change<Options>): Status {
  const settings = options ? changed(options.was, options.wanted) : [];
  if (!("configured" in status)) return status;
  const now = withVersion(status, options?.was);
  if (!(members || settings.length > 0)) return now;
  const vendor = options?.wanted.vendor;
  const words = settings.map((key) => `${key} ${needsRestart(key, vendor) ? "at a restart" : "live"}`).join(", ");
  return {
    ...now,
    configured: false,
    ...(words !== "" && { settings: words }),
    ...(status.is === "up" && {
      current: status.current !== false && !settings.some((key) => needsRestart(key, vendor)),
    }),
  };
}

/** Returns the normalized line of each setting, by option name, so that a different spelling is not a change. */
function settingsOf({ configuration }: Options): Record<string, string> {
  const { settings, parts } = apart(configuration);
  return Object.fromEntries([
    ...settings.map(([key, value]) => [optionOf(key), normalized(settingLine(key, value))]),
    ...parts,
  ]);
}

const changed = (was: Options, wanted: Options): string[] => [
  ...differing(settingsOf(was), settingsOf(wanted)).sort(),
  ...(["gcacheSize", "restartTrigger", "upgradeTrigger"] as const).filter((key) => was[key] !== wanted[key]),
];
