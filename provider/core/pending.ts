import type { InputsForPlanning } from "../document/changes";
import { optionsWithDefaults, type Outputs } from "../document/inputs";
import { hasUnknown } from "../document/unknowns";
import { grownVolumeSize } from "../document/volumes";
import type { MemberStatus } from "../member/status";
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

/**
 * Returns a function that marks a member's stored status as out of date, wherever the arguments differ between `olds`
 * and `news`. A preview plans from the marked statuses, because it cannot observe the members.
 */
export function markPendingChanges(
  olds: Pick<Outputs, "datastore" | "members" | "options" | "servers"> & Passwords,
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
  return (name, status) =>
    withPendingGrowth(
      datastore.options.withPendingChange(status, change),
      grownVolumeSize(olds.servers, news.servers, name),
    );
}
