import type { Up } from "../../../../provider/datastores/cassandra/sight";
import { during } from "./cuts";
import { after, agree, blank, copied, placesIn, stop, type Down, type Seen, type Sight } from "./model";

type Happens = (seen: Seen, name: string, words: string[]) => Seen | void;

const set =
  (change: object): Happens =>
  (seen, name) =>
    void Object.assign(seen[name]!, change);

/** Puts another sight in a member's place. The others see it down, where it was in their ring. */
const replace =
  (sight: Sight): Happens =>
  (seen, name) => {
    const places = placesIn(seen);
    seen[name] = structuredClone(sight);
    agree(seen, places);
  };

const happens: Record<string, Happens> = {
  // Its server loses power, or does not start.
  down: stop,
  // Its server and volume are new.
  blank: replace(blank),
  // Its volume is there, and empty.
  emptied: (seen, name) => {
    stop(seen, name);
    Object.assign(seen[name]!, { data: false });
  },
  unreachable: replace({ is: "unreachable", why: "timed out" }),
  // The provider does not reach it, and the others do.
  cut: (seen, name) => void (seen[name] = { is: "unreachable", why: "timed out" }),
  foreign: replace({ is: "foreign", why: "it holds ext4" }),
  silent: (seen, name) => {
    const was = seen[name] as Up;
    const { installed, mounted, configured, hasHadData, left } = was;
    seen[name] = { is: "silent", why: "timed out", installed, mounted, configured, hasHadData, left, was };
  },
  old: set({ current: false }),
  unconfigured: set({ configured: false }),
  unsecured: set({ secured: false }),
  unheld: set({ unheld: true }),
  uninstalled: set({ installed: false }),
  unmounted: set({ mounted: false }),
  surplus: set({ surplus: true }),
  new: set({ hasHadData: false }),
  is: (seen, name, [version]) => void Object.assign(seen[name]!, { version, writtenBy: version, files: version }),
  withdrawn: (seen, name) => void Object.assign(seen[name]!, { withdrawn: true }),
  files: (seen, name, [files]) => void Object.assign(seen[name]!, { files }),
  by: (seen, name, [authorities = ""]) => void Object.assign(seen[name]!, { authorities: authorities.split("+") }),
  // GiB that it holds, and that are free.
  holds: (seen, name, [held, free]) =>
    void Object.assign(seen[name]!, { space: { held: Number(held) * 2 ** 30, free: Number(free) * 2 ** 30 } }),
  copies: (seen, name, [copies, fewest = copies]) =>
    void Object.assign(seen[name]!, { copies: Number(copies), fewest: Number(fewest) }),
  own: (seen, name, [own]) => void Object.assign(seen[name]!, { own: Number(own) }),
  sees: (seen, name, [other = "", letters = ""]) => {
    const view = seen[name] as Up;
    view.ring = { ...view.ring, [other]: letters };
  },
  forgets: (seen, name, [other = ""]) => {
    const view = seen[name] as Up;
    view.ring = Object.fromEntries(Object.entries(view.ring).filter(([member]) => member !== other));
  },
  held: (seen, name) => after(seen, { do: "hold", on: [name] }, []),
  left: (seen, name) => after(seen, { do: "leave", on: [name] }, []),
  // It left, and its volume does not say so.
  unmarked: (seen, name) => {
    Object.assign(seen[name]!, { left: false });
  },
  // The others took it out of their ring while it was down.
  removed: (seen, name) => {
    const { was } = seen[name] as Down;
    agree(
      seen,
      placesIn(seen).filter((other) => other !== name),
    );
    if (was) (seen[name] as Down).was = { ...was, state: "gone" };
  },
  // A step on it was cut: `db-4=cut-in:join:2` shows the third of what may be seen then.
  "cut-in": (seen, name, [act = "", index, what]) => {
    const wanted = Object.keys(seen);
    Object.assign(seen[name]!, { installed: true, mounted: true, configured: true });
    const middles = during(seen, { do: act, on: [name], ...(what && { what }) }, wanted);
    if (!middles[Number(index)]) throw new Error(`${act} has no cut ${index}`);
    return middles[Number(index)];
  },
};

/** What happens to members, one word each: `db-2=blank`, or to all: `all=by:2+1`. */
export function happened(seen: Seen, word: string): Seen {
  const [, who = "", act = "", rest] = /^(all|db-\d+)=([a-z-]+)(?::(.+))?$/.exec(word) ?? [];
  if (who === "all") return Object.keys(seen).reduce((now, name) => happened(now, word.replace("all", name)), seen);
  if (!happens[act]) throw new Error(`nothing like ${word} happens`);
  const next = copied(seen);
  return happens[act](next, who, rest?.split(":") ?? []) ?? next;
}
