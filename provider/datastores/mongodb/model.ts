import {
  defaultStatusModel,
  pickFieldsSurvivingRestart,
  readyHostStatus,
  type StatusPredictionModel,
} from "../../member/model";
import { memberNamesFromStatuses } from "../../member/status";
import { memberGroupNameOf, memberHasDataVolume, roleOf } from "./roles";
import { groupIntoReplicaSets, type ReplicaSet } from "./sets";
import {
  isServingClients,
  runningMembers,
  type Status,
  type Statuses,
  type RunningStatus,
  type ServerReportedState,
} from "./status";

/** The functions that predict the status of MongoDB members during `pulumi preview`, without connecting to them. */
export const memberStatusModel: StatusPredictionModel<Status> = {
  ...defaultStatusModel,
  healthy: (name, members, last) => ({
    ...healthyStatus(members, name),
    ...(last && "installed" in last && pickFieldsSurvivingRestart(last, ["left"])),
  }),
  isServing: isServingClients,
  // Without a primary the optime does not advance, and the user may need it to choose a member to recover from.
  volatileFields: (status) =>
    status.is === "up" && status.hasNoPrimary ? ["away", "space"] : ["away", "optime", "space"],
  settle: afterElections,
  afterLoss: (others) => afterElections(Object.entries(others)),
};

/** Returns the status that the member `name` has when it is healthy. `names` lists all members of the cluster. */
function healthyStatus(names: string[], name: string): RunningStatus {
  const view = { is: "up" as const, others: [], secured: true, current: true, ...readyHostStatus };
  if (!memberHasDataVolume(name)) return { ...view, state: "routes", voters: [] };
  const group = memberGroupNameOf(name);
  const shards = names.filter((each) => roleOf(each) === "shard").map(memberGroupNameOf);
  return {
    ...view,
    state: "secondary",
    set: `known-${group}`,
    voters: names.filter((each) => memberGroupNameOf(each) === group),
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
      const set = sets.get(memberGroupNameOf(name));
      return [
        name,
        set && status.is === "up" && isServingClients(status)
          ? { ...status, ...expectedReplicaSetView(set, name) }
          : status,
      ];
    }),
  );
}

/**
 * Predicts what a primary or secondary will report about its replica set, such as its own state and the voting members.
 * If the set has no majority, no member is predicted to be primary.
 */
function expectedReplicaSetView({ primary, statuses }: ReplicaSet, name: string): Partial<ServerReportedState> {
  const serving = runningMembers(statuses).filter(([, status]) => isServingClients(status));
  // Prefer a member that was really observed over one that is only assumed to be healthy.
  const [leader, referenceView] = primary ?? serving.find(([, { set }]) => !set?.startsWith("known-")) ?? serving[0]!;
  const voters = [
    ...new Set([
      ...referenceView.voters,
      ...memberNamesFromStatuses(serving).filter((each) => !referenceView.others.includes(each)),
    ]),
  ];
  const away = voters.filter((each) => !memberNamesFromStatuses(serving).includes(each));
  const isPrimary = name === leader && away.length < voters.length / 2;
  const { set, others, sharding } = referenceView;
  return {
    ...{ state: isPrimary ? "primary" : "secondary", set, voters, others },
    ...(isPrimary && away.length > 0 && { away }),
    ...(sharding && { sharding }),
  };
}
