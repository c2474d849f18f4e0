import { isDeepStrictEqual } from "node:util";
import type { dynamic } from "@pulumi/pulumi";
import { changedProperties, hasUnknownMembers, type InputsForPlanning, type RawProperties } from "../document/changes";
import { checkRestoreIsForNewCluster } from "./backups";
import { toUserArgumentName, changedArgumentNames, printPreviewLines } from "./messages";
import { datastoreByName } from "../datastores";
import { unknownSettingWarnings } from "./unknownSettings";
import type { Refused } from "../errors";
import { notRebuildableNotices, withObservedServers } from "./observedServers";
import { previewPlan } from "./previewPlan";
import { optionsWithDefaults, type Outputs } from "../document/inputs";
import { interruptedRuns } from "../document/journal";
import { differingKeys, hasUnknown, isUnknown } from "../document/unknowns";

/** The inputs that may change while a cluster is in maintenance. */
const mutableInMaintenance = [
  "maintenance",
  "deletionProtection",
  "access",
  "rollout",
  "cloud",
  "resource",
  "skipFinalBackup",
  "restoreFrom",
];

/**
 * The inputs that may change while a cluster is stopped or being stopped. Other changes are refused, because they can
 * be verified only while the databases run.
 */
const mutableWhileStopped = ["state", ...mutableInMaintenance];

/** The inputs that do not affect the members. */
const irrelevantToMembers = ["deletionProtection", "rollout", "resource", "skipFinalBackup"];

/**
 * Returns whether an update can be applied without connecting to any member. `keys` lists the changed inputs. The
 * first matching rule applies:
 * 1. A cluster in maintenance needs no connection.
 * 2. A run that follows an interrupted run needs a connection.
 * 3. A change needs no connection if it affects only `irrelevantToMembers`, `access`, `cloud` and `restoreFrom`. After
 *    a failed run, the last three do need one, because changing them may fix the failure.
 */
export function canUpdateWithoutSsh(olds: Outputs, news: RawProperties, keys: string[]): boolean {
  if (news.maintenance === true) return true;
  if (interruptedRuns(olds, news).length > 0) return false;
  const allowed =
    olds.status === "failed" ? irrelevantToMembers : [...irrelevantToMembers, "access", "cloud", "restoreFrom"];
  return keys.length > 0 && keys.every((key) => allowed.includes(key));
}

/**
 * The clusters that this process has refreshed. Pulumi calls `diff` once after each refresh. A cluster maps to true
 * while that call is still to come, and to false afterwards.
 */
const refreshed = new Map<string, boolean>();
export const markClusterRefreshed = (cluster: string): void => void refreshed.set(cluster, true);
export const wasClusterRefreshed = (cluster: string): boolean => refreshed.has(cluster);

/**
 * Implements Pulumi's `diff` for the Cluster resource: prints the planned steps, and throws if the change is refused.
 * The result lists no changed properties, because Pulumi compares the inputs itself.
 */
export async function diffCluster(id: string, olds: Outputs, news: RawProperties): Promise<dynamic.DiffResult> {
  const isAfterRefresh = refreshed.get(id) === true;
  if (isAfterRefresh) refreshed.set(id, false);
  if (hasUnknownMembers(news)) return {};
  const cluster = olds.owner.cluster;
  const keys = changedProperties(olds, news);
  // Immutable options are enforced here, because `check` cannot see whether the last run failed. After a failed
  // creation, users must be able to correct the option that caused the failure.
  const forbidden = checkForbiddenChange(olds, news, keys);
  if (forbidden) throwWithoutStackTrace(forbidden);
  const observed = await withObservedServers(olds, news);
  const { lines, refused } = previewPlan(observed, news as InputsForPlanning);
  const skipsMembers = canUpdateWithoutSsh(olds, news, keys);
  // A refused plan must not fail a refresh, so the refusal is then only printed.
  if (refused && !isAfterRefresh && !skipsMembers) throwWithoutStackTrace(formatPlanRefusal(cluster, refused));
  const steps = skipsMembers && !refused ? lines.map((line) => `deferred to the next run: ${line}`) : lines;
  printPreviewLines(olds, [
    ...lastRunNotices(olds, news),
    ...unknownSettingWarnings(news, olds),
    ...steps,
    ...notRebuildableNotices(observed),
    ...unknownArgumentNotices(olds, news),
  ]);
  // The engine reports a refresh as a change only if the provider says so. Changed outputs are not enough.
  if (isAfterRefresh && olds.status !== "ready") return { changes: true };
  return news.maintenance === true ? {} : diffOverride(olds, news, { keys, lines });
}

/**
 * Returns whether a cluster needs an update even if no input changed, because it is `failed` or `unreachable`. A
 * stopped cluster may be unreachable, because its servers may be powered off.
 */
export const statusRequiresUpdate = ({ status, state }: Outputs): boolean =>
  status === "failed" || (status === "unreachable" && state !== "stopped");

/**
 * Overrides Pulumi's decision whether to update the cluster. Returns `{}` to leave the decision to Pulumi.
 * - Forces an update if the cluster has work to do, even though no input changed.
 * - Suppresses the update if only the OpenStack login changed.
 */
