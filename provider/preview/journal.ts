import { isDeepStrictEqual } from "node:util";
import type { dynamic } from "@pulumi/pulumi";
import type { RawProperties } from "../document/changes";
import type { Inputs, Outputs } from "../document/inputs";
import { entriesAfterRevision, allJournalEntries, pickJournaledArguments, type Journal } from "../document/journal";
import { hasUnknown, markValuesAsSecret } from "../document/unknowns";
import type { PreviousStackState } from "../index";
import { defaultCaNames } from "../security/authorities";
import { newAuthority } from "../security/certificates";
import { statusRequiresUpdate } from "./diff";
import { previewPlan } from "./previewPlan";

interface JournalInputs {
  cluster: string;
  document: RawProperties;
  before: PreviousStackState;
}

/**
 * Implements Pulumi's `check` for the Journal resource, which records each update of a cluster before it starts.
 *
 * If this run has work to do, it gets a new entry and a higher revision. Any change of arguments counts as work, even a
 * revert. The entries of runs whose result Pulumi has stored are dropped.
 *
 * Some previews cannot read the stack's previous state (`before`). They drop no entries, but they still detect changed
 * arguments, by comparing them with the journal's own previous inputs.
 */
export async function checkJournalInputs(
  olds: Partial<Journal> | undefined,
  { cluster, document, before }: JournalInputs,
): Promise<dynamic.CheckResult> {
  // Pulumi passes no previous inputs when it replaces a resource.
  const stored = (olds?.revision === undefined ? before.journal : olds) as Journal | undefined;
  const { revision, current, earlier } = nextJournal(stored, document, before);
  const authorities =
    revision === stored?.revision ? stored.authorities : await newAuthorities(stored, document, before);
  const secrets = markValuesAsSecret({ current, earlier, authorities: authorities ?? {} });
  return { inputs: { cluster, revision, ...secrets }, failures: [] };
}

/**
 * Returns the desired CAs that the cluster does not have yet, for saving in the Journal resource. A CA that an
 * interrupted run saved is reused, and the others are generated.
 */
async function newAuthorities(
  stored: Journal | undefined,
  document: RawProperties,
  before: PreviousStackState,
): Promise<Journal["authorities"]> {
  const { owner, authorities: desired = defaultCaNames } = document as Inputs;
  const saved = new Map(Object.entries(stored?.authorities ?? {}));
  const existing = before.cluster ? ((before.cluster as Outputs).authorities ?? defaultCaNames) : [];
  const names = desired.filter((name) => saved.has(name) || !existing.includes(name));
  const entries = names.map(
    async (name) => [name, saved.get(name) ?? (await newAuthority(owner.cluster, name))] as const,
  );
  return Object.fromEntries(await Promise.all(entries));
}

function nextJournal(stored: Journal | undefined, document: RawProperties, before: PreviousStackState): Journal {
  const current = pickJournaledArguments(document);
  if (stored && isDeepStrictEqual(stored.current, current) && !hasWorkLeft(stored, before)) return stored;
  const returned = (before.cluster as Outputs | undefined)?.revision;
  return {
    revision: Math.max(stored?.revision ?? 0, returned ?? 0) + 1,
    current,
    earlier: stored ? entriesAfterRevision(returned, allJournalEntries(stored)) : [],
  };
}

/**
 * Returns whether the cluster will be updated although its arguments are unchanged. Such an update needs a journal
 * entry too, because it can also be interrupted.
 */
function hasWorkLeft({ revision, current }: Journal, before: PreviousStackState): boolean {
  if (before.journal === undefined || current.maintenance === true) return false;
  const cluster = before.cluster as Outputs | undefined;
  if (cluster?.revision !== revision) return true;
  const { lines, refused } = previewPlan(cluster, cluster);
  return !refused && (statusRequiresUpdate(cluster) || lines.length > 0);
}

export const createJournalResource = async (inputs: { cluster: string }): Promise<dynamic.CreateResult> => ({
  id: inputs.cluster,
  outs: inputs,
});

export const updateJournalResource = async (
  _id: string,
  _olds: RawProperties,
  inputs: RawProperties,
): Promise<dynamic.UpdateResult> => ({ outs: inputs });

/** The journal data that the Cluster resource receives. It tells the cluster which earlier runs were interrupted. */
export interface JournalData extends Partial<Journal> {
  /** The revision stored in the cluster's state: that of the last run that returned a result to Pulumi. */
  returned?: number;
  /** Whether the stack's last state is known to contain the cluster. */
  clusterExists?: boolean;
}

/**
 * Returns the Cluster inputs that come from the Journal resource: the current revision and the interrupted runs. They
 * change only when the revision does, so an unchanged program shows no diff.
 */
export function inputsFromJournal(
  olds: Partial<Inputs> | undefined,
  { revision, earlier = [], returned }: JournalData,
): Pick<Inputs, "revision" | "unfinished"> {
  if (typeof revision !== "number") return {};
  const unfinished =
    olds?.revision === revision ? (olds.unfinished ?? []) : entriesAfterRevision(olds?.revision ?? returned, earlier);
  return { revision, ...(unfinished.length > 0 && { unfinished }) };
}

/**
 * Refuses to change a cluster if `--target` or `--exclude` skipped its Journal resource. Without that record, the next
 * run could not tell that this one was interrupted.
 */
export function checkChangeIsJournaled({ current }: JournalData, document: RawProperties): dynamic.CheckFailure[] {
  const desired = pickJournaledArguments(document);
  if (current === undefined || hasUnknown([current, desired]) || isDeepStrictEqual(current, desired)) return [];
  const { cluster } = (document as Inputs).owner;
  const reason =
    `cannot change ${cluster} without its Journal resource, which records the change in case this run is killed. ` +
    `Run \`pulumi up\` without --target and --exclude, or add \`--target '**:Journal::${cluster}'\``;
  return [{ property: "target", reason }];
}
