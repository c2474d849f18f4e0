import { execFile } from "node:child_process";
import { promisify } from "node:util";
import { outputsSchema, parseOrThrow, type Outputs } from "../provider/document/inputs";
import {
  stateAfterInterruptedRuns,
  allJournalEntries,
  interruptedRuns,
  journalIdOf,
  type Journal,
} from "../provider/document/journal";
import { connectToCluster } from "../provider/run/connect";
import { membersBeingRemoved, memberNamesOf, type Member } from "../provider/planning/spec";

/** The `--cwd` and `--stack` options that select the stack. They are passed on to `pulumi`. */
export interface StackLocation {
  cwd?: string;
  stack?: string;
}

/** Returns the flags that select the same stack in another command. */
export const stackSelectionFlags = ({ cwd, stack }: StackLocation): string[] =>
  Object.entries({ "--cwd": cwd, "--stack": stack }).flatMap(([flag, value]) => (value ? [flag, value] : []));

const clusterType = "pulumi-nodejs:dynamic/datastores:Cluster";
const journalType = "pulumi-nodejs:dynamic/datastores:Journal";

interface Resource {
  type: string;
  id?: string;
  outputs?: Record<string, unknown>;
  /** True if the resource has been replaced and is waiting to be deleted. */
  delete?: boolean;
}

/** Reads the clusters from the stack's state. If `clusterName` is given, returns only that cluster. */
export async function readClusters(where: StackLocation, clusterName?: string): Promise<Outputs[]> {
  const all = (await exportResources(where)).filter((each) => !each.delete && each.outputs);
  const clusters = all.filter((each) => each.type === clusterType);
  const named = clusters.filter(({ id }) => clusterName === undefined || id === clusterName);
  if (clusters.length === 0)
    throw new Error(
      "cannot find any database cluster in the stack. Select another stack with --stack, or run `pulumi up` to create the cluster",
    );
  if (named.length === 0)
    throw new Error(
      `cannot find cluster ${clusterName} in the stack. Available clusters: ${clusters.map(({ id }) => id).join(", ")}`,
    );
  return named.map(({ id, outputs: stored }) => {
    const mismatch = `cannot read the state of ${id} with this version of the package. Use the version that wrote the state`;
    const state = parseOrThrow(outputsSchema, revealSecrets(stored), mismatch);
    const journal = all.find((each) => each.type === journalType && each.id === journalIdOf(state));
    return journal ? withUnfinishedRuns(state, revealSecrets(journal.outputs) as Journal) : state;
  });
}

/**
 * Returns a cluster's state, including what unfinished runs of `pulumi up` may have changed: members, SSH keys, flavors
 * and images. A run is unfinished if it was killed or is still in progress.
 */
function withUnfinishedRuns(state: Outputs, journal: Journal): Outputs {
  const runs = interruptedRuns(state, { unfinished: allJournalEntries(journal) });
  if (runs.length === 0) return state;
  const failure = ["it was interrupted, or is still running"];
  return { ...stateAfterInterruptedRuns(state, runs, []), members: runs.at(-1)!.members, failure };
}

/** Returns a cluster's members, including those that are still being removed. */
export const membersIncludingRemovals = (state: Outputs): Member[] => [
  ...state.members,
  ...membersBeingRemoved(state, state.known),
];

/** Returns the cluster that contains a member. Throws if there is none. */
export function findClusterOfMember(clusters: Outputs[], member: string): Outputs {
  const found = clusters.find((each) => memberNamesOf({ members: membersIncludingRemovals(each) }).includes(member));
  if (!found)
    throw new Error(
      `cannot find member ${member} in the stack. Available members: ${memberNamesOf({ members: clusters.flatMap(membersIncludingRemovals) }).join(", ")}`,
    );
  return found;
}

/** The SSH connection timeout. It is short, because a user is waiting for the result. */
const connectTimeoutSeconds = 10;

/** Sets up SSH access to a cluster's members from its stored state. The caller must close the returned `guests`. */
export const connectToStoredCluster = (
  state: Outputs,
  log: (line: string) => void,
): ReturnType<typeof connectToCluster> =>
  connectToCluster(state, {
    leaving: membersBeingRemoved(state, state.known),
    pins: state.pins,
    former: state.formerKeys,
    seconds: connectTimeoutSeconds,
    log,
  });

/** Reads the stack's resources through a pipe, so that their secrets are never written to disk or shown in an error. */
async function exportResources(where: StackLocation): Promise<Resource[]> {
  const { stdout } = await promisify(execFile)(
    "pulumi",
    ["stack", "export", "--show-secrets", "--non-interactive", ...stackSelectionFlags(where)],
    { maxBuffer: Infinity },
  ).catch((error: { code?: unknown; stderr?: string }) => {
    throw new Error(describeExportFailure(error));
  });
  return parseJson<{ deployment?: { resources?: Resource[] } }>(stdout).deployment?.resources ?? [];
}

/** Hints to append to Pulumi's error messages. Pulumi's own text does not mention this program's options. */
const errorHints: [says: RegExp, way: string][] = [
  [/no stack selected/, ", or name one with --stack"],
  [/no stack named/, "; `pulumi stack ls` lists the available stacks"],
  [/no Pulumi\.yaml|^chdir/, "; run this command in the folder of your Pulumi program, or pass that folder with --cwd"],
];

function describeExportFailure({ code, stderr = "" }: { code?: unknown; stderr?: string }): string {
  if (code === "ENOENT")
    return "cannot find `pulumi` on PATH. Install it (see https://www.pulumi.com/docs/install/), or add its folder to PATH";
  const errors = stderr.split("\n").flatMap((line) => /^error: (.*\S)/.exec(line)?.[1] ?? []);
  const cause = errors.join("; ") || stderr.trim() || `exited with code ${String(code)} and no error message`;
  const [, hint = ""] = errorHints.find(([pattern]) => pattern.test(cause)) ?? [];
  return `pulumi stack export: ${cause}${hint}`;
}

/** Pulumi's magic strings. The exported state holds each secret as `{ [signature]: secret, plaintext }`. */
const [signature, secret] = ["4dabf18193072939515e22adb298388d", "1b47061264138c4ac30d75fd1eb44270"];

/** Returns a state value with every secret, at any depth, replaced by its plaintext. */
function revealSecrets(value: unknown): unknown {
  if (Array.isArray(value)) return value.map(revealSecrets);
  if (typeof value !== "object" || value === null) return value;
  const { [signature]: kind, plaintext } = value as Record<string, unknown>;
  if (kind === secret) return revealSecrets(parseJson(String(plaintext)));
  return Object.fromEntries(Object.entries(value).map(([key, part]) => [key, revealSecrets(part)]));
}

/** Parses JSON. The parser's own error is replaced, because it would quote the input, which may contain a secret. */
function parseJson<T>(text: string): T {
  try {
    return JSON.parse(text) as T;
  } catch {
    throw new Error("cannot parse the output of `pulumi stack export --show-secrets` as a state with readable secrets");
  }
}
