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

/** What may change of a cluster in maintenance. */
const whileMaintained = ["maintenance", "deletionProtection", "access", "rollout", "cloud", "resource"];

/**
 * What may change of a cluster that is stopped, while it stays so or is being stopped: all else would have to be proven
 * by databases that run.
 */
const whileStopped = ["state", ...whileMaintained];

/** What is of no account to the guests. */
const besideGuests = ["deletionProtection", "rollout", "resource"];

/**
 * What may change without a look at the guests: in maintenance nothing else. Of a cluster that did not come up, access
 * may be just what was wrong.
 */
export function needsNoGuest(olds: Outputs, news: Raw, keys: string[]): boolean {
  if (news.maintenance === true) return true;
  if (interruptedRuns(olds, news).length > 0) return false;
  const allowed = olds.status === "failed" ? besideGuests : [...besideGuests, "access", "cloud"];
  return keys.length > 0 && keys.every((key) => allowed.includes(key));
}

/**
 * Clusters that this run has refreshed; false once the engine has asked for the difference, as it does after each
 * refresh.
 */
const refreshed = new Map<string, boolean>();
export const noteRefresh = (cluster: string): void => void refreshed.set(cluster, true);
export const wasRefreshed = (cluster: string): boolean => refreshed.has(cluster);

/**
 * Prints the forecast of an update. A refusal fails a preview, but no refresh: there it is what was found. The engine
 * itself compares the inputs, minimally and in detail. Options are refused here and not in `check`, which does not know
 * the status: a setting that kept a cluster from being created must be mendable.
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
  const steps = isUntouched && !refused ? lines.map((line) => `left for the next run: ${line}`) : lines;
  print(olds, [...unfinished(olds, news), ...doubtful(news, olds), ...steps, ...unknownYet(olds, news)]);
  // The engine reports a refresh as a change only if it is told so. Outputs that differ are not enough.
  if (ofRefresh && olds.status !== "ready") return { changes: true };
  return news.maintenance === true ? {} : changesOf(olds, news, { keys, lines });
}

/** Whether the stored status alone calls for a run. The servers of a stopped cluster may be switched off. */
export const needsRun = ({ status, state }: Outputs): boolean =>
  status === "failed" || (status === "unreachable" && state !== "stopped");

/** What the engine is told beside the difference of the inputs, which it finds itself. */
function changesOf(olds: Outputs, news: Raw, { keys, lines }: { keys: string[]; lines: string[] }): dynamic.DiffResult {
  // A refresh clears the engine's own memory of a failed run, and knows nothing of a member that it saw down.
  const toDo = needsRun(olds) || (lines.length > 0 && keys.length === 0);
  if (toDo) return { changes: true };
  // Another login is none of the cluster's: the engine, which compares all inputs, would update it for that.
  return keys.length === 0 && !isDeepStrictEqual(olds.login, news.login) ? { changes: false } : {};
}

/** Says that the last run failed, and why: that may end the next run too, unless it was mended. */
function unfinished(olds: Outputs, news: Raw): string[] {
  if (interruptedRuns(olds, news).length > 0)
    return ["the last run was interrupted; this one observes the members first, so it may need other steps than these"];
  const { status, failure = [] } = olds;
  if (status === "unreachable") return ["warning: the last refresh reached no member"];
  if (status !== "failed") return [];
  const why = failure.length === 0 ? "" : `: ${failure.join("; ").replace(/\s*\n\s*/g, " ")}`;
  return [`the last run did not end${why}; this one goes on from what it then sees`];
}

/** Says which arguments are not known yet, so that their steps are not in the preview. */
function unknownYet(olds: Outputs, news: Raw): string[] {
  const later = unknownArguments(olds, news);
  return later.length === 0
    ? []
    : [
        `${later.join(", ")}: not known before the resources that tell it are made; what follows from it, a restart of members among it, is not shown here`,
      ];
}

/** Why a change is refused whatever the members are like: they need not be looked at to know it. */
export const forbiddenChange = (olds: Outputs, news: Raw, keys: string[]): string | undefined =>
  changedForEver(olds, news) ?? changedInMaintenance(olds, news, keys) ?? changedWhileStopped(olds, news, keys);

/** Why a change of options is refused that a cluster which runs keeps for ever. */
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
  return `${cluster}: changing ${given} of a cluster that runs cannot be done by this version; set it back`;
}

function changedInMaintenance(olds: Outputs, news: Raw, keys: string[]): string | undefined {
  const others = keys.filter((key) => !whileMaintained.includes(key));
  if (news.maintenance !== true || others.length === 0) return undefined;
  return `${olds.owner.cluster} is in maintenance, so no guest is touched, and ${argumentsOf(olds, news, others).join(", ")} cannot change: set maintenance to false with that change, or take it back`;
}

function changedWhileStopped(olds: Outputs, news: Raw, keys: string[]): string | undefined {
  const others = keys.filter((key) => !whileStopped.includes(key));
  if (news.state !== "stopped" || others.length === 0) return undefined;
  const [now, instead] =
    olds.state === "stopped"
      ? ["stopped", "set state to running with that change"]
      : ["to be stopped", "change it first, in a run of its own"];
  return `${olds.owner.cluster} is ${now}, and ${argumentsOf(olds, news, others).join(", ")} cannot change with that: ${instead}, or take it back`;
}

export const refusedByPlan = (cluster: string, { message }: Refused): string =>
  `${cluster}: ${message} This is what the last look saw: once it is mended, run \`pulumi refresh\`.`;

/** Those on which steps depend, and whose values are not known yet. */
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

/** What a person is to read: beside what is thrown Pulumi prints its stack, and this has none. */
export function refuse(message: string): never {
  throw Object.assign(new Error(message), { stack: "" });
}
