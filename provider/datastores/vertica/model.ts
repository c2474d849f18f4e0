import {
  defaultStatusModel,
  pickFieldsSurvivingRestart,
  readyHostStatus,
  type StatusPredictionModel,
} from "../../member/model";
import type { Statuses } from "../../member/status";
import { holdsData, type Status, type RunningStatus } from "./status";

/** The functions that predict the status of Vertica members during a preview, without connecting to them. */
export const memberStatusModel: StatusPredictionModel<Status> = {
  ...defaultStatusModel,
  healthy: (_, members, last) => ({
    ...healthyStatus(members),
    ...(last && "installed" in last && pickFieldsSurvivingRestart(last, ["release"])),
  }),
  stopped: (_, members) => ({ is: "down", data: true, ...enrolledHostStatus(members), held: true }),
  holdsData,
  // An administration tool that is running now has ended by the next run.
  volatileFields: () => ["busy"],
  settle,
};

/** Returns the status of a host on which Vertica is fully installed and set up. `names` lists the cluster's members. */
const enrolledHostStatus = (names: string[]) => ({
  ...readyHostStatus,
  enrolled: true as const,
  hosts: names,
  listed: names,
});

/** Returns the status of a healthy, up-to-date member of a database with the given members. */
const healthyStatus = (names: string[]): RunningStatus => ({
  is: "up",
  nodes: Object.fromEntries(names.map((name) => [name, "UP"])),
  ephemeral: [],
  tuned: true,
  secured: true,
  current: true,
  ...enrolledHostStatus(names),
});

/** Adjusts the statuses that a preview predicts, so that all running nodes see each other as up. */
function settle(statuses: Statuses<Status>): Record<string, Status> {
  const running = Object.fromEntries(statuses.flatMap(([name, { is }]) => (is === "up" ? [[name, "UP"]] : [])));
  return Object.fromEntries(
    statuses.map(([name, status]) => [
      name,
      status.is === "up" ? { ...status, nodes: { ...status.nodes, ...(running as RunningStatus["nodes"]) } } : status,
    ]),
  );
}
