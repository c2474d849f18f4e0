import { model as previewModel } from "../../../../provider/datastores/vertica/memory";
import { blank, copied, stop, type Seen } from "./model";
import { predictionsOf } from "../../../support/predictions";

const { afterServerReplaced: underNew } = predictionsOf(previewModel);

type Event = (seen: Seen, name: string, words: string[]) => unknown;
const has =
  (facts: object): Event =>
  (seen, name) =>
    Object.assign(seen[name]!, facts);
const becomes =
  (sight: (was: Seen[string]) => Seen[string]): Event =>
  (seen, name) => {
    stop(seen, name);
    seen[name] = sight(seen[name]!);
  };

const events: Record<string, Event> = {
  down: stop,
  held: becomes((was) => ({ ...was, held: true })),
  lost: becomes(() => ({ ...blank })),
  "new-server": becomes(underNew),
  emptied: becomes((was) => ({ ...was, data: false })),
  unreachable: becomes(() => ({ is: "unreachable", why: "timed out" })),
  foreign: becomes(() => ({ is: "foreign", why: "it holds ext4" })),
  returned: becomes(() => ({ ...blank, data: true, hasHadData: true, left: true })),
  busy: has({ busy: true }),
  old: has({ current: false }),
  untuned: has({ tuned: false, settings: "MaxClientSessions" }),
  unsecured: has({ secured: false }),
  unfilled: has({ hasHadData: false }),
  release: (seen, name, [release]) => Object.assign(seen[name]!, { release }),
  ephemeral: (seen, name, ephemeral) => Object.assign(seen[name]!, { ephemeral }),
};

/** What is seen after something like `db-2=down`, or `all=release:24.4.0-0`. */
export function happened(before: Seen, word: string): Seen {
  const seen = copied(before);
  const [who = "", what = ""] = word.split("=");
  const [event = "", ...words] = what.split(":");
  const names =
    who === "all" ? Object.keys(seen).filter((name) => (seen[name] as { installed?: boolean }).installed) : [who];
  for (const name of names) events[event]!(seen, name, words);
  return seen;
}

/** What is seen once this K-safety is asked for. */
export function asking(before: Seen, wanted: number): Seen {
  const seen = copied(before);
  for (const sight of Object.values(seen)) {
    if (sight.is === "up") sight.kSafety &&= { ...sight.kSafety, wanted };
    if (sight.catalog?.kSafety) sight.catalog = { ...sight.catalog, kSafety: { ...sight.catalog.kSafety, wanted } };
  }
  return seen;
}
