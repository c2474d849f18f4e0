import type { RunningStatus } from "../../../../provider/datastores/cassandra/status";
import { during } from "./interruptions";
import { after, agree, blank, copied, placesIn, stop, type Down, type Seen, type Status } from "./model";

type Happens = (observed: Seen, name: string, words: string[]) => Seen | void;

const set =
  (change: object): Happens =>
  (observed, name) =>
    void Object.assign(observed[name]!, change);

/** Replaces a member's status. If it was in the ring, the other members see it as down. */
const replace =
  (status: Status): Happens =>
  (observed, name) => {
    const places = placesIn(observed);
    observed[name] = structuredClone(status);
    agree(observed, places);
  };

const happens: Record<string, Happens> = {
  // Its server loses power, or does not start.
  down: stop,
  // Its server and volume are new.
  blank: replace(blank),
  // Its volume is there, and empty.
  emptied: (observed, name) => {
    stop(observed, name);
    Object.assign(observed[name]!, { data: false });
  },
  unreachable: replace({ is: "unreachable", why: "timed out" }),
  // The provider cannot reach it, but the other members can.
  cut: (observed, name) => void (observed[name] = { is: "unreachable", why: "timed out" }),
  foreign: replace({ is: "foreign", why: "it holds ext4" }),
  silent: (observed, name) => {
    const was = observed[name] as RunningStatus;
    const { installed, mounted, configured, hasHadData, left } = was;
    observed[name] = { is: "silent", why: "timed out", installed, mounted, configured, hasHadData, left, was };
  },
  old: set({ current: false }),
  unconfigured: set({ configured: false }),
  unsecured: set({ secured: false }),
  unheld: set({ unheld: true }),
  uninstalled: set({ installed: false }),
  unmounted: set({ mounted: false }),
  surplus: set({ surplus: true }),
  new: set({ hasHadData: false }),
  is: (observed, name, [version]) =>
    void Object.assign(observed[name]!, { version, writtenBy: version, files: version }),
  withdrawn: (observed, name) => void Object.assign(observed[name]!, { withdrawn: true }),
  files: (observed, name, [files]) => void Object.assign(observed[name]!, { files }),
  by: (observed, name, [authorities = ""]) =>
    void Object.assign(observed[name]!, { authorities: authorities.split("+") }),
  // Its used and free space, in GiB.
  holds: (observed, name, [held, free]) =>
    void Object.assign(observed[name]!, { space: { held: Number(held) * 2 ** 30, free: Number(free) * 2 ** 30 } }),
  copies: (observed, name, [copies, fewest = copies]) =>
    void Object.assign(observed[name]!, { copies: Number(copies), fewest: Number(fewest) }),
  own: (observed, name, [own]) => void Object.assign(observed[name]!, { own: Number(own) }),
  sees: (observed, name, [other = "", letters = ""]) => {
    const view = observed[name] as RunningStatus;
    view.ring = { ...view.ring, [other]: letters };
  },
  forgets: (observed, name, [other = ""]) => {
    const view = observed[name] as RunningStatus;
    view.ring = Object.fromEntries(Object.entries(view.ring).filter(([member]) => member !== other));
  },
  held: (observed, name) => after(observed, { do: "hold", on: [name] }, []),
  left: (observed, name) => after(observed, { do: "leave", on: [name] }, []),
  // It left, but its volume has no marker for that.
  unmarked: (observed, name) => {
    Object.assign(observed[name]!, { left: false });
  },
  // The other members removed it from the ring while it was down.
  removed: (observed, name) => {
    const { was } = observed[name] as Down;
    agree(
      observed,
      placesIn(observed).filter((other) => other !== name),
    );
    if (was) (observed[name] as Down).was = { ...was, state: "gone" };
  },
  // A step on it was interrupted: `db-4=cut-in:join:2` selects the third possible intermediate state.
  "cut-in": (observed, name, [act = "", index, what]) => {
    const wanted = Object.keys(observed);
    Object.assign(observed[name]!, { installed: true, mounted: true, configured: true });
    const middles = during(observed, { do: act, on: [name], ...(what && { argument: what }) }, wanted);
    if (!middles[Number(index)]) throw new Error(`${act} has no cut ${index}`);
    return middles[Number(index)];
  },
};

/** Applies an event to one member (`db-2=blank`) or to all members (`all=by:2+1`). */
export function happened(observed: Seen, word: string): Seen {
  const [, who = "", act = "", rest] = /^(all|db-\d+)=([a-z-]+)(?::(.+))?$/.exec(word) ?? [];
  if (who === "all")
    return Object.keys(observed).reduce((now, name) => happened(now, word.replace("all", name)), observed);
  if (!happens[act]) throw new Error(`nothing like ${word} happens`);
  const next = copied(observed);
  return happens[act](next, who, rest?.split(":") ?? []) ?? next;
}
