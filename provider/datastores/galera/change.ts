import { fillInMissingVersion } from "../../planning/versions";
import { differingKeys } from "../../document/unknowns";
import type { ArgumentChange } from "../datastore";
import { binaryLogName } from "./settings/binaryLog";
import { optionNeedsRestart } from "./settings/dynamic";
import { withImpliedProviderOptions } from "./settings/implied";
import type { Options } from "./options";
import { splitProviderOptions } from "./settings/providerOptions";
import { normalizeOptionLine, optionNameWithoutPrefixes, formatSettingLine } from "./settings/spelling";
import type { Status } from "./status";

/**
 * Returns the status that a member has once the cluster's arguments have changed, but before the change is applied. The
 * change can affect the member list, the settings or the passwords.
 *
 * Adding or removing a member makes every member's option file outdated, because each file lists the whole cluster.
 */
export function statusWithPendingChange(status: Status, { passwords, ...change }: ArgumentChange<Options>): Status {
  const updated = withPendingConfiguration(status, change);
  return passwords === undefined || updated.is !== "up" ? updated : { ...updated, secured: false, passwords };
}

function withPendingConfiguration(status: Status, { members, options }: ArgumentChange<Options>): Status {
  const changedKeys = options ? changedSettings(options.was, options.wanted) : [];
  if (!("configured" in status)) return status;
  const updated = fillInMissingVersion(status, options?.was);
  if (!(members || changedKeys.length > 0)) return updated;
  const vendor = options?.wanted.vendor;
  const summary = changedKeys
    .map((key) => `${key} ${optionNeedsRestart(key, vendor) ? "at a restart" : "live"}`)
    .join(", ");
  return {
    ...updated,
    configured: false,
    ...(summary !== "" && { settings: summary }),
    ...(status.is === "up" && {
      current: status.current !== false && !changedKeys.some((key) => optionNeedsRestart(key, vendor)),
    }),
  };
}

/** Maps each option name to its normalized option file line, so that two spellings of a setting compare equal. */
function normalizedSettings(options: Options): Record<string, string> {
  const { configuration, binaryLog } = options;
  const { settings, parts } = splitProviderOptions({ ...configuration, ...(binaryLog && { log_bin: binaryLogName }) });
  return Object.fromEntries([
    ...settings.map(([key, value]) => [
      optionNameWithoutPrefixes(key),
      normalizeOptionLine(formatSettingLine(key, value)),
    ]),
    ...withImpliedProviderOptions(parts, options),
  ]);
}

const changedSettings = (previous: Options, wanted: Options): string[] => [
  ...differingKeys(normalizedSettings(previous), normalizedSettings(wanted)).sort(),
  ...["gmcast.segment"].filter(() => previous.spansRegions !== wanted.spansRegions),
  ...(["gcacheSize", "restartTrigger", "tuning", "upgradeTrigger"] as const).filter(
    (key) => previous[key] !== wanted[key],
  ),
];
