import { isDeepStrictEqual } from "node:util";
import type { dynamic } from "@pulumi/pulumi";
import type { RawProperties } from "../document/changes";
import type { Inputs, Outputs } from "../document/inputs";
import { entriesAfter, entriesOf, runArgumentsOf, type Journal } from "../document/journal";
import { hasUnknown, markValuesAsSecret } from "../document/unknowns";
import type { Before } from "../index";
import { defaultAuthorities } from "../security/authorities";
import { newAuthority } from "../security/certificates";
import { needsRun } from "./diff";
import { previewPlan } from "./previewPlan";

interface JournalInputs {
  cluster: string;
  document: RawProperties;
  before: Before;
}

/**
 * Adds an entry to the journal if this run has work to do, and drops the entries of runs that have returned.
 *
 * Safety depends only on the journal's own previous inputs: any change of arguments raises the revision, so a revert
 * does too. `before` is missing in some previews. Without it, no entry is dropped.
 */
export async function check(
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

/** Creates the desired CAs that the cluster does not have yet, and keeps those that an interrupted run created. */
async function newAuthorities(
  stored: Journal | undefined,
  document: RawProperties,
  before: Before,
): Promise<Journal["authorities"]> {
  const { owner, authorities: desired = defaultAuthorities } = document as Inputs;
  const saved = new Map(Object.entries(stored?.authorities ?? {}));
  const existing = before.cluster ? ((before.cluster as Outputs).authorities ?? defaultAuthorities) : [];
  const names = desired.filter((name) => saved.has(name) || !existing.includes(name));
  const entries = names.map(
    async (name) => [name, saved.get(name) ?? (await newAuthority(owner.cluster, name))] as const,
  );
  return Object.fromEntries(await Promise.all(entries));
}

function nextJournal(stored: Journal | undefined, document: RawProperties, before: Before): Journal {
  const current = runArgumentsOf(document);
  if (stored && isDeepStrictEqual(stored.current, current) && !hasWorkLeft(stored, before)) return stored;
  const returned = (before.cluster as Outputs | undefined)?.revision;
  return {
    revision: Math.max(stored?.revision ?? 0, returned ?? 0) + 1,
    current,
    earlier: stored ? entriesAfter(returned, entriesOf(stored)) : [],
  };
}

/** Returns whether the cluster will be updated although its arguments are unchanged. Such a run can be killed too. */
function hasWorkLeft({ revision, current }: Journal, before: Before): boolean {
  if (before.journal === undefined || current.maintenance === true) return false;
  const cluster = before.cluster as Outputs | undefined;
  if (cluster?.revision !== revision) return true;
  const { lines, refused } = previewPlan(cluster, cluster);
  return !refused && (needsRun(cluster) || lines.length > 0);
}

export const create = async (inputs: { cluster: string }): Promise<dynamic.CreateResult> => ({
  id: inputs.cluster,
  outs: inputs,
});

export const update = async (
  _id: string,
  _olds: RawProperties,
  inputs: RawProperties,
): Promise<dynamic.UpdateResult> => ({ outs: inputs });

/** The journal as the component passes it to the cluster. */
export interface JournalView extends Partial<Journal> {
  /** The revision in the cluster's stored state. */
  returned?: number;
  /** Whether the stack's last state is known to contain the cluster. */
  clusterExists?: boolean;
}

/**
 * Returns the inputs that the cluster takes from its journal. They stay the same until the revision rises, so a program
 * that has not changed previews as unchanged.
 */
export function inputsFromJournal(
  olds: Partial<Inputs> | undefined,
  { revision, earlier = [], returned }: JournalView,
): Pick<Inputs, "revision" | "unfinished"> {
  if (typeof revision !== "number") return {};
  const unfinished =
    olds?.revision === revision ? (olds.unfinished ?? []) : entriesAfter(olds?.revision ?? returned, earlier);
  return { revision, ...(unfinished.length > 0 && { unfinished }) };
}

/** Refuses a change that the journal has not recorded, because `--target` or `--exclude` left the journal out. */
export function checkChangeIsJournaled({ current }: JournalView, document: RawProperties): dynamic.CheckFailure[] {
  const desired = runArgumentsOf(document);
  if (current === undefined || hasUnknown([current, desired]) || isDeepStrictEqual(current, desired)) return [];
  const { cluster } = (document as Inputs).owner;
  const reason =
    `cannot change ${cluster} without its Journal resource, which records the change in case this run is killed. ` +
    `Run \`pulumi up\` without --target and --exclude, or add \`--target '**:Journal::${cluster}'\``;
  return [{ property: "target", reason }];
}