function diffOverride(
  olds: Outputs,
  news: RawProperties,
  { keys, lines }: { keys: string[]; lines: string[] },
): dynamic.DiffResult {
  // A refresh clears the engine's record of a failed run, and the engine does not know that a member was found down.
  const hasWork = statusRequiresUpdate(olds) || (lines.length > 0 && keys.length === 0);
  if (hasWork) return { changes: true };
  // A changed OpenStack login does not affect the cluster, but the engine compares all inputs and would update it.
  return keys.length === 0 && !isDeepStrictEqual(olds.login, news.login) ? { changes: false } : {};
}

/**
 * Returns a preview notice if the last run was interrupted or failed, or if the last refresh reached no member. The
 * notice of a failed run includes the error, because the same problem may fail the next run.
 */
function lastRunNotices(olds: Outputs, news: RawProperties): string[] {
  if (interruptedRuns(olds, news).length > 0)
    return ["the last run was interrupted; this one observes the members first, so its steps may differ from these"];
  const { status, failure = [] } = olds;
  if (status === "unreachable") return ["warning: the last refresh could not reach any member"];
  if (status !== "failed") return [];
  const cause = failure.length === 0 ? "" : `: ${failure.join("; ").replace(/\s*\n\s*/g, " ")}`;
  return [`the last run failed${cause}; this run continues from the observed state`];
}

/** Returns a preview notice that lists the arguments with unknown values, and says that their steps are not shown. */
function unknownArgumentNotices(olds: Outputs, news: RawProperties): string[] {
  const unknownNames = unknownArguments(olds, news);
  return unknownNames.length === 0
    ? []
    : [
        `${unknownNames.join(", ")}: unknown until other resources are created, ` +
          "so this preview omits the resulting steps, which may include restarts",
      ];
}

/**
 * Returns an error message if a change alters an immutable option, or is not allowed while the cluster is stopped or in
 * maintenance.
 */
export const checkForbiddenChange = (olds: Outputs, news: RawProperties, keys: string[]): string | undefined =>
  checkImmutableOptions(olds, news) ??
  checkRestoreIsForNewCluster(olds, news) ??
  checkChangeInMaintenance(olds, news, keys) ??
  checkChangeWhileStopped(olds, news, keys);

/** Returns the reason for refusing a change to options that are immutable once the cluster has been created. */
function checkImmutableOptions(olds: Outputs, news: RawProperties): string | undefined {
  if (olds.status === "failed") return undefined;
  const { cluster } = olds.owner;
  const { immutable, checkChange, schema } = datastoreByName(olds.datastore).options;
  const cause = hasUnknown(news.options)
    ? undefined
    : checkChange?.(
        optionsWithDefaults(schema, olds.options),
        optionsWithDefaults(schema, (news as InputsForPlanning).options),
      );
  if (cause !== undefined) return `${cluster}: ${cause}`;
  const changed = differingKeys(olds.options, news.options).filter((key) => immutable.includes(key));
  if (changed.length === 0) return undefined;
  const argumentList = changed.map((key) => toUserArgumentName(olds, `options.${key}`)).join(", ");
  return `${cluster}: cannot change ${argumentList} on an existing cluster. Revert the change`;
}

function checkChangeInMaintenance(olds: Outputs, news: RawProperties, keys: string[]): string | undefined {
  const forbiddenKeys = keys.filter((key) => !mutableInMaintenance.includes(key));
  if (news.maintenance !== true || forbiddenKeys.length === 0) return undefined;
  return (
    `${olds.owner.cluster}: cannot change ${changedArgumentNames(olds, news, forbiddenKeys).join(", ")} while the cluster is in maintenance. ` +
    "Set maintenance to false together with this change, or revert the change"
  );
}

function checkChangeWhileStopped(olds: Outputs, news: RawProperties, keys: string[]): string | undefined {
  const forbiddenKeys = keys.filter((key) => !mutableWhileStopped.includes(key));
  if (news.state !== "stopped" || forbiddenKeys.length === 0) return undefined;
  const [condition, remedy] =
    olds.state === "stopped"
      ? ["stopped", "Set state to running together with this change"]
      : ["being stopped", "Apply this change first in a separate run"];
  return (
    `${olds.owner.cluster}: cannot change ${changedArgumentNames(olds, news, forbiddenKeys).join(", ")} while the cluster is ${condition}. ` +
    `${remedy}, or revert the change`
  );
}

export const formatPlanRefusal = (cluster: string, { message }: Refused): string =>
  `${cluster}: ${message} This is based on the last observed state. After you fix the problem, run \`pulumi refresh\`.`;

/** Returns the names of the arguments that affect the plan and whose values are still unknown. */
function unknownArguments(olds: Outputs, news: RawProperties): string[] {
  const parts = (key: "options" | "servers") =>
    isUnknown(news[key])
      ? [key]
      : Object.entries(news[key] as RawProperties)
          .filter(([, value]) => hasUnknown(value))
          .map(([part]) => part);
  const names: Record<string, string> = {
    volumeSize: "volume.size",
    volumeType: "volume.type",
    publicKey: "access.privateKey",
  };
  return [...parts("options"), ...parts("servers").map((part) => names[part] ?? part)].map((part) =>
    toUserArgumentName(olds, part),
  );
}

/** Throws an error without a stack trace, because Pulumi would print the trace next to the user's message. */
export function throwWithoutStackTrace(message: string): never {
  throw Object.assign(new Error(message), { stack: "" });
}
