import { addOnArgumentsOf, addOnHistoryAfter } from "./addOns";
import { backupHistoryAfter } from "./backupHistory";
import type { InputsForPlanning, RawProperties } from "./changes";
import type { CertificateAuthority, Inputs, JournalEntry, Outputs } from "./inputs";
import { requestedFlavorOf, requestedImageOf, unknownFlavorOrImageMarker } from "./servers";
import { withTuningVersion } from "./tuning";
import { toPlainJson } from "./unknowns";
import { membersWithSwappedVolume } from "./volumes";

/** The cluster arguments that one run of `pulumi up` used, as the `Journal` resource records them. */
export type RunArguments = JournalEntry["arguments"];

/**
 * The write-ahead log of a cluster, which lets a run detect that an earlier run was killed.
 *
 * Pulumi saves a resource only when its operation returns, so a killed run leaves no trace in the cluster's state. The
 * journal is a separate resource, which Pulumi saves before the cluster's operation begins. Each run that has work to
 * do gets a revision number, and the cluster stores that number when its operation returns. Any higher revision in the
 * journal therefore belongs to an interrupted run.
 */
export interface Journal {
  /** The number of the latest run. It increases with every run that has work to do. */
  revision: number;
  /** The arguments of the latest run. */
  current: RunArguments;
  /** Earlier runs that may have been interrupted, oldest first. */
  earlier: JournalEntry[];
  /** Newly created CAs, by name. Saving them here keeps a killed run from losing a CA that members already trust. */
  authorities?: Record<string, CertificateAuthority>;
}

/** Returns the ID of a cluster within its stack, `DATASTORE/NAME`. Its `Journal` resource has the same ID. */
export const journalIdOf = ({ datastore, owner }: Pick<Inputs, "datastore" | "owner">): string =>
  `${datastore}/${owner.cluster}`;

/** Picks from a cluster's inputs the arguments that its `Journal` resource records. */
export function pickJournaledArguments(document: RawProperties): RunArguments {
  const { members, options, servers, access, rootPassword, formerPasswords, authorities } = document as Inputs;
  const { state, maintenance, forget, replace, recovery, backup, restoreFrom } = document as Inputs;
  return toPlainJson({
    ...{ members, options, servers, privateKey: access.privateKey, rootPassword, formerPasswords, authorities },
    ...{ state, maintenance, forget, replace, recovery, backup, restoreFrom: restoreFrom && true },
    ...addOnArgumentsOf(document),
  });
}

/** Returns all entries of a journal, including the current one. */
export const allJournalEntries = ({ revision, current, earlier }: Journal): JournalEntry[] => [
  ...earlier,
  { revision, arguments: current },
];

/** Returns the journal entries newer than `revision`. Runs in maintenance mode are skipped, as they change nothing. */
export const entriesAfterRevision = (revision: number | undefined, entries: JournalEntry[]): JournalEntry[] =>
  entries.filter((entry) => entry.revision > (revision ?? 0) && entry.arguments.maintenance !== true);

/** Returns the arguments of the runs that were interrupted since the stored state was written, oldest first. */
export function interruptedRuns(
  stored: Partial<Pick<Outputs, "revision" | "known">> | undefined,
  { unfinished = [] }: Pick<Inputs, "unfinished">,
): RunArguments[] {
  const runs = entriesAfterRevision(stored?.revision, unfinished).map((entry) => entry.arguments);
  // A run that gives a member a different volume is recorded in the journal, but refused before it changes anything.
  // Counting it as interrupted would let the next run skip that refusal. After a real interruption, however, such a run
  // is not refused. So skip these runs only at the start of the list.
  const first = runs.findIndex(({ members }) => membersWithSwappedVolume(stored?.known ?? [], members).length === 0);
  return first === -1 ? [] : runs.slice(first);
}

/** Returns a copy of a cluster's inputs in which the arguments are those of an earlier run. */
export function withArgumentsOfRun<T extends Pick<InputsForPlanning, "options" | "rootPassword">>(
  document: T,
  run: RunArguments,
): T {
  const { members, options, servers, formerPasswords, authorities, state, forget, replace, recovery, backup } = run;
  return toPlainJson({
    ...document,
    ...{ members, servers, formerPasswords, authorities, state, forget, replace, recovery, backup },
    ...addOnArgumentsOf(run),
    options: withTuningVersion(options, document.options),
    rootPassword: run.rootPassword ?? document.rootPassword,
  });
}

/**
 * Returns all members that may belong to the cluster. The result is the stored members (`known`), plus the members that
 * an interrupted run listed but that `desired` no longer lists. If such a member was recorded with different servers,
 * the most recent record is used.
 */
export function membersPossiblyInCluster(
  known: Inputs["members"],
  runs: RunArguments[],
  desired: Inputs["members"],
): Inputs["members"] {
  const undesired = runs
    .flatMap((run) => run.members)
    .filter(({ name }) => !desired.some((each) => each.name === name));
  return [...new Map([...known, ...undesired].map((member) => [member.name, member])).values()];
}

/**
 * Returns the stored state, updated with what the interrupted runs may have changed:
 * - The status becomes `failed`.
 * - Members and SSH keys that those runs may have added are included.
 * - Flavors and images that those runs may have changed are marked as unknown.
 * - Backups and other features that those runs may have switched on, and a restore that they may have begun, are recorded.
 */
export function stateAfterInterruptedRuns(stored: Outputs, runs: RunArguments[], desired: Inputs["members"]): Outputs {
  if (runs.length === 0) return stored;
  const known = membersPossiblyInCluster(stored.known, runs, desired);
  const markUncertain = (
    lastApplied: Record<string, string> = {},
    valueOf: (servers: RawProperties, name: string) => string | undefined,
  ) =>
    Object.fromEntries(
      known.flatMap(({ name }) => {
        const last = lastApplied[name] ?? valueOf(stored.servers, name);
        const isSettled = runs.every(({ servers }) => valueOf(servers, name) === last);
        return last === undefined ? [] : [[name, isSettled ? last : unknownFlavorOrImageMarker]];
      }),
    );
  const keys = runs.map(({ privateKey }) => privateKey).filter((key) => key !== stored.access.privateKey);
  const formerKeys = [...new Set([...(stored.formerKeys ?? []), ...keys])];
  return {
    ...stored,
    status: "failed",
    failure: ["it was interrupted"],
    known,
    ...backupHistoryAfter(stored, runs),
    ...addOnHistoryAfter(stored, runs),
    flavors: markUncertain(stored.flavors, requestedFlavorOf),
    images: markUncertain(stored.images, requestedImageOf),
    ...(formerKeys.length > 0 && { formerKeys }),
  };
}
