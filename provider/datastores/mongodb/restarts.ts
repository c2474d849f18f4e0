import { restartsOf, type PlanContext } from "../../member/planContext";
import { namesWhere } from "../../member/status";
import { inBatches, together, type Step } from "../../planning/step";
import { hasVolume } from "./roles";
import type { ReplicaSet } from "./sets";
import type { Sharding, Status } from "./status";

type Act = "pause" | "restart" | "resize" | "rebuild" | "install" | "mount" | "configure" | "start" | "resume";

interface Cluster extends Pick<PlanContext<Status>, "desired" | "staying" | "upgrades" | "pending"> {
  sets: ReplicaSet[];
  sharding?: Sharding;
}

/** Returns the step that pauses or resumes the balancer on the first router, or no step if it is not needed. */
export const balance = <Action extends "pause" | "resume">(
  act: Action,
  members: string[],
  isDue: boolean,
): Step<Action>[] =>
  together(act, isDue ? members.filter((name) => !hasVolume(name)).slice(0, 1) : []).map((step) => ({
    ...step,
    note: "the balancer",
  }));

/**
 * Plans a rolling restart of the members with a pending restart, resize or rebuild: first the config servers, then the
 * shards (up to `maxParallelShards` at once), then the routers. The balancer is paused in the meantime.
 */
export function changeInTurn(cluster: Cluster, most: number): Step<Act>[] {
  const { desired, staying, pending, sets, sharding } = cluster;
  const waiting = namesWhere(
    staying,
    (status, name) => status.is === "up" && (!status.current || name in pending.resize || name in pending.rebuild),
  );
  const queuesOf = (ofShards: boolean) =>
    sets
      .filter(({ isShard }) => isShard === ofShards)
      .map((set) => roundsOf(set, waiting, cluster))
      .filter((rounds) => rounds.length > 0);
  const routers = waiting.filter((name) => !hasVolume(name));
  const steps = [
    ...inBatches(queuesOf(false), 1, []),
    ...inBatches(queuesOf(true), Math.min(desired.maxUnavailable ?? 1, most), []),
    ...restartsOf(routers, cluster, comesBack).flatMap((round) => round.filter((step) => step.do !== "mount")),
  ];
  const balancer = sharding?.balancer ?? "on";
  const isPaused = steps.length > 0 && balancer === "on";
  return [
    ...balance("pause", desired.members, isPaused),
    ...steps,
    ...balance("resume", desired.members, isPaused || balancer === "paused"),
  ];
}

const comesBack = (name: string): Step<"start">[] => [{ do: "start", on: [name] }];

/** Returns the rounds of steps that restart a replica set's members. The primary goes last, after it steps down. */
function roundsOf({ staying, primary }: ReplicaSet, waiting: string[], cluster: Cluster): Step<Act>[][] {
  const isLast = (name: string) => name === primary?.[0];
  const inTurn = staying.filter((name) => waiting.includes(name)).sort((a, b) => Number(isLast(a)) - Number(isLast(b)));
  return restartsOf(inTurn, cluster, comesBack).map((round) =>
    round.map((step) =>
      step.do === "restart" && staying.length > 1 && step.on.some(isLast)
        ? { ...step, note: "steps down as primary first" }
        : step,
    ),
  );
}
