import { differingKeys } from "../../document/unknowns";
import { fillInMissingVersion } from "../../planning/versions";
import type { ArgumentChange } from "../datastore";
import { renderConfigHashLine } from "./configuration";
import { nodetoolArgsForSetting } from "./liveSettings";
import type { Options } from "./options";
import type { Status } from "./status";

/**
 * Predicts a member's status after the arguments have changed, but before the change is applied. For example, a changed
 * setting marks the member as not configured. Previews use this instead of connecting to the member.
 */
export function statusWithPendingChange(
  status: Status,
  { members, options, passwords }: ArgumentChange<Options>,
): Status {
  if (!("configured" in status)) return status;
  const settings = options ? describeChangedSettings(options.was, options.wanted) : [];
  const needsRestart =
    options !== undefined && renderConfigHashLine(options.was) !== renderConfigHashLine(options.wanted);
  return {
    ...fillInMissingVersion(status, options?.was),
    ...((members || settings.length > 0) && { configured: false }),
    ...(settings.length > 0 && { settings: settings.join(", ") }),
    ...(status.is === "up" && needsRestart && { current: false }),
    ...(status.is === "up" && passwords !== undefined && { secured: false, passwords }),
  };
}

/** Lists the changed settings, each with a note on whether it applies live or needs a restart. */
const describeChangedSettings = (previous: Options, desired: Options): string[] => [
  ...differingKeys(previous.configuration, desired.configuration)
    .sort()
    .map((key) => (isLive(key, previous, desired) ? `${key} live` : `${key} at a restart`)),
  ...differingKeys({ gcGraceExemptions: previous.gcGraceExemptions }, { gcGraceExemptions: desired.gcGraceExemptions }),
  ...(["heap", "restartTrigger", "tuning", "upgradeTrigger"] as const)
    .filter((key) => previous[key] !== desired[key])
    .map((key) => `${key} at a restart`),
];

const isLive = (key: string, ...options: Options[]): boolean =>
  options.every(({ configuration }) => nodetoolArgsForSetting(key, configuration[key]));
