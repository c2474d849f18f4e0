import type { Document } from "../document/changes";
import { optionsOf, type Outputs } from "../document/inputs";
import { hasUnknown } from "../document/unknowns";
import { newSizeOf } from "../document/volumes";
import type { MemberSight } from "../member/sight";
import { names } from "../planning/topology";
import { rotation, type Passwords } from "../security/passwords";
import { byName } from "../datastores/index";

/** What is seen of a member whose volume was made larger; of one that is new or cannot be seen it tells nothing. */
const grown = (sight: MemberSight, size: number | undefined): MemberSight =>
  size !== undefined && "mounted" in sight && sight.mounted
    ? { ...sight, mounted: false, volume: `${size} GiB` }
    : sight;

/** What was seen of members, as it is once other arguments are wanted: they have not got yet what is new. */
export function outdatedBy(
  olds: Pick<Outputs, "datastore" | "members" | "options" | "servers"> & Passwords,
  news: Document,
): (name: string, sight: MemberSight) => MemberSight {
  const datastore = byName(news.datastore);
  const [was, wanted] = [names(olds), names(news)];
  const change = {
    members: wanted.length !== was.length || was.some((name) => !wanted.includes(name)),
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
  return (name, sight) =>
    grown(datastore.options.withPendingChange(sight, change), newSizeOf(olds.servers, news.servers, name));
}
