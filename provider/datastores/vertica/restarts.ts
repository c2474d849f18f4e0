import { memberNamesWhere } from "../../member/status";
import { stepsToChangeIdleServers, parallelSteps, type Step } from "../../planning/step";
import { noServerChanges, type PendingServerChanges } from "../../planning/spec";
import type { PlanInput } from "./rules";
import { runningMembers } from "./status";

type RestartAction = "restart" | "resize" | "rebuild" | "install" | "mount" | "configure" | "enrol" | "start" | "hold";

/**
 * Returns the step that shuts down the whole database. `until` tells users in the preview when the outage ends, such as
 * "all nodes have restarted".
 */
export const planDatabaseShutdown = (nodes: string[], until: string): Step<"hold">[] => [
  { do: "hold", on: nodes, note: `outage: the database is down until ${until}` },
];

/** Returns the steps that set up members again after their servers were rebuilt from a new image. */
const stepsAfterRebuild = (names: string[]): Step<RestartAction>[] =>
  (["install", "mount", "configure", "enrol"] as const).flatMap((action) => parallelSteps(action, names));

/**
 * Plans the pending restarts, resizes and rebuilds of running members. They normally happen one node at a time. With a
 * K-safety of 0, the whole database is stopped instead. `nodes` lists the database's nodes, including newly added ones.
 */
export function planRestarts(
  { wanted: desired, staying }: PlanInput,
  nodes: string[],
  kSafety: number,
): Step<RestartAction>[] {
  const { pending = noServerChanges } = desired;
  const running = runningMembers(staying);
  const mustRestart = memberNamesWhere(
    running,
    ({ current }, name) => !current || name in pending.resize || name in pending.rebuild,
  );
  const mayRestart = memberNamesWhere(
    running,
    ({ settings }, name) => mustRestart.includes(name) || settings !== undefined,
  );
  if (mayRestart.length === 0) return [];
  const condition = "only if a parameter needs a restart";
  if (kSafety > 0)
    return mayRestart.flatMap((name) =>
      mustRestart.includes(name) ? planNodeRestart(name, pending) : [{ do: "restart", on: [name], note: condition }],
    );
  const [resized, rebuilt] = [pending.resize, pending.rebuild].map((changes) =>
    mayRestart.filter((name) => name in changes),
  );
  return [
    ...planDatabaseShutdown(
      nodes,
      mustRestart.length > 0 ? "all nodes have restarted" : `all nodes have restarted, ${condition}`,
    ),
    ...stepsToChangeIdleServers("rebuild", rebuilt!, pending.rebuild),
    ...stepsToChangeIdleServers("resize", resized!, pending.resize),
    ...stepsAfterRebuild(rebuilt!),
    { do: "start", on: nodes, argument: "all" },
  ];
}

/** Returns the steps that restart, resize or rebuild one node and bring it back. */
function planNodeRestart(name: string, { resize, rebuild }: PendingServerChanges): Step<RestartAction>[] {
  const on = [name];
  if (!(name in rebuild)) return [name in resize ? { do: "resize", on, note: resize[name] } : { do: "restart", on }];
  return [
    { do: "rebuild", on, note: rebuild[name] },
    ...stepsToChangeIdleServers("resize", name in resize ? on : [], resize),
    ...stepsAfterRebuild(on),
    { do: "start", on },
  ];
}
