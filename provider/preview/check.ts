import { randomBytes } from "node:crypto";
import type { dynamic } from "@pulumi/pulumi";
import { changedProperties, hasUnknownMembers, type InputsForPlanning, type RawProperties } from "../document/changes";
import type { CertificateAuthority, Inputs } from "../document/inputs";
import { interruptedRuns, withArgumentsOfRun } from "../document/journal";
import { describeMisplacedMembers, adviceOnMovingMembers, type ObservedPlacement } from "../document/placement";
import { withTuningVersion } from "../document/tuning";
import { redactCheckFailure, isUnknown, toPlainJson, markValuesAsSecret } from "../document/unknowns";
import { describeSteps } from "../planning/step";
import { defaultCaNames } from "../security/authorities";
import { listAuthorities, combineAuthorities } from "../security/bundle";
import { newAuthority } from "../security/certificates";
import { generateAddOnInputs } from "./addOns";
import { unknownSettingWarnings } from "./unknownSettings";
import { inputsFromJournal, checkChangeIsJournaled, type JournalData } from "./journal";
import {
  checkNewClusterStartsRunning,
  checkPlacementChange,
  preexistingValidationFailures,
  validateClusterChange,
} from "./refusals";
import { planFromStoredState, planClusterCreation } from "./storedPlan";
import { withObservedServers } from "./observedServers";
import { summarizeClusterChange } from "./title";
import { describeTuningChanges, type FlavorFacts } from "./tuning";
import { toUserArgumentName, printPreviewLines } from "./messages";

/** Implements Pulumi's `check` for the Cluster resource: validates and completes its inputs. */
export async function checkClusterInputs(
  olds: RawProperties | undefined,
  news: RawProperties & { journal?: JournalData },
): Promise<dynamic.CheckResult> {
  const isReplacement = previousInputs(olds) === undefined && news.journal?.clusterExists;
  return isReplacement ? refuseReplacement(news as InputsForPlanning) : completeDocument(olds, news);
}

/**
 * Completes the Cluster resource's inputs with generated values: the root password, the tuning version, the CAs and the
 * plan. Also reports the validation failures that can be found without connecting to the cluster.
 */
async function completeDocument(
  olds: RawProperties | undefined,
  {
    places,
    flavors,
    journal = {},
    ...requested
  }: RawProperties & { places?: Record<string, ObservedPlacement>; flavors?: FlavorFacts; journal?: JournalData },
): Promise<dynamic.CheckResult> {
  const before = previousInputs(olds);
  const news = before
    ? { ...requested, owner: originalOwner(before as InputsForPlanning, requested as InputsForPlanning) }
    : requested;
  const log = (lines: string[]) => printPreviewLines(news as InputsForPlanning, lines);
  for (const { property, reason } of preexistingValidationFailures(before, news))
    log([`${toUserArgumentName(news, property)} ${reason} (accepted, because this cluster already uses the value)`]);

  const { rootPassword, options } = valuesChosenAtCreation(before, news);
  const { revision, unfinished } = inputsFromJournal(before, journal);
  const generated = await generateAddOnInputs(before, news);
  const desired = { ...news, options, rootPassword, ...generated, ...toPlainJson({ revision, unfinished }) };
  const pending = pendingMoves(places);
  const problems = await validateClusterChange(before, desired);
  problems.push(
    ...(before ? checkPlacementChange(before, news, pending) : checkNewClusterStartsRunning(news)),
    ...checkChangeIsJournaled(journal, news),
  );
  const complete = (authority: unknown, plan: Inputs["plan"]) => ({
    inputs: {
      ...desired,
      ...markValuesAsSecret({ rootPassword, authority, ...generated, ...(unfinished && { unfinished }) }),
      plan,
    },
    failures: problems.map(redactCheckFailure),
  });
  // Do not create a CA for a change that is refused.
  if (before && problems.length > 0) return complete(before.authority, {});
  const authority = await resolveAuthorities(before, news as InputsForPlanning, journal);
  if (problems.length > 0) return complete(authority, {});

  const plan = await titledPlan(before, desired);
  log(Object.entries(pending).map(([name, move]) => `${name} still has to move (${move}): ${adviceOnMovingMembers}`));
  if (!before) log([...unknownSettingWarnings(news), ...Object.values(plan).flat()]);
  for (const line of describeTuningChanges(before, desired, flavors)) console.log(line);
  return complete(authority, plan);
}

