import { restartsOf, type PlanContext } from "../../member/planContext";
import { namesWhere } from "../../member/status";
import { together, type Step } from "../../planning/step";
import type { Shard } from "./shards";
import { isIn, shardOf, type Status, type Statuses, type RunningStatus } from "./status";

type Act = "install" | "mount" | "configure" | "start" | "join" | "restart" | "resize" | "rebuild" | "promote";

interface Cluster extends Pick<PlanContext<Status>, "counted" | "upgrades" | "pending"> {
  /** Members that are to leave and may still serve. */
  gone: string[];
}

/**
 * Rounds in which a shard's members are restarted: replicas, then one of them takes over, then who was primary: where a
 * setting, another flavor or image waits for that. Where none stays, one that leaves takes over for as long. From a
 * primary that owns no slots yet nobody can take over, and nobody needs to.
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
  /** How a member comes back whose server has a new disk. */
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
 * Members in the order in which they may take over. Their primary waits for who does, so it loses nothing however far
 * behind that one is: but one that has no link would be waited for in vain, and one whose disk has not all yet for long.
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
