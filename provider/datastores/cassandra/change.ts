import { differing } from "../../document/unknowns";
import { withVersion } from "../../planning/versions";
import type { Change } from "../datastore";
import { header } from "./configuration";
import { liveWords } from "./live";
import type { Options } from "./options";
import type { Status } from "./status";

/** Returns the status that a member would report before it receives a change of members, settings or password. */
export function withPendingChange(status: Status, { members, options, passwords }: Change<Options>): Status {
  if (!("configured" in status)) return status;
  const settings = options ? describeChangedSettings(options.was, options.wanted) : [];
  const needsRestart = options !== undefined && header(options.was) !== header(options.wanted);
  return {
    ...withVersion(status, options?.was),
    ...((members || settings.length > 0) && { configured: false }),
    ...(settings.length > 0 && { settings: settings.join(", ") }),
    ...(status.is === "up" && needsRestart && { current: false }),
    ...(status.is === "up" && passwords !== undefined && { secured: false, passwords }),
  };
}

/** Lists the changed settings, each with a note on whether it applies live or needs a restart. */
const describeChangedSettings = (previous: Options, desired: Options): string[] => [
  ...differing(previous.configuration, desired.configuration)
    .sort()
    .map((key) => (isLive(key, previous, desired) ? `${key} live` : `${key} at a restart`)),
  ...(["heap", "restartTrigger", "upgradeTrigger"] as const)
    .filter((key) => previous[key] !== desired[key])
    .map((key) => `${key} at a restart`),
];

const isLive = (key: string, ...options: Options[]): boolean =>
  options.every(({ configuration }) => liveWords(key, configuration[key]));
