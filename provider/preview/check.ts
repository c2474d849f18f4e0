import { randomBytes } from "node:crypto";
import type { dynamic } from "@pulumi/pulumi";
import { changed, unknownMembers, type Document, type Raw } from "../document/changes";
import type { Authority, Inputs } from "../document/inputs";
import { interruptedRuns, withArguments } from "../document/journal";
import { moves, oneByOne, type Placed } from "../document/moves";
import { failure, isUnknown, plain, secretsOf } from "../document/unknowns";
import { describe } from "../planning/step";
import { defaultAuthorities } from "../security/authorities";
import { each, ofThese } from "../security/bundle";
import { newAuthority } from "../security/certificates";
import { doubtful } from "./unknownSettings";
import { inputsFromJournal, unrecordedChange, type JournalView } from "./journal";
import { tooEarly, unmoved, wrongBefore, wrongChange } from "./refusals";
import { planFromState, stepsOfCreation } from "./storedPlan";
import { titleOf } from "./title";
import { argument, print } from "./words";

/** Serves Pulumi's check of a cluster's inputs. */
export async function check(
  olds: Raw | undefined,
  news: Raw & { journal?: JournalView },
): Promise<dynamic.CheckResult> {
  const isReplacement = previousInputs(olds) === undefined && news.journal?.clusterExists;
  return isReplacement ? refuseReplacement(news as Document) : completeDocument(olds, news);
}

/**
 * Completes the inputs that a component passes with the password, the CAs and the titled plan. Also reports the
 * failures that can be detected without observing the cluster.
 */
async function completeDocument(
  olds: Raw | undefined,
  { places, journal = {}, ...requested }: Raw & { places?: Record<string, Placed>; journal?: JournalView },
): Promise<dynamic.CheckResult> {
  const before = previousInputs(olds);
  const news = before ? { ...requested, owner: originalOwner(before as Document, requested as Document) } : requested;
  const log = (lines: string[]) => print(news as Document, lines);
  for (const { property, reason } of wrongBefore(before, news))
    log([`${argument(news, property)} ${reason} (accepted, because this cluster already uses the value)`]);

  const rootPassword = news.rootPassword ?? before?.rootPassword ?? randomBytes(18).toString("base64url");
  const { revision, unfinished } = inputsFromJournal(before, journal);
  const desired = { ...news, rootPassword, ...plain({ revision, unfinished }) };
  const pending = pendingMoves(places);
  const problems = await wrongChange(before, desired);
  problems.push(...(before ? unmoved(before, news, pending) : tooEarly(news)), ...unrecordedChange(journal, news));
  const complete = (authority: unknown, plan: Inputs["plan"]) => ({
    inputs: { ...desired, ...secretsOf({ rootPassword, authority, ...(unfinished && { unfinished }) }), plan },
    failures: problems.map(failure),
  });
  // Do not create a CA for a change that is refused.
  if (before && problems.length > 0) return complete(before.authority, {});
  const authority = await resolveAuthorities(before, news as Document, journal);
  if (problems.length > 0) return complete(authority, {});

  const plan = titledPlan(before, desired);
  log(Object.entries(pending).map(([name, move]) => `${name} still has to move (${move}): ${oneByOne}`));
  if (!before) log([...doubtful(news), ...Object.values(plan).flat()]);
  return complete(authority, plan);
}

/**
 * Pulumi passes no previous state to a replacement. It would generate a new CA and password for the running members,
 * and it would not know which members have to leave before their servers are deleted.
 */
function refuseReplacement({ owner }: Document): dynamic.CheckResult {
  const reason =
    `cannot replace the Cluster resource ${owner.cluster}, because it holds the credentials of the running database. ` +
    "Run `pulumi up` without --replace, after `pulumi state untaint` if the resource is tainted. " +
    "To replace a member's server, use the `replace` argument";
  return { inputs: {}, failures: [{ property: "", reason }] };
}

/** Returns the previous inputs, or undefined for a new cluster, for which Pulumi may pass an empty object. */
const previousInputs = (olds: Raw | undefined): Raw | undefined =>
  olds !== undefined && Object.keys(olds).length > 0 ? olds : undefined;

/** Returns each member's pending change of zone or volume type, as far as it is known. */
const pendingMoves = (places: Record<string, Placed> | undefined): Record<string, string> =>
  places === undefined || isUnknown(places) ? {} : moves(places);

/**
 * Returns the owner that the cluster was created with, even if its project or stack has since been renamed. The
 * members' volumes are marked with that owner.
 */
const originalOwner = ({ owner: before }: Document, { owner }: Document): Document["owner"] =>
  before.cluster === owner.cluster ? before : owner;

/**
 * Returns the desired CAs. Existing ones are kept, new ones come from the journal or are created, and others are
 * dropped.
 */
async function resolveAuthorities(
  before: Raw | undefined,
  { owner, authorities = defaultAuthorities }: Document,
  journal: JournalView,
): Promise<Authority> {
  const { authorities: previousNames = defaultAuthorities, authority } = (before ?? {}) as Partial<Inputs>;
  const known = new Map(Object.entries(journal.authorities ?? {}));
  if (authority) each(authority).forEach((ca, index) => known.set(previousNames[index]!, ca));
  return ofThese(await Promise.all(authorities.map((name) => known.get(name) ?? newAuthority(owner.cluster, name))));
}

/**
 * Returns the plan lines, keyed by the title of the change. If no argument changed, returns the stored plan as it is,
 * so that a second `pulumi up` shows no diff.
 */
function titledPlan(olds: Raw | undefined, news: Raw): Inputs["plan"] {
  if (unknownMembers(news)) return {};
  const desired = news as Document;
  if (!olds) return { [`create ${desired.members.length} members`]: describe(stepsOfCreation(desired)) };
  const baseline = startingPoint(olds as Inputs, news);
  const keys = changed(baseline, news);
  if (keys.length === 0) return olds.plan as Inputs["plan"];
  const { lines } = planFromState({ ...baseline, known: baseline.members, seen: {}, unreached: [] }, desired);
  return { [titleOf(baseline, desired, keys)]: lines };
}

/**
 * Returns the arguments that a change starts from: the previous ones, or those of an interrupted run that it reverts.
 */
function startingPoint(olds: Inputs, news: Raw): Inputs {
  const interrupted = interruptedRuns(olds, news).at(-1);
  return interrupted && changed(olds, news).length === 0 ? withArguments(olds, interrupted) : olds;
}
