import {
  hasPendingServerChange,
  planUpdateStepsPerMember,
  type PlanContext,
  type RestartAction as SharedRestartAction,
} from "../../member/planContext";
import { memberNamesWhere } from "../../member/status";
import { batchRollingUpdateSteps, parallelSteps, type Step } from "../../planning/step";
import { memberHasDataVolume } from "./roles";
import type { ReplicaSet } from "./sets";
import type { ShardingState, Status } from "./status";

type RestartAction = "pause" | SharedRestartAction | "shutdown" | "start" | "resume";

interface RestartContext extends Pick<PlanContext<Status>, "desired" | "staying" | "upgrades" | "pending"> {
  sets: ReplicaSet[];
  sharding?: ShardingState;
}

/** Returns a step that pauses or resumes the balancer through the first router, or no step if `isNeeded` is false. */
export const planBalancerPauseOrResume = <Action extends "pause" | "resume">(
  action: Action,
  members: string[],
  isNeeded: boolean,
): Step<Action>[] =>
  parallelSteps(action, isNeeded ? members.filter((name) => !memberHasDataVolume(name)).slice(0, 1) : []).map(
    (step) => ({
      ...step,
      note: "the balancer",
    }),
  );

/**
 * Plans a rolling restart of the members that need a restart, a resize, a rebuild or an upgrade. The config servers go
 * first, then the shards, then the routers. Up to `maxParallelShards` shards restart at once. The balancer is paused
 * throughout.
 */
export function planRollingRestart(cluster: RestartContext, maxParallelShards: number): Step<RestartAction>[] {
  const { desired, staying, sets, sharding } = cluster;
  const waiting = memberNamesWhere(
    staying,
    (status, name) => status.is === "up" && (!status.current || hasPendingServerChange(cluster, name)),
  );
  const queuesOf = (forShards: boolean) =>
    sets
      .filter(({ isShard }) => isShard === forShards)
      .map((set) => restartRounds(set, waiting, cluster))
      .filter((rounds) => rounds.length > 0);
  const routers = waiting.filter((name) => !memberHasDataVolume(name));
  const steps = [
    ...batchRollingUpdateSteps(queuesOf(false), 1, []),
    ...batchRollingUpdateSteps(queuesOf(true), Math.min(desired.maxUnavailable ?? 1, maxParallelShards), []),
    ...planUpdateStepsPerMember(routers, cluster, startSteps).flatMap((round) =>
      round.filter((step) => step.do !== "mount"),
    ),
  ];
  const balancer = sharding?.balancer ?? "on";
  const isPaused = steps.length > 0 && balancer === "on";
  return [
    ...planBalancerPauseOrResume("pause", desired.members, isPaused),
    ...steps,
    ...planBalancerPauseOrResume("resume", desired.members, isPaused || balancer === "paused"),
  ];
}

const startSteps = (name: string): Step<"start">[] => [{ do: "start", on: [name] }];

/** Plans the rolling restart of one replica set, with one array of steps per member. The primary restarts last. */
function restartRounds(
  { staying, primary }: ReplicaSet,
  waiting: string[],
  cluster: RestartContext,
): Step<RestartAction>[][] {
  const isPrimary = (name: string) => name === primary?.[0];
  const restartOrder = staying
    .filter((name) => waiting.includes(name))
    .sort((a, b) => Number(isPrimary(a)) - Number(isPrimary(b)));
  return planUpdateStepsPerMember(restartOrder, cluster, startSteps).map((round) =>
    round.map((step) =>
      step.do === "restart" && staying.length > 1 && step.on.some(isPrimary)
        ? { ...step, note: "steps down as primary first" }
        : step,
    ),
  );
}
