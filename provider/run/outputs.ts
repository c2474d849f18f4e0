import type { BackupStatus } from "../backup/support";
import { toStoredStatuses } from "../core/predict";
import type { AnyDatastore } from "../datastores/datastore";
import type { BackupHistory } from "../document/backup";
import type { RawProperties } from "../document/changes";
import type { Outputs } from "../document/inputs";
import { toPlainJson } from "../document/unknowns";
import { unreachableReason } from "../member/model";
import type { MemberStatus } from "../member/status";
import { memberNamesOf, type Member } from "../planning/spec";
import type { ClusterUpdateRun } from "./run";
import { placementWarnings } from "./warnings";

export type StoredMemberStatuses = Pick<Outputs, "seen" | "unreached">;

/** Merges newly observed member statuses with the stored ones. An unreachable member keeps its stored status. */
export function mergeMemberStatuses(
  datastore: AnyDatastore,
  before: Record<string, unknown>,
  now: Record<string, MemberStatus>,
): StoredMemberStatuses {
  const unreached = Object.keys(now).filter((name) => unreachableReason(now[name]!) !== undefined);
  return {
    seen: Object.fromEntries(
      Object.entries(toStoredStatuses(datastore.model, now)).map(([name, status]) => [
        name,
        unreached.includes(name) ? (before[name] ?? status) : status,
      ]),
    ),
    unreached,
  };
}

/** Moves the record of a finished restore from the members' statuses into the cluster's history. */
function withRestoreResult(history: BackupHistory, seen: Outputs["seen"]) {
  const statuses = Object.entries(seen as Record<string, BackupStatus>);
  const finished = statuses.find(([, { restore }]) => restore?.done.includes("finish-restore"))?.[1].restore;
  if (!finished) return { history, seen };
  return {
    history: { ...history, restoring: undefined, restored: finished.summary },
    seen: Object.fromEntries(statuses.map(([name, status]) => [name, { ...status, restore: undefined }])),
  };
}

/** Returns the outputs that Pulumi stores after a run. `known` lists the members that exist or may still exist. */
export async function buildClusterOutputs(
  run: ClusterUpdateRun,
  status: Outputs["status"],
  known: Member[],
  observation: StoredMemberStatuses,
): Promise<RawProperties> {
  const { raw, news, olds, former, guests, cloud, machines } = run;
  const { seen, history } = withRestoreResult(run.history, observation.seen);
  return toPlainJson({
    ...raw,
    ...history,
    unfinished: undefined,
    stateVersion: 1,
    status,
    known,
    seen: Object.fromEntries(memberNamesOf({ members: known }).map((name) => [name, seen[name]])),
    unreached: observation.unreached,
    ...machines.given,
    warnings: await placementWarnings(news, cloud, olds?.warnings),
    // The members of a lost region may return.
    pins: { ...(news.regions?.lost && olds?.pins), ...(await guests.pinsToStore(known)) },
    ...(status === "failed" && former.length > 0 && { formerKeys: former }),
  });
}
