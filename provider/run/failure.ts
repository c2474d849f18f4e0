import { isDeepStrictEqual } from "node:util";
import type { AnyDatastore } from "../datastores/datastore";
import { markPendingChanges } from "../core/pending";
import { optionsWithDefaults, type Inputs, type Outputs } from "../document/inputs";
import { errorMessage } from "../errors";
import { isRunCancelled } from "../interruption";
import type { RunContext } from "../member/runContext";
import { storedStatusesOf } from "../member/model";
import type { MemberStatus } from "../member/status";
import { memberNamesOf, type Member } from "../planning/spec";
import { buildClusterOutputs, mergeMemberStatuses } from "./outputs";
import { observeAllMembers } from "./reconcile";
import type { ClusterUpdateRun } from "./run";

/**
 * Builds the error that reports a failed run to Pulumi, with the cluster's partial state. Because the error has an
 * `id`, Pulumi stores its `properties` and calls `update` at the next `pulumi up`. Pulumi prints only its `reasons`.
 */
export async function buildFailureError(run: ClusterUpdateRun, error: unknown): Promise<Error> {
  const { news, olds, datastore, leaving, cluster } = run;
  const reasons = error instanceof AggregateError ? error.errors.map(errorMessage) : [errorMessage(error)];
  const before = olds ? validStoredStatuses(run, olds) : {};
  const unchanged = olds && (await observeWithPreviousOptions(datastore, cluster, olds.options));
  const observed =
    unchanged?.seen ?? (await observeAllMembers(datastore, { ...cluster, ...(isRunCancelled() && { passive: true }) }));
  const known = [...news.members, ...leaving];
  const properties = {
    ...(await buildClusterOutputs(run, "failed", known, mergeMemberStatuses(datastore, before, observed))),
    ...(unchanged && { options: unchanged.options }),
    failure: reasons,
  };
  return Object.assign(new Error(reasons.join("\n"), { cause: error }), {
    id: news.owner.cluster,
    reasons,
    properties,
  });
}

/** Returns the stored member statuses that are still valid after a failed run. */
function validStoredStatuses({ news, leaving }: ClusterUpdateRun, olds: Outputs): Record<string, MemberStatus> {
  const observed = storedStatusesOf(olds);
  // A stored status is invalid if it describes a different server with the same member name.
  const isSameServer = ({ name, server }: Member) =>
    observed[name] !== undefined && olds.known.some((old) => old.name === name && old.server === server);
  // An unreachable member may not have received this run's changes, so treat them as pending.
  const withPendingChanges = markPendingChanges(olds, news);
  return Object.fromEntries([
    ...memberNamesOf({ members: news.members.filter(isSameServer) }).map((name) => [
      name,
      withPendingChanges(name, observed[name]!),
    ]),
    ...memberNamesOf({ members: leaving.filter(isSameServer) }).map((name) => [name, observed[name]!]),
  ]);
}

/**
 * Checks, after a failed run, whether every member still runs with the previous datastore options. If so, returns those
 * options and the members' statuses, to be stored in the state.
 *
 * If the state held the new options, reverting them would make the preview list steps that no member needs.
 */
async function observeWithPreviousOptions(
  datastore: AnyDatastore,
  cluster: RunContext<unknown>,
  previous: Inputs["options"],
): Promise<{ options: Inputs["options"]; seen: Record<string, MemberStatus> } | undefined> {
  const options = optionsWithDefaults(datastore.options.schema, previous);
  if (isDeepStrictEqual(options, cluster.spec.options)) return undefined;
  const observed = await observeAllMembers(datastore, {
    ...cluster,
    spec: { ...cluster.spec, options },
    passive: true,
  });
  const runsWithOptions = (status: MemberStatus) => status.is === "up" && status.configured && status.current;
  return Object.values(observed).every(runsWithOptions) ? { options: previous, seen: observed } : undefined;
}
