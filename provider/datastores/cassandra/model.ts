import {
  defaultStatusModel,
  pickFields,
  pickFieldsSurvivingRestart,
  readyHostStatus,
  type StatusPredictionModel,
} from "../../member/model";
import { authReplicationFactor } from "./seeds";
import { isServing, type Status, type Statuses, type RunningStatus } from "./status";

/** The functions that predict the status of Cassandra members during a preview, without connecting to them. */
export const memberStatusModel: StatusPredictionModel<Status> = {
  ...defaultStatusModel,
  healthy: (name, members, last) => ({
    ...healthyStatus(members, name),
    ...(last && "installed" in last && pickFieldsSurvivingRestart(last, ["surplus", "files"])),
  }),
  afterServerReplaced: (status) => ({
    ...defaultStatusModel.afterServerReplaced(status),
    ...("installed" in status && pickFields(status, ["surplus", "files"])),
  }),
  isServing,
  volatileFields: () => ["space"],
  settle,
  afterLoss,
};

/** Returns the status of a healthy member in a ring of the given members. */
const healthyStatus = (names: string[], name: string): RunningStatus => ({
  is: "up",
  id: `known-${name}`,
  rack: "known",
  state: "normal",
  ring: Object.fromEntries(names.map((each) => [each, "UN"])),
  copies: 1,
  own: authReplicationFactor(names.length),
  current: true,
  ...readyHostStatus,
  secured: true,
});

/**
 * Adjusts the statuses that a preview predicts, so that the serving members agree on who is up:
 * - They see each other as up, even if one of them was briefly down when it was last observed.
 * - They see a member as down if it was observed earlier (`observed`) but has no predicted status (`statuses`).
 */
function settle(statuses: Statuses, observed: Record<string, Status | undefined>): Record<string, Status> {
  const names = statuses.map(([name]) => name);
  const serving = statuses.flatMap(([name, status]) => (isServing(status) ? [name] : []));
  const gone = Object.keys(observed).filter((name) => !names.includes(name));
  return Object.fromEntries(
    statuses.map(([name, status]) => [
      name,
      status.is === "up" && isServing(status)
        ? {
            ...status,
            ring: { ...withStatusCode(gone, "DN", status.ring), ...Object.fromEntries(serving.map(upEntry)) },
          }
        : status,
    ]),
  );
}

const upEntry = (name: string): [string, string] => [name, "UN"];

/** Returns a copy of `ring` in which the named members have this status code. It adds no members. */
const withStatusCode = (names: string[], statusCode: string, ring: RunningStatus["ring"]): RunningStatus["ring"] =>
  Object.fromEntries(
    Object.entries(ring).map(([name, previous]) => [name, names.includes(name) ? statusCode : previous]),
  );

/** Returns the statuses of the remaining members, updated to show the `lost` members as down but still in the ring. */
function afterLoss(others: Record<string, Status>, lost: Record<string, Status>): Record<string, Status> {
  return Object.fromEntries(
    Object.entries(others).map(([name, status]) => [
      name,
      status.is === "up" ? { ...status, ring: withStatusCode(Object.keys(lost), "DN", status.ring) } : status,
    ]),
  );
}
