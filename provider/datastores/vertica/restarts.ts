import { namesWhere } from "../../member/status";
import { offlineServerSteps, together, type Step } from "../../planning/step";
import { noServerChanges, type PendingServerChanges } from "../../planning/spec";
import type { Case } from "./rules";
import { runningMembers } from "./status";

type Act = "restart" | "resize" | "rebuild" | "install" | "mount" | "configure" | "enrol" | "start" | "hold";

/** Stops all nodes together. `until` says in words what is done meanwhile. */
export const outage = (nodes: string[], until: string): Step<"hold">[] => [
  { do: "hold", on: nodes, note: `an outage: the database is down until ${until}` },
];

/** What the servers of members need after they got another image. */
const setUpAgain = (names: string[]): Step<Act>[] =>
  (["install", "mount", "configure", "enrol"] as const).flatMap((act) => together(act, names));

/**
 * Restarts nodes that wait for it, or gives their servers what is due: one at a time, or all together where the database
 * cannot do without one. `nodes` are all that it has by then.
 */
export function changeInTurn({ wanted: desired, staying }: Case, nodes: string[], kSafety: number): Step<Act>[] {
  const { pending = noServerChanges } = desired;
  const running = runningMembers(staying);
  const sure = namesWhere(
    running,
    ({ current }, name) => !current || name in pending.resize || name in pending.rebuild,
  );
  const waiting = namesWhere(running, ({ settings }, name) => sure.includes(name) || settings !== undefined);
  if (waiting.length === 0) return [];
  const perhaps = "only if a parameter waits for a restart";
  if (kSafety > 0)
    return waiting.flatMap((name) =>
      sure.includes(name) ? roundOf(name, pending) : [{ do: "restart", on: [name], note: perhaps }],
    );
  const [resized, rebuilt] = [pending.resize, pending.rebuild].map((given) => waiting.filter((name) => name in given));
  return [
    ...outage(nodes, sure.length > 0 ? "all have started again" : `all have started again, ${perhaps}`),
    ...offlineServerSteps("rebuild", rebuilt!, pending.rebuild),
    ...offlineServerSteps("resize", resized!, pending.resize),
    ...setUpAgain(rebuilt!),
    { do: "start", on: nodes, argument: "all" },
  ];
}

/** The steps by which one node goes and comes back. */
function roundOf(name: string, { resize, rebuild }: PendingServerChanges): Step<Act>[] {
  const on = [name];
  if (!(name in rebuild)) return [name in resize ? { do: "resize", on, note: resize[name] } : { do: "restart", on }];
  return [
    { do: "rebuild", on, note: rebuild[name] },
    ...offlineServerSteps("resize", name in resize ? on : [], resize),
    ...setUpAgain(on),
    { do: "start", on },
  ];
}
