import { withAssumedVersion } from "../../planning/versions";
import type { ArgumentChange } from "../datastore";
import { describeSettingChanges, configHeader, needsNoRestart } from "./settings/configuration";
import type { Options } from "./options";
import { describePermissionChange } from "./settings/permissions";
import type { Status } from "./status";

/**
 * Returns the status that a member would report while new settings or passwords are pending. Membership changes do not
 * affect it, because a member's configuration names no other members.
 */
export function withPendingChange(status: Status, { options, passwords }: ArgumentChange<Options>): Status {
  if (!("configured" in status)) return status;
  const permissionChange = options && describePermissionChange(options.was, options.wanted);
  const clientChange = [passwords, permissionChange].filter((note) => note !== undefined).join(", ");
  const settingsChange = options && describeSettingChanges(options.was, options.wanted) !== "" ? options : undefined;
  return {
    ...withAssumedVersion(status, options?.was),
    ...(settingsChange && {
      configured: false,
      settings: describeSettingChanges(settingsChange.was, settingsChange.wanted),
      ...(status.is === "up" && {
        current: status.current && needsNoRestart(settingsChange.wanted, configHeader(settingsChange.was)),
      }),
    }),
    // A member that is not installed has no users yet. The `configure` step creates all of them.
    ...(clientChange !== "" && status.installed && { secured: false, passwords: clientChange }),
  };
}
