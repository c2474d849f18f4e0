import { planRestartStepsPerMember, type PlanContext } from "../../member/planContext";
import { memberNamesWhere } from "../../member/status";
import { parallelSteps, type Step } from "../../planning/step";
import type { Shard } from "./shards";
import { hasJoinedCluster, shardOf, type Status, type Statuses, type RunningStatus } from "./status";

type RestartAction =
  "install" | "mount" | "configure" | "start" | "join" | "restart" | "resize" | "rebuild" | "promote";

interface RestartContext extends Pick<PlanContext<Status>, "counted" | "upgrades" | "pending"> {
  /** The members that are being removed and are still running, or would start again. */
  gone: string[];
}

/**
 * Plans the rolling restart of one shard, for the members that need a new setting, flavor or image. The replicas
 * restart first. Then one replica is promoted, and the old primary restarts.
 *
 * - If the promoted replica is being removed, the old primary is promoted back after its restart.
 * - A primary without slots restarts without a promotion, because Redis cannot fail over a shard that has no slots.
 */
export function planShardRestarts(
  context: RestartContext,
  { members, head }: Shard,
  ownsSlots: boolean,
): Step<RestartAction>[][] {
  const { counted, gone, pending } = context;
  const outdated = memberNamesWhere(
    counted,
    (status, name) =>
      members.includes(name) &&
      status.is === "up" &&
      (!status.current || name in pending.resize || name in pending.rebuild),
  );
  /** Returns the steps that bring a member back after its server was rebuilt. */
  const rejoinSteps = (name: string): Step<RestartAction>[] => [
    { do: "start", on: [name] },
    { do: "join", on: [name] },
  ];
  const replicas = members.filter((name) => name !== head);
  const rounds = planRestartStepsPerMember(
    replicas.filter((name) => outdated.includes(name)),
    context,
    rejoinSteps,
  );
  if (!outdated.includes(head)) return rounds;

  const views = new Map(counted);
  const leaving = gone.filter((name) => shardOf(name) === shardOf(head) && hasJoinedCluster(views.get(name)!));
  const [candidate] = ownsSlots ? sortByReadiness([...replicas, ...leaving], counted) : [];
  const before = parallelSteps("promote", candidate ? [candidate] : []);
  const after = parallelSteps("promote", candidate && !replicas.includes(candidate) ? [head] : []);
  return [
    ...rounds,
    ...planRestartStepsPerMember([head], context, rejoinSteps).map((round) => [...before, ...round, ...after]),
  ];
}

/**
 * Sorts replicas by how soon they can be promoted, best first. Connected replicas with all data on disk come first.
 * Replicas that are still saving come next, and disconnected ones last. Replication lag is ignored, because the primary
 * waits for the replica to catch up during a manual failover.
 */
function sortByReadiness(names: string[], statuses: Statuses): string[] {
  const views = new Map(statuses);
  const readinessOf = (name: string) => {
    const { linked, unsaved } = views.get(name) as Partial<RunningStatus>;
    if (!linked) return 0;
    return unsaved ? 1 : 2;
  };
  return [...names].sort((a, b) => readinessOf(b) - readinessOf(a));
}
