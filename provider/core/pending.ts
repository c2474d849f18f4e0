import type { Document } from "../document/changes";
import { optionsOf, type Outputs } from "../document/inputs";
import { hasUnknown } from "../document/unknowns";
import { newSizeOf } from "../document/volumes";
import type { MemberStatus } from "../member/status";
import { names } from "../planning/spec";
import { rotation, type Passwords } from "../security/passwords";
import { byName } from "../datastores/index";

/** What is seen of a member whose volume was made larger; of one that is new or cannot be seen it tells nothing. */
const grown = (status: MemberStatus, size: number | undefined): MemberStatus =>
  size !== undefined && "mounted" in status && status.mounted
    ? { ...status, mounted: false, volume: `${size} GiB` }
    : status;

/** What was seen of members, as it is once other arguments are wanted: they have not got yet what is new. */
export function outdatedBy(
  olds: Pick<Outputs, "datastore" | "members" | "options" | "servers"> & Passwords,
  news: Document,
): (name: string, status: MemberStatus) => MemberStatus {
  const datastore = byName(news.datastore);
  const [was, desired] = [names(olds), names(news)];
  const change = {
    members: desired.length !== was.length || was.some((name) => !desired.includes(name)),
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
    grown(datastore.options.withPendingChange(status, change), newSizeOf(olds.servers, news.servers, name));
}
