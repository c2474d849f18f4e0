import { differing } from "../../document/unknowns";
import type { Change } from "../datastore";
import type { Options } from "./options";
import type { Sight, Up } from "./sight";

/** What is seen of a member once there are to be other settings, another release, or another password. */
export function outdated(sight: Sight, { options, passwords }: Change<Options>): Sight {
  if (!("installed" in sight)) return sight;
  const isTriggered = options !== undefined && options.was.restartTrigger !== options.wanted.restartTrigger;
  const host = {
    ...(sight.installed && options && { release: sight.release ?? options.was.version }),
    ...(isTriggered && { configured: false }),
  };
  if (sight.is !== "up") return { ...sight, ...host };
  return {
    ...sight,
    ...host,
    ...(options && settingsOf(sight, options.was, options.wanted)),
    ...(isTriggered && { current: false }),
    ...(passwords !== undefined && { secured: false, passwords }),
  };
}

/** What other settings mean to a node that is up. Only Vertica itself knows which parameter waits for a restart. */
function settingsOf({ kSafety }: Up, was: Options, wanted: Options): Partial<Up> {
  const members = differing(was.memberConfiguration, wanted.memberConfiguration);
  const names = [
    ...differing(was.configuration, wanted.configuration),
    ...members.flatMap((name) =>
      differing(was.memberConfiguration[name] ?? {}, wanted.memberConfiguration[name] ?? {}),
    ),
  ];
  return {
    kSafety: { is: kSafety?.is ?? was.kSafety, wanted: wanted.kSafety },
    ...((names.length > 0 || was.license !== wanted.license) && { tuned: false }),
    ...(names.length > 0 && { settings: [...new Set(names)].sort().join(", ") }),
  };
}
