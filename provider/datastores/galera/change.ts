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
  const updated = withPendingConfiguration(status, change);
  return passwords === undefined || updated.is !== "up" ? updated : { ...updated, secured: false, passwords };
}

function withPendingConfiguration(status: Status, { members, options }: Change<Options>): Status {
  const changedKeys = options ? changedSettings(options.was, options.wanted) : [];
  if (!("configured" in status)) return status;
  const updated = withVersion(status, options?.was);
  if (!(members || changedKeys.length > 0)) return updated;
  const vendor = options?.wanted.vendor;
  const summary = changedKeys.map((key) => `${key} ${needsRestart(key, vendor) ? "at a restart" : "live"}`).join(", ");
  return {
    ...updated,
    configured: false,
    ...(summary !== "" && { settings: summary }),
    ...(status.is === "up" && {
      current: status.current !== false && !changedKeys.some((key) => needsRestart(key, vendor)),
    }),
  };
}

/** Returns the normalized line of each setting, by option name, so that a different spelling is not a change. */
function normalizedSettings({ configuration }: Options): Record<string, string> {
  const { settings, parts } = apart(configuration);
  return Object.fromEntries([
    ...settings.map(([key, value]) => [optionOf(key), normalized(settingLine(key, value))]),
    ...parts,
  ]);
}

const changedSettings = (previous: Options, wanted: Options): string[] => [
  ...differing(normalizedSettings(previous), normalizedSettings(wanted)).sort(),
  ...(["gcacheSize", "restartTrigger", "upgradeTrigger"] as const).filter((key) => previous[key] !== wanted[key]),
];
