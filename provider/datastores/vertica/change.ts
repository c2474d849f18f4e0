import { differing } from "../../document/unknowns";
import type { Change } from "../datastore";
import type { Options } from "./options";
import type { Status, RunningStatus } from "./status";

/** Returns the status that a member would report before it receives changed settings, release or password. */
export function withPendingChange(status: Status, { options, passwords }: Change<Options>): Status {
  if (!("installed" in status)) return status;
  const isTriggered = options !== undefined && options.was.restartTrigger !== options.wanted.restartTrigger;
  const host = {
    ...(status.installed && options && { release: status.release ?? options.was.version }),
    ...(isTriggered && { configured: false }),
  };
  if (status.is !== "up") return { ...status, ...host };
  return {
    ...status,
    ...host,
    ...(options && settingsOf(status, options.was, options.wanted)),
    ...(isTriggered && { current: false }),
    ...(passwords !== undefined && { secured: false, passwords }),
  };
}

/**
 * Returns the status fields of a running node that are affected by changed settings. It does not predict restarts,
 * because only Vertica knows which parameters need one.
 */
function settingsOf({ kSafety }: RunningStatus, was: Options, wanted: Options): Partial<RunningStatus> {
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