/** Returns the root password and the options with their tuning version. If not given, both keep their first value. */
const valuesChosenAtCreation = (before: Partial<Inputs> | undefined, news: Partial<Inputs>) => ({
  rootPassword: news.rootPassword ?? before?.rootPassword ?? randomBytes(18).toString("base64url"),
  options: withTuningVersion(news.options!, before?.options),
});

/**
 * Refuses to let Pulumi replace the Cluster resource, because a replacement gets no previous state. It would generate a
 * new CA and password for members that are still running. It would also not know which members must leave the cluster
 * before their servers are deleted.
 */
function refuseReplacement({ owner }: InputsForPlanning): dynamic.CheckResult {
  const reason =
    `cannot replace the Cluster resource ${owner.cluster}, because it holds the credentials of the running database. ` +
    "Run `pulumi up` without --replace, after `pulumi state untaint` if the resource is tainted. " +
    "To replace a member's server, use the `replace` argument";
  return { inputs: {}, failures: [{ property: "", reason }] };
}

/** Returns the previous inputs, or undefined for a new cluster, for which Pulumi may pass an empty object. */
const previousInputs = (olds: RawProperties | undefined): RawProperties | undefined =>
  olds !== undefined && Object.keys(olds).length > 0 ? olds : undefined;

/**
 * Describes, by member name, each move to another zone or volume type that is still needed. Returns no moves if the
 * members' placements are unknown.
 */
const pendingMoves = (places: Record<string, ObservedPlacement> | undefined): Record<string, string> =>
  places === undefined || isUnknown(places) ? {} : describeMisplacedMembers(places);

/**
 * Returns the project, stack and cluster names that the cluster was created with. These names are written on the
 * members' data volumes to identify the owner, so renaming the project or stack must not change them.
 */
const originalOwner = (
  { owner: before }: InputsForPlanning,
  { owner }: InputsForPlanning,
): InputsForPlanning["owner"] => (before.cluster === owner.cluster ? before : owner);

/**
 * Returns a CA for each name in the `authorities` argument. A CA that the cluster already has is kept. A new CA comes
 * from the Journal resource if it was saved there, and is generated otherwise.
 */
async function resolveAuthorities(
  before: RawProperties | undefined,
  { owner, authorities = defaultCaNames }: InputsForPlanning,
  journal: JournalData,
): Promise<CertificateAuthority> {
  const { authorities: previousNames = defaultCaNames, authority } = (before ?? {}) as Partial<Inputs>;
  const known = new Map(Object.entries(journal.authorities ?? {}));
  if (authority) listAuthorities(authority).forEach((ca, index) => known.set(previousNames[index]!, ca));
  return combineAuthorities(
    await Promise.all(authorities.map((name) => known.get(name) ?? newAuthority(owner.cluster, name))),
  );
}

/**
 * Returns the `plan` input, which maps a one-line summary of the change to its list of steps. If no argument changed,
 * the stored plan is returned, so that a second `pulumi up` shows no diff.
 */
async function titledPlan(olds: RawProperties | undefined, news: RawProperties): Promise<Inputs["plan"]> {
  if (hasUnknownMembers(news)) return {};
  const desired = news as InputsForPlanning;
  if (!olds) return { [`create ${desired.members.length} members`]: describeSteps(planClusterCreation(desired)) };
  const baseline = startingPoint(olds as Inputs, news);
  const keys = changedProperties(baseline, news);
  if (keys.length === 0) return olds.plan as Inputs["plan"];
  // This plan assumes a healthy cluster, so any restore has finished.
  const stored = { ...baseline, known: baseline.members, seen: {}, unreached: [], restored: "assumed" };
  const { lines } = planFromStoredState(await withObservedServers(stored, news), desired);
  return { [summarizeClusterChange(baseline, desired, keys)]: lines };
}

/**
 * Returns the inputs from which the change is planned. These are normally the previous inputs.
 *
 * The exception is a revert: a run was interrupted, and the user has since restored the previous arguments. The plan
 * then starts from the interrupted run's inputs, so that it shows the steps that undo that run.
 */
function startingPoint(olds: Inputs, news: RawProperties): Inputs {
  const interrupted = interruptedRuns(olds, news).at(-1);
  return interrupted && changedProperties(olds, news).length === 0 ? withArgumentsOfRun(olds, interrupted) : olds;
}
