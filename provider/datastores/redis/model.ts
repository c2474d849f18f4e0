import {
  defaultStatusModel,
  pickFieldsSurvivingRestart,
  readyHostStatus,
  type StatusPredictionModel,
} from "../../member/model";
import {
  hasJoinedCluster,
  membersInFailover,
  slotsByPrimary,
  shardOf,
  runningMembers,
  type Status,
  type Statuses,
  type RunningStatus,
} from "./status";
import {
  countSlots,
  divideSlotsEvenly,
  unionSlots,
  complementSlots,
  splitSlots,
  formatSlots,
  type Slots,
} from "./slots/slots";

/** The rules that predict the status of Redis members during `pulumi preview`, which cannot connect to them. */
export const memberStatusModel: StatusPredictionModel<Status> = {
  ...defaultStatusModel,
  healthy: (name, members, last) => ({
    ...healthy(name, members),
    ...(last && "installed" in last && pickFieldsSurvivingRestart(last, ["secured", "left"])),
  }),
  stopped: (name, members) => {
    const { id, role } = healthy(name, members);
    return { is: "down", data: true, id, ...readyHostStatus, secured: true, held: role };
  },
  isClustered: hasJoinedCluster,
  volatileFields: () => ["offset", "memory"],
  settle,
  afterLoss,
};

/**
 * Makes the predicted statuses consistent with each other. Any failover in progress is treated as finished, and every
 * member of the cluster knows the node IDs of all the others.
 */
function settle(assumed: Statuses, observed: Record<string, Status | undefined>): Record<string, Status> {
  const names = assumed.map(([name]) => name);
  const knows = [...new Set([...clusteredNodeIds(assumed), ...previouslyKnownIds(names, observed)])];
  return Object.fromEntries(
    afterFailover(assumed).map(([name, status]) => [
      name,
      status.is === "up" && hasJoinedCluster(status) ? { ...status, knows } : status,
    ]),
  );
}

const clusteredNodeIds = (statuses: Statuses): string[] =>
  runningMembers(statuses)
    .filter(([, view]) => hasJoinedCluster(view))
    .map(([, { id }]) => id);

/** Returns the node IDs that the members listed in `CLUSTER NODES` when they were last queried. */
function previouslyKnownIds(names: string[], observed: Record<string, Status | undefined>): string[] {
  // An unreachable or starting member is given a placeholder ID, so its real ID would look like an unmanaged node.
  if (names.some((name) => observed[name]?.is === "unreachable" || observed[name]?.is === "starting")) return [];
  return names.flatMap((name) =>
    observed[name]?.is === "up" && hasJoinedCluster(observed[name]) ? observed[name].knows : [],
  );
}

/**
 * Returns the statuses as they will be once any failover in progress has ended.
 *
 * One member may have been queried before a failover and another after it. Their shard then appears to have no primary.
 * A preview does not need to know which member really won, so the first one from `membersInFailover` becomes the
 * primary.
 */
function afterFailover(assumed: Statuses): Statuses {
  const candidates = membersInFailover(assumed);
  const newPrimaries = [...new Set(candidates.map(shardOf))].map((shard) =>
    candidates.find((name) => shardOf(name) === shard)!,
  );
  const shares = divideAmong(complementSlots(unionSlots(...slotsByPrimary(assumed).values())), newPrimaries);
  const views = new Map(runningMembers(assumed));
  return assumed.map(([name, status]): [string, Status] => {
    const newPrimary = newPrimaries.find((other) => shardOf(other) === shardOf(name));
    if (newPrimary === undefined || status.is !== "up") return [name, status];
    const { of: _, ...self } = status;
    if (name === newPrimary)
      return [name, { ...self, role: "primary", linked: false, slots: formatSlots(shares.get(newPrimary)!) }];
    return [name, { ...self, role: "replica", of: views.get(newPrimary)!.id, slots: "" }];
  });
}

/** Divides the slots evenly among the named members. */
function divideAmong(slots: Slots, names: string[]): Map<string, Slots> {
  const shares = new Map<string, Slots>();
  let rest = slots;
  names.forEach((name, index) => {
    const [share, others] = splitSlots(rest, Math.ceil(countSlots(rest) / (names.length - index)));
    shares.set(name, share);
    rest = others;
  });
  return shares;
}

/** Returns the status of a healthy member in a cluster in which each shard's first member is its primary. */
function healthy(name: string, members: string[]): RunningStatus {
  const shards = [...new Set(members.map(shardOf))];
  const idOf = (member: string) => `known-${member}`;
  const primary = members.find((other) => shardOf(other) === shardOf(name))!;
  const role =
    name === primary
      ? {
          role: "primary" as const,
          slots: formatSlots(divideSlotsEvenly(shards.length)[shards.indexOf(shardOf(name))]!),
        }
      : { role: "replica" as const, of: idOf(primary), slots: "" };
  return {
    is: "up",
    id: idOf(name),
    linked: name !== primary,
    open: [],
    ok: true,
    knows: members.map(idOf),
    failed: [],
    current: true,
    ...role,
    ...readyHostStatus,
    secured: true,
  };
}

/**
 * Predicts the statuses of the remaining members after the members in `gone` lose their data. The lost nodes are marked
 * as failed. A lost primary is replaced by one of its synced replicas, if it has one.
 */
function afterLoss(others: Record<string, Status>, gone: Record<string, Status>): Record<string, Status> {
  return runningMembers(Object.entries(gone)).reduce((observed, [, lost]) => {
    const candidate = runningMembers(Object.entries(observed)).find(([, { of, linked }]) => of === lost.id && linked);
    return Object.fromEntries(
      Object.entries(observed).map(([name, status]): [string, Status] => {
        if (status.is !== "up" || !status.knows.includes(lost.id)) return [name, status];
        const { of, ...self } = { ...status, failed: [...new Set([...status.failed, lost.id])] };
        if (name === candidate?.[0]) return [name, { ...self, role: "primary", linked: false, slots: lost.slots }];
        return [name, { ...self, ...(of !== undefined && { of: of === lost.id && candidate ? candidate[1].id : of }) }];
      }),
    );
  }, others);
}
