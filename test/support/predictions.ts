import {
  predictMemberStatuses,
  selectMembersForPreflight,
  predictStoppedStatuses,
  toStoredStatuses,
} from "../../provider/core/predict";
import type { StatusPredictionModel } from "../../provider/member/model";
import type { MemberStatus } from "../../provider/member/status";

/** Returns the core's prediction functions, bound to one datastore's model. */
export const predictionsOf = <Status extends MemberStatus>(model: StatusPredictionModel<Status>) => ({
  ...model,
  assume: (members: string[], stored: Record<string, Status | undefined>, leaving?: string[]) =>
    predictMemberStatuses(model, members, stored, leaving),
  allStopped: (members: string[]) => predictStoppedStatuses(model, members),
  toStored: (observed: Record<string, Status>) => toStoredStatuses(model, observed),
  newHosts: (members: string[], observed: Record<string, Status>) =>
    selectMembersForPreflight(model, members, observed),
  afterLoss: (others: Record<string, Status>, lost: Record<string, Status> = {}) => model.afterLoss!(others, lost),
});
