import { planRestartRounds, type PlanContext } from "../../member/planContext";
import { namesWhere } from "../../member/status";
import { parallelSteps, type Step } from "../../planning/step";
import type { Shard } from "./shards";
import { isClustered, shardOf, type Status, type Statuses, type RunningStatus } from "./status";

type RestartAction =
  "install" | "mount" | "configure" | "start" | "join" | "restart" | "resize" | "rebuild" | "promote";

interface RestartContext extends Pick<PlanContext<Status>, "counted" | "upgrades" | "pending"> {
  /** The members that must leave and may still be serving. */
  gone: string[];
}

/**
 * Plans the rolling restart of the shard's members that have a pending setting, flavor or image. The replicas restart
 * first, then one of them is promoted, and then the old primary restarts. If no replica stays, a leaving one is
 * promoted temporarily. A primary without slots needs no promotion, and Redis would allow none.
 */
export function planShardRestarts(
  context: RestartContext,
  { members, head }: Shard,
  ownsSlots: boolean,
): Step<RestartAction>[][] {
  const { counted, gone, pending } = context;
  const outdated = namesWhere(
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
  const rounds = planRestartRounds(
    replicas.filter((name) => outdated.includes(name)),
    context,
    rejoinSteps,
  );
  if (!outdated.includes(head)) return rounds;

  const views = new Map(counted);
  const leaving = gone.filter((name) => shardOf(name) === shardOf(head) && isClustered(views.get(name)!));
  const [candidate] = ownsSlots ? sortByReadiness([...replicas, ...leaving], counted) : [];
  const before = parallelSteps("promote", candidate ? [candidate] : []);
  const after = parallelSteps("promote", candidate && !replicas.includes(candidate) ? [head] : []);
  return [
    ...rounds,
    ...planRestartRounds([head], context, rejoinSteps).map((round) => [...before, ...round, ...after]),
  ];
}

/**
 * Sorts promotion candidates, best first. The primary waits for the candidate to catch up, so lag loses no writes. But
 * a disconnected replica would never catch up, and a replica with unsaved data would delay the promotion.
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
