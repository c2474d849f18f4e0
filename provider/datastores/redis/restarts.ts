import { restartsOf, type PlanContext } from "../../member/planContext";
import { namesWhere } from "../../member/status";
import { together, type Step } from "../../planning/step";
import type { Shard } from "./shards";
import { isIn, shardOf, type Status, type Statuses, type RunningStatus } from "./status";

type Act = "install" | "mount" | "configure" | "start" | "join" | "restart" | "resize" | "rebuild" | "promote";

interface Cluster extends Pick<PlanContext<Status>, "counted" | "upgrades" | "pending"> {
  /** The members that must leave and may still be serving. */
  gone: string[];
}

/**
 * Plans the rolling restart of the shard's members that have a pending setting, flavor or image. The replicas restart
 * first, then one of them is promoted, and then the old primary restarts. If no replica stays, a leaving one is
 * promoted temporarily. A primary without slots needs no promotion, and Redis would allow none.
 */
export function restartShard(cluster: Cluster, { members, head }: Shard, ownsSlots: boolean): Step<Act>[][] {
  const { counted, gone, pending } = cluster;
  const old = namesWhere(
    counted,
    (status, name) =>
      members.includes(name) &&
      status.is === "up" &&
      (!status.current || name in pending.resize || name in pending.rebuild),
  );
  /** Returns the steps that bring a member back after its server was rebuilt. */
  const comesBack = (name: string): Step<Act>[] => [
    { do: "start", on: [name] },
    { do: "join", on: [name] },
  ];
  const replicas = members.filter((name) => name !== head);
  const rounds = restartsOf(
    replicas.filter((name) => old.includes(name)),
    cluster,
    comesBack,
  );
  if (!old.includes(head)) return rounds;

  const views = new Map(counted);
  const leaving = gone.filter((name) => shardOf(name) === shardOf(head) && isIn(views.get(name)!));
  const [heir] = ownsSlots ? byReadiness([...replicas, ...leaving], counted) : [];
  const before = together("promote", heir ? [heir] : []);
  const after = together("promote", heir && !replicas.includes(heir) ? [head] : []);
  return [...rounds, ...restartsOf([head], cluster, comesBack).map((round) => [...before, ...round, ...after])];
}

/**
 * Sorts promotion candidates, best first. The primary waits for the candidate to catch up, so lag loses no writes. But
 * a disconnected replica would never catch up, and a replica with unsaved data would delay the promotion.
 */
function byReadiness(names: string[], statuses: Statuses): string[] {
  const views = new Map(statuses);
  const readinessOf = (name: string) => {
    const { linked, unsaved } = views.get(name) as Partial<RunningStatus>;
    if (!linked) return 0;
    return unsaved ? 1 : 2;
  };
  return [...names].sort((a, b) => readinessOf(b) - readinessOf(a));
}
