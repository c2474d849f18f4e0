import { isDeepStrictEqual } from "node:util";
import { withPendingAddOns } from "../addOns/pending";
import type { BackupStatus } from "../backup/support";
import type { AddOnInputs } from "../document/addOns";
import type { InputsForPlanning } from "../document/changes";
import { optionsWithDefaults, type Outputs } from "../document/inputs";
import { hasUnknown } from "../document/unknowns";
import { grownVolumeSize, requestedVolumeOf } from "../document/volumes";
import type { MemberStatus } from "../member/status";
import { tuningChecksum } from "../member/tuning/service";
import { memberNamesOf } from "../planning/spec";
import { describePasswordChange, type Passwords } from "../security/passwords";
import { datastoreByName } from "../datastores/index";

/**
 * Returns a member's status, changed to show that its volume still has to grow to `size` GiB. The status is returned
 * unchanged if `size` is undefined or the volume is not mounted.
 */
const withPendingGrowth = (status: MemberStatus, size: number | undefined): MemberStatus =>
  size !== undefined && "mounted" in status && status.mounted
    ? { ...status, mounted: false, volume: `${size} GiB` }
    : status;

/** Returns the status of the members' backup agents after a change of the arguments, if the change affects them. */
function pendingBackupStatus(
  { backup: previous }: Pick<Outputs, "backup">,
  { backup: desired }: InputsForPlanning,
  isAffectedByOtherChange: boolean,
): BackupStatus {
  if (desired === undefined) return previous === undefined ? {} : { backups: "unwanted" };
  return isAffectedByOtherChange || !isDeepStrictEqual(previous, desired) ? { backups: "outdated" } : {};
}

/**
 * Returns a function that marks a member's stored status as out of date, wherever the arguments differ between `olds`
 * and `news`. A preview plans from the marked statuses, because it cannot observe the members.
 */
export function markPendingChanges(
  olds: Pick<Outputs, "datastore" | "members" | "options" | "servers" | "backup" | "authorities"> &
    Passwords &
    AddOnInputs,
  news: InputsForPlanning,
): (name: string, status: MemberStatus) => MemberStatus {
  const datastore = datastoreByName(news.datastore);
  const [previous, desired] = [memberNamesOf(olds), memberNamesOf(news)];
  const change = {
    members: desired.length !== previous.length || previous.some((name) => !desired.includes(name)),
    ...(hasUnknown(news.options)
      ? {}
      : {
          options: {
            was: optionsWithDefaults(datastore.options.schema, olds.options),
            wanted: optionsWithDefaults(datastore.options.schema, news.options),
          },
        }),
    passwords: describePasswordChange(olds, news),
  };
  const checksumFor = (name: string, options: unknown, servers: Outputs["servers"]) =>
    tuningChecksum(datastore.tuning.profile(options, { name, volumeSize: requestedVolumeOf(servers, name).size }));
  const isRetuned = (name: string) =>
    change.options !== undefined &&
    requestedVolumeOf(news.servers, name).size !== undefined &&
    checksumFor(name, change.options.was, olds.servers) !== checksumFor(name, change.options.wanted, news.servers);
  const isLoginChanging =
    datastore.backup.logsInWithAuthority && !isDeepStrictEqual(olds.authorities, news.authorities);
  const backups = pendingBackupStatus(olds, news, change.members || isLoginChanging === true);
  return (name, stored) => {
    const status = withPendingAddOns(datastore.addOns, { olds, news }, name, stored);
    const changed = withPendingGrowth(
      { ...datastore.options.withPendingChange(status, change), ...backups },
      grownVolumeSize(olds.servers, news.servers, name),
    );
    return "configured" in changed && isRetuned(name) ? { ...changed, configured: false } : changed;
  };
}
