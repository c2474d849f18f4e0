import { isDeepStrictEqual } from "node:util";
import type { dynamic } from "@pulumi/pulumi";
import { changed, unknownMembers, type Document, type Raw } from "../document/changes";
import { argument, argumentsOf, print } from "./words";
import { byName } from "../datastores";
import { doubtful } from "./unknownSettings";
import type { Refused } from "../errors";
import { forecast } from "./forecast";
import { optionsOf, type Outputs } from "../document/inputs";
import { interruptedRuns } from "../document/journal";
import { differing, hasUnknown, isUnknown } from "../document/unknowns";

/** The inputs that may change while a cluster is in maintenance. */
const whileMaintained = ["maintenance", "deletionProtection", "access", "rollout", "cloud", "resource"];

/**
 * The inputs that may change while a cluster is stopped or being stopped. Any other change needs running databases to
 * verify it.
 */
const whileStopped = ["state", ...whileMaintained];

/** The inputs that do not affect the members. */
const besideGuests = ["deletionProtection", "rollout", "resource"];

/**
 * Returns whether an update can be applied without connecting to any member. This is always true in maintenance. After
 * a failed run, a change of `access` or `cloud` does need a run, because it may fix the cause of the failure.
 */
export function needsNoGuest(olds: Outputs, news: Raw, keys: string[]): boolean {
  if (news.maintenance === true) return true;
  if (interruptedRuns(olds, news).length > 0) return false;
  const allowed = olds.status === "failed" ? besideGuests : [...besideGuests, "access", "cloud"];
  return keys.length > 0 && keys.every((key) => allowed.includes(key));
}

/**
 * The clusters that this process has refreshed. A value is true until the engine requests the diff that follows each
 * refresh.
 */
const refreshed = new Map<string, boolean>();
export const noteRefresh = (cluster: string): void => void refreshed.set(cluster, true);
export const wasRefreshed = (cluster: string): boolean => refreshed.has(cluster);

/**
 * Serves Pulumi's diff and prints the planned steps. The engine computes the detailed diff of the inputs itself.
 *
 * A refusal fails a preview, but during a refresh it is only printed as a finding. Immutable options are enforced here
 * because `check` does not know the status: users must be able to correct an option that made the creation fail.
 */
export async function diff(id: string, olds: Outputs, news: Raw): Promise<dynamic.DiffResult> {
  const ofRefresh = refreshed.get(id) === true;
  if (ofRefresh) refreshed.set(id, false);
  if (unknownMembers(news)) return {};
  const cluster = olds.owner.cluster;
  const keys = changed(olds, news);
  const forbidden = forbiddenChange(olds, news, keys);
  if (forbidden) refuse(forbidden);
  const { lines, refused } = forecast(olds, news as Document);
  const isUntouched = needsNoGuest(olds, news, keys);
  if (refused && !ofRefresh && !isUntouched) refuse(refusedByPlan(cluster, refused));
  const steps = isUntouched && !refused ? lines.map((line) => `deferred to the next run: ${line}`) : lines;
  print(olds, [...unfinished(olds, news), ...doubtful(news, olds), ...steps, ...unknownYet(olds, news)]);
  // The engine reports a refresh as a change only if the provider says so. Changed outputs are not enough.
  if (ofRefresh && olds.status !== "ready") return { changes: true };
  return news.maintenance === true ? {} : changesOf(olds, news, { keys, lines });
}

/** Returns whether the stored status alone requires a run. A stopped cluster's servers may be powered off. */
export const needsRun = ({ status, state }: Outputs): boolean =>
  status === "failed" || (status === "unreachable" && state !== "stopped");

/** Returns the diff result for the cases in which the engine's own comparison of the inputs is not enough. */
function changesOf(olds: Outputs, news: Raw, { keys, lines }: { keys: string[]; lines: string[] }): dynamic.DiffResult {
  // A refresh clears the engine's record of a failed run, and the engine does not know that a member was found down.
  const toDo = needsRun(olds) || (lines.length > 0 && keys.length === 0);
  if (toDo) return { changes: true };
  // A changed OpenStack login does not affect the cluster, but the engine compares all inputs and would update it.
  return keys.length === 0 && !isDeepStrictEqual(olds.login, news.login) ? { changes: false } : {};
}

