import { defaultModel, pickPersistentFields, readyHostStatus, type StatusModel } from "../../member/model";
import { namesOf } from "../../member/status";
import { groupOf, hasVolume, roleOf } from "./roles";
import { groupIntoReplicaSets, type ReplicaSet } from "./sets";
import { isServing, runningMembers, type Status, type Statuses, type RunningStatus, type ServerView } from "./status";

/** The functions that predict the status of MongoDB members during `pulumi preview`, without connecting to them. */
export const model: StatusModel<Status> = {
  ...defaultModel,
  healthy: (name, members, last) => ({
    ...healthyStatus(members, name),
    ...(last && "installed" in last && pickPersistentFields(last, ["left"])),
  }),
  isServing,
  // Without a primary the optime does not advance, and the user may need it to choose a member to recover from.
  volatileFields: (status) =>
    status.is === "up" && status.hasNoPrimary ? ["away", "space"] : ["away", "optime", "space"],
  settle: afterElections,
  afterLoss: (others) => afterElections(Object.entries(others)),
};

/** Returns the status that the member `name` has when it is healthy. `names` lists all members of the cluster. */
function healthyStatus(names: string[], name: string): RunningStatus {
  const view = { is: "up" as const, others: [], secured: true, current: true, ...readyHostStatus };
  if (!hasVolume(name)) return { ...view, state: "routes", voters: [] };
  const group = groupOf(name);
  const shards = names.filter((each) => roleOf(each) === "shard").map(groupOf);
  return {
    ...view,
    state: "secondary",
    set: `known-${group}`,
    voters: names.filter((each) => groupOf(each) === group),
    ...(roleOf(name) === "config" && {
      sharding: { shards: Object.fromEntries(shards.map((shard) => [shard, "serves"])), balancer: "on" },
    }),
  };
}

/** Predicts the members' statuses after each replica set has elected a primary and noticed which members are down. */
function afterElections(statuses: Statuses): Record<string, Status> {
  const sets = new Map(groupIntoReplicaSets([], statuses).map((set) => [set.name, set]));
  return Object.fromEntries(
    statuses.map(([name, status]) => {
      const set = sets.get(groupOf(name));
      return [
        name,
        set && status.is === "up" && isServing(status) ? { ...status, ...expectedReplicaSetView(set, name) } : status,
      ];
    }),
  );
}

/**
 * Predicts what a primary or secondary will report about its replica set, such as its own state and the voting members.
 * If the set has no majority, no member is predicted to be primary.
 */
function expectedReplicaSetView({ primary, statuses }: ReplicaSet, name: string): Partial<ServerView> {
  const serving = runningMembers(statuses).filter(([, status]) => isServing(status));
  // Prefer a member that was really observed over one that is only assumed to be healthy.
  const [leader, referenceView] = primary ?? serving.find(([, { set }]) => !set?.startsWith("known-")) ?? serving[0]!;
  const voters = [
    ...new Set([...referenceView.voters, ...namesOf(serving).filter((each) => !referenceView.others.includes(each))]),
  ];
  const away = voters.filter((each) => !namesOf(serving).includes(each));
  const isPrimary = name === leader && away.length < voters.length / 2;
  const { set, others, sharding } = referenceView;
  return {
    ...{ state: isPrimary ? "primary" : "secondary", set, voters, others },
    ...(isPrimary && away.length > 0 && { away }),
    ...(sharding && { sharding }),
  };
}
