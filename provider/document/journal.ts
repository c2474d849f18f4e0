import type { ClusterDocument, RawProperties } from "./changes";
import type { Authority, Inputs, JournalEntry, Outputs } from "./inputs";
import { flavorOf, imageOf, unknownFlavorOrImage } from "./servers";
import { toPlainJson } from "./unknowns";
import { membersWithSwappedVolume } from "./volumes";

/** The arguments with which a run may have changed members. */
export type RunArguments = JournalEntry["arguments"];

/**
 * The write-ahead log of a cluster. Pulumi records a resource only when its operation returns, so a killed run leaves
 * no trace in the cluster's state. The journal is a separate resource that Pulumi saves before the cluster's operation
 * begins. The cluster stores the revision of the last run that returned, so every later revision was interrupted.
 */
export interface Journal {
  /** A counter that increases with every run that has work to do. */
  revision: number;
  /** The arguments of that run. */
  current: RunArguments;
  /** The runs before it that were not known to have returned, oldest first. */
  earlier: JournalEntry[];
  /** New CAs by name. They are saved here first, because members trust them before a run returns. */
  authorities?: Record<string, Authority>;
}

/** Returns the ID of a cluster within its stack. The cluster's journal has this ID, and its guards refer to it. */
export const journalIdOf = ({ datastore, owner }: Pick<Inputs, "datastore" | "owner">): string =>
  `${datastore}/${owner.cluster}`;

/** Picks the arguments that the journal records from a cluster's document. */
export function runArgumentsOf(document: RawProperties): RunArguments {
  const { members, options, servers, access, rootPassword, formerPasswords, authorities } = document as Inputs;
  const { state, maintenance, forget, replace, recovery } = document as Inputs;
  return toPlainJson({
    ...{ members, options, servers, privateKey: access.privateKey, rootPassword, formerPasswords, authorities },
    ...{ state, maintenance, forget, replace, recovery },
  });
}

/** Returns all entries of a journal, including the current one. */
export const entriesOf = ({ revision, current, earlier }: Journal): JournalEntry[] => [
  ...earlier,
  { revision, arguments: current },
];

/** Returns the entries after `revision`, except those of runs in maintenance, which change no member. */
export const entriesAfter = (revision: number | undefined, entries: JournalEntry[]): JournalEntry[] =>
  entries.filter((entry) => entry.revision > (revision ?? 0) && entry.arguments.maintenance !== true);

/**
 * Returns the arguments of the runs that were interrupted since the stored state was written, oldest first.
 *
 * A run that swaps a volume is refused after the journal has recorded it, but before it begins. It does not count, or
 * the next run would skip that refusal. After a real interruption such a run does begin, so it counts then.
 */
export function interruptedRuns(
  stored: Partial<Pick<Outputs, "revision" | "known">> | undefined,
  { unfinished = [] }: Pick<Inputs, "unfinished">,
): RunArguments[] {
  const runs = entriesAfter(stored?.revision, unfinished).map((entry) => entry.arguments);
  const first = runs.findIndex(({ members }) => membersWithSwappedVolume(stored?.known ?? [], members).length === 0);
  return first === -1 ? [] : runs.slice(first);
}

/** Returns `document` with the arguments of a recorded run in place of its own. */
export function withArguments<T extends Pick<ClusterDocument, "rootPassword">>(document: T, run: RunArguments): T {
  const { members, options, servers, formerPasswords, authorities, state, forget, replace, recovery } = run;
  return toPlainJson({
    ...document,
    ...{ members, options, servers, formerPasswords, authorities, state, forget, replace, recovery },
    rootPassword: run.rootPassword ?? document.rootPassword,
  });
}

/**
 * Returns the members that may belong to the cluster: those of the stored state, and those that an interrupted run may
 * have added and that `wanted` no longer has. A member that is to leave has the server that it was last given.
 */
export function possibleMembers(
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
 * Returns the stored state as it would be if the interrupted runs had failed in order: it lists their members and SSH
 * keys, and no longer claims to know the flavors and images that they may have changed.
 */
export function afterInterruption(stored: Outputs, runs: RunArguments[], desired: Inputs["members"]): Outputs {
  if (runs.length === 0) return stored;
  const known = possibleMembers(stored.known, runs, desired);
  const markUncertain = (
    lastApplied: Record<string, string> = {},
    valueOf: (servers: RawProperties, name: string) => string | undefined,
  ) =>
    Object.fromEntries(
      known.flatMap(({ name }) => {
        const last = lastApplied[name] ?? valueOf(stored.servers, name);
        const isSettled = runs.every(({ servers }) => valueOf(servers, name) === last);
        return last === undefined ? [] : [[name, isSettled ? last : unknownFlavorOrImage]];
      }),
    );
  const keys = runs.map(({ privateKey }) => privateKey).filter((key) => key !== stored.access.privateKey);
  const formerKeys = [...new Set([...(stored.formerKeys ?? []), ...keys])];
  return {
    ...stored,
    status: "failed",
    failure: ["it was interrupted"],
    known,
    flavors: markUncertain(stored.flavors, flavorOf),
    images: markUncertain(stored.images, imageOf),
    ...(formerKeys.length > 0 && { formerKeys }),
  };
}