/**
 * Returns a notice if the last run was interrupted or failed, or if the last refresh reached no member. It includes the
 * cause of a failure, which may fail the next run too.
 */
function unfinished(olds: Outputs, news: Raw): string[] {
  if (interruptedRuns(olds, news).length > 0)
    return ["the last run was interrupted; this one observes the members first, so its steps may differ from these"];
  const { status, failure = [] } = olds;
  if (status === "unreachable") return ["warning: the last refresh could not reach any member"];
  if (status !== "failed") return [];
  const why = failure.length === 0 ? "" : `: ${failure.join("; ").replace(/\s*\n\s*/g, " ")}`;
  return [`the last run failed${why}; this run continues from the observed state`];
}

/** Returns a notice that lists the arguments whose values are still unknown, so that the preview omits their steps. */
function unknownYet(olds: Outputs, news: Raw): string[] {
  const later = unknownArguments(olds, news);
  return later.length === 0
    ? []
    : [
        `${later.join(", ")}: unknown until other resources are created, ` +
          "so this preview omits the resulting steps, which may include restarts",
      ];
}

/** Returns the reason for refusing a change that is forbidden regardless of the members' state. */
export const forbiddenChange = (olds: Outputs, news: Raw, keys: string[]): string | undefined =>
  changedForEver(olds, news) ?? changedInMaintenance(olds, news, keys) ?? changedWhileStopped(olds, news, keys);

/** Returns the reason for refusing a change to options that are immutable once the cluster has been created. */
function changedForEver(olds: Outputs, news: Raw): string | undefined {
  if (olds.status === "failed") return undefined;
  const { cluster } = olds.owner;
  const { immutable, checkChange, schema } = byName(olds.datastore).options;
  const why = hasUnknown(news.options)
    ? undefined
    : checkChange?.(optionsOf(schema, olds.options), optionsOf(schema, (news as Document).options));
  if (why !== undefined) return `${cluster}: ${why}`;
  const changed = differing(olds.options, news.options).filter((key) => immutable.includes(key));
  if (changed.length === 0) return undefined;
  const given = changed.map((key) => argument(olds, `options.${key}`)).join(", ");
  return `${cluster}: cannot change ${given} on an existing cluster. Revert the change`;
}

function changedInMaintenance(olds: Outputs, news: Raw, keys: string[]): string | undefined {
  const others = keys.filter((key) => !whileMaintained.includes(key));
  if (news.maintenance !== true || others.length === 0) return undefined;
  return (
    `${olds.owner.cluster}: cannot change ${argumentsOf(olds, news, others).join(", ")} while the cluster is in maintenance. ` +
    "Set maintenance to false together with this change, or revert the change"
  );
}

function changedWhileStopped(olds: Outputs, news: Raw, keys: string[]): string | undefined {
  const others = keys.filter((key) => !whileStopped.includes(key));
  if (news.state !== "stopped" || others.length === 0) return undefined;
  const [now, instead] =
    olds.state === "stopped"
      ? ["stopped", "Set state to running together with this change"]
      : ["being stopped", "Apply this change first in a separate run"];
  return (
    `${olds.owner.cluster}: cannot change ${argumentsOf(olds, news, others).join(", ")} while the cluster is ${now}. ` +
    `${instead}, or revert the change`
  );
}

export const refusedByPlan = (cluster: string, { message }: Refused): string =>
  `${cluster}: ${message} This is based on the last observed state. After you fix the problem, run \`pulumi refresh\`.`;

/** Returns the names of the arguments that affect the plan and whose values are still unknown. */
function unknownArguments(olds: Outputs, news: Raw): string[] {
  const parts = (key: "options" | "servers") =>
    isUnknown(news[key])
      ? [key]
      : Object.entries(news[key] as Raw)
          .filter(([, value]) => hasUnknown(value))
          .map(([part]) => part);
  const names: Record<string, string> = {
    volumeSize: "volume.size",
    volumeType: "volume.type",
    publicKey: "access.privateKey",
  };
  return [...parts("options"), ...parts("servers").map((part) => names[part] ?? part)].map((part) =>
    argument(olds, part),
  );
}

/** Throws an error without a stack trace, because Pulumi would print the trace next to the user's message. */
export function refuse(message: string): never {
  throw Object.assign(new Error(message), { stack: "" });
}
