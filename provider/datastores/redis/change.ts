import { withVersion } from "../../planning/versions";
import type { Change } from "../datastore";
import { changes, header, isCurrent } from "./settings/configuration";
import type { Options } from "./options";
import { rightsChange } from "./settings/rights";
import type { Status } from "./status";

/**
 * Returns the status that a member would report while new settings or passwords are pending. Membership changes do not
 * affect it, because a member's configuration names no other members.
 */
export function withPendingChange(status: Status, { options, passwords }: Change<Options>): Status {
  if (!("configured" in status)) return status;
  const permissionChange = options && rightsChange(options.was, options.wanted);
  const clientChange = [passwords, permissionChange].filter((note) => note !== undefined).join(", ");
  const settingsChange = options && changes(options.was, options.wanted) !== "" ? options : undefined;
  return {
    ...withVersion(status, options?.was),
    ...(settingsChange && {
      configured: false,
      settings: changes(settingsChange.was, settingsChange.wanted),
      ...(status.is === "up" && {
        current: status.current && isCurrent(settingsChange.wanted, header(settingsChange.was)),
      }),
    }),
    // A member that is not installed has no users yet. The `configure` step creates all of them.
    ...(clientChange !== "" && status.installed && { secured: false, passwords: clientChange }),
  };
}
