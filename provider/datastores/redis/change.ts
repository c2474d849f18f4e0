import { fillInMissingVersion } from "../../planning/versions";
import type { ArgumentChange } from "../datastore";
import { describeSettingChanges, renderConfigHeader, canApplySettingsLive } from "./settings/configuration";
import type { Options } from "./options";
import { describePermissionChange } from "./settings/permissions";
import type { Status } from "./status";

/**
 * Predicts a member's status after the user has changed settings or passwords, but before the change is applied. A
 * change of membership is ignored, because a member's configuration file does not list the other members.
 */
export function statusWithPendingChange(status: Status, { options, passwords }: ArgumentChange<Options>): Status {
  if (!("configured" in status)) return status;
  const permissionChange = options && describePermissionChange(options.was, options.wanted);
  const clientChange = [passwords, permissionChange].filter((note) => note !== undefined).join(", ");
  const settingsChange = options && describeSettingChanges(options.was, options.wanted) !== "" ? options : undefined;
  return {
    ...fillInMissingVersion(status, options?.was),
    ...(settingsChange && {
      configured: false,
      settings: describeSettingChanges(settingsChange.was, settingsChange.wanted),
      ...(status.is === "up" && {
        current: status.current && canApplySettingsLive(settingsChange.wanted, renderConfigHeader(settingsChange.was)),
      }),
    }),
    // A member that is not installed has no users yet. The `configure` step creates all of them.
    ...(clientChange !== "" && status.installed && { secured: false, passwords: clientChange }),
  };
}
