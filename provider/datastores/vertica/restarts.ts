import { namesWhere } from "../../member/sight";
import { idle, together, type Step } from "../../planning/step";
import { nothingDue, type Due } from "../../planning/topology";
import type { Case } from "./rules";
import { ups } from "./sight";

type Act = "restart" | "resize" | "rebuild" | "install" | "mount" | "configure" | "enrol" | "start" | "hold";

/** Stops all nodes together. `until` says in words what is done meanwhile. */
export const outage = (nodes: string[], until: string): Step<"hold">[] => [
  { do: "hold", on: nodes, words: `an outage: the database is down until ${until}` },
];

/** What the servers of members need after they got another image. */
const setUpAgain = (names: string[]): Step<Act>[] =>
  (["install", "mount", "configure", "enrol"] as const).flatMap((act) => together(act, names));

/**
 * Restarts nodes that wait for it, or gives their servers what is due: one at a time, or all together where the database
 * cannot do without one. `nodes` are all that it has by then.
 */
export function changeInTurn({ wanted, staying }: Case, nodes: string[], kSafety: number): Step<Act>[] {
  const { due = nothingDue } = wanted;
  const running = ups(staying);
  const sure = namesWhere(running, ({ current }, name) => !current || name in due.resize || name in due.rebuild);
  const waiting = namesWhere(running, ({ settings }, name) => sure.includes(name) || settings !== undefined);
  if (waiting.length === 0) return [];
  const perhaps = "only if a parameter waits for a restart";
  if (kSafety > 0)
    return waiting.flatMap((name) =>
      sure.includes(name) ? roundOf(name, due) : [{ do: "restart", on: [name], words: perhaps }],
    );
  const [resized, rebuilt] = [due.resize, due.rebuild].map((given) => waiting.filter((name) => name in given));
  return [
    ...outage(nodes, sure.length > 0 ? "all have started again" : `all have started again, ${perhaps}`),
    ...idle("rebuild", rebuilt!, due.rebuild),
    ...idle("resize", resized!, due.resize),
    ...setUpAgain(rebuilt!),
    { do: "start", on: nodes, what: "all" },
  ];
}

/** The steps by which one node goes and comes back. */
function roundOf(name: string, { resize, rebuild }: Due): Step<Act>[] {
  const on = [name];
  if (!(name in rebuild)) return [name in resize ? { do: "resize", on, words: resize[name] } : { do: "restart", on }];
  return [
    { do: "rebuild", on, words: rebuild[name] },
    ...idle("resize", name in resize ? on : [], resize),
    ...setUpAgain(on),
    { do: "start", on },
  ];
}
