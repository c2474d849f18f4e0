import { assumeStatuses, newHosts, stoppedStatuses, toStoredStatuses } from "../../provider/core/predict";
import type { StatusModel } from "../../provider/member/model";
import type { MemberStatus } from "../../provider/member/status";

/** Returns the core's prediction functions, bound to one datastore's model. */
export const predictionsOf = <Status extends MemberStatus>(model: StatusModel<Status>) => ({
  ...model,
  assume: (members: string[], stored: Record<string, Status | undefined>, leaving?: string[]) =>
    assumeStatuses(model, members, stored, leaving),
  allStopped: (members: string[]) => stoppedStatuses(model, members),
  toStored: (observed: Record<string, Status>) => toStoredStatuses(model, observed),
  newHosts: (members: string[], observed: Record<string, Status>) => newHosts(model, members, observed),
  afterLoss: (others: Record<string, Status>, lost: Record<string, Status> = {}) => model.afterLoss!(others, lost),
});
