import { memberStatusModel as previewModel } from "../../../../provider/datastores/vertica/model";
import { blank, copied, stop, type Seen } from "./model";
import { predictionsOf } from "../../../support/predictions";

const { afterServerReplaced: underNew } = predictionsOf(previewModel);

type Event = (observed: Seen, name: string, words: string[]) => unknown;
const has =
  (facts: object): Event =>
  (observed, name) =>
    Object.assign(observed[name]!, facts);
const becomes =
  (status: (was: Seen[string]) => Seen[string]): Event =>
  (observed, name) => {
    stop(observed, name);
    observed[name] = status(observed[name]!);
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
  release: (observed, name, [release]) => Object.assign(observed[name]!, { release }),
  ephemeral: (observed, name, ephemeral) => Object.assign(observed[name]!, { ephemeral }),
};

/** Applies an event such as `db-2=down` or `all=release:24.4.0-0`. */
export function happened(before: Seen, word: string): Seen {
  const observed = copied(before);
  const [who = "", what = ""] = word.split("=");
  const [event = "", ...words] = what.split(":");
  const names =
    who === "all"
      ? Object.keys(observed).filter((name) => (observed[name] as { installed?: boolean }).installed)
      : [who];
  for (const name of names) events[event]!(observed, name, words);
  return observed;
}

/** Returns the statuses with this desired K-safety. */
export function asking(before: Seen, wanted: number): Seen {
  const observed = copied(before);
  for (const status of Object.values(observed)) {
    if (status.is === "up") status.kSafety &&= { ...status.kSafety, wanted };
    if (status.catalog?.kSafety) status.catalog = { ...status.catalog, kSafety: { ...status.catalog.kSafety, wanted } };
  }
  return observed;
}
