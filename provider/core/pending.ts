import type { Document } from "../document/changes";
import { optionsOf, type Outputs } from "../document/inputs";
import { hasUnknown } from "../document/unknowns";
import { newSizeOf } from "../document/volumes";
import type { MemberStatus } from "../member/status";
import { names } from "../planning/spec";
import { rotation, type Passwords } from "../security/passwords";
import { byName } from "../datastores/index";

/**
 * Marks a mounted volume as not yet grown to `size`. The status of a new or unreachable member is returned unchanged.
 */
const withPendingGrowth = (status: MemberStatus, size: number | undefined): MemberStatus =>
  size !== undefined && "mounted" in status && status.mounted
    ? { ...status, mounted: false, volume: `${size} GiB` }
    : status;

/** Returns a function that marks the changes from `olds` to `news` as still pending in a member's stored status. */
export function outdatedBy(
  olds: Pick<Outputs, "datastore" | "members" | "options" | "servers"> & Passwords,
  news: Document,
): (name: string, status: MemberStatus) => MemberStatus {
  const datastore = byName(news.datastore);
  const [previous, desired] = [names(olds), names(news)];
  const change = {
    members: desired.length !== previous.length || previous.some((name) => !desired.includes(name)),
    ...(hasUnknown(news.options)
      ? {}
      : {
          options: {
            was: optionsOf(datastore.options.schema, olds.options),
            wanted: optionsOf(datastore.options.schema, news.options),
          },
        }),
    passwords: rotation(olds, news),
  };
  return (name, status) =>
    withPendingGrowth(datastore.options.withPendingChange(status, change), newSizeOf(olds.servers, news.servers, name));
}
