import { execFile } from "node:child_process";
import { promisify } from "node:util";
import { outputs, parse, type Outputs } from "../provider/document/inputs";
import { afterInterruption, entriesOf, interruptedRuns, journalIdOf, type Journal } from "../provider/document/journal";
import { reach } from "../provider/run/reach";
import { leavers, names, type Member } from "../provider/planning/spec";

/** Where the stack is, as it was said: handed on to pulumi. */
export interface Where {
  cwd?: string;
  stack?: string;
}

/** The flags that name the stack, for another command. */
export const flags = ({ cwd, stack }: Where): string[] =>
  Object.entries({ "--cwd": cwd, "--stack": stack }).flatMap(([flag, value]) => (value ? [flag, value] : []));

const type = "pulumi-nodejs:dynamic/datastores:Cluster";
const journalType = "pulumi-nodejs:dynamic/datastores:Journal";

interface Resource {
  type: string;
  id?: string;
  outputs?: Record<string, unknown>;
  /** It has been replaced, and is still to go. */
  delete?: boolean;
}

/** The clusters of the stack, as its state has them, of which one may be chosen by name. */
export async function clustersOf(where: Where, chosen?: string): Promise<Outputs[]> {
  const all = (await resources(where)).filter((each) => !each.delete && each.outputs);
  const clusters = all.filter((each) => each.type === type);
  const named = clusters.filter(({ id }) => chosen === undefined || id === chosen);
  if (clusters.length === 0)
    throw new Error(
      "the stack has no cluster of this package; `pulumi up` of a program with one makes it, and --stack names another stack",
    );
  if (named.length === 0)
    throw new Error(`the stack has no cluster ${chosen}; it has ${clusters.map(({ id }) => id).join(", ")}`);
  return named.map(({ id, outputs: stored }) => {
    const mismatch = `the state of ${id} is not as this version of the package writes it: use the version that made it`;
    const state = parse(outputs, revealed(stored), mismatch);
    const journal = all.find((each) => each.type === journalType && each.id === journalIdOf(state));
    return journal ? withUnfinishedRuns(state, revealed(journal.outputs) as Journal) : state;
  });
}

/** Adds the members, SSH keys and images of runs that have not returned, because they were killed or are still running. */
function withUnfinishedRuns(state: Outputs, journal: Journal): Outputs {
  const runs = interruptedRuns(state, { unfinished: entriesOf(journal) });
  if (runs.length === 0) return state;
  const failure = ["it was interrupted, or is still running"];
  return { ...afterInterruption(state, runs, []), members: runs.at(-1)!.members, failure };
}

/** The members of a cluster, and former ones that no run has proven gone. */
export const everyone = (state: Outputs): Member[] => [...state.members, ...leavers(state, state.known)];

/** The cluster that has this member. */
export function clusterOf(clusters: Outputs[], member: string): Outputs {
  const found = clusters.find((each) => names({ members: everyone(each) }).includes(member));
  if (!found)
    throw new Error(
      `the stack has no member ${member}; it has ${names({ members: clusters.flatMap(everyone) }).join(", ")}`,
    );
  return found;
}

/** Seconds that a guest gets to let us in. They are few, for a person waits for the answer. */
const waitOptions = 10;

/** A cluster and its guests, which are reached as the last run has stored it. Close the guests at the end. */
export const reached = (state: Outputs, log: (line: string) => void): ReturnType<typeof reach> =>
  reach(state, {
    leaving: leavers(state, state.known),
    pins: state.pins,
    former: state.formerKeys,
    seconds: waitOptions,
    log,
  });

/** Reads the stack's resources from a pipe: the secrets in them are neither written to a disk nor shown in an error. */
async function resources(where: Where): Promise<Resource[]> {
  const { stdout } = await promisify(execFile)(
    "pulumi",
    ["stack", "export", "--show-secrets", "--non-interactive", ...flags(where)],
    { maxBuffer: Infinity },
  ).catch((error: { code?: unknown; stderr?: string }) => {
    throw new Error(whyNotExported(error));
  });
  return fromJson<{ deployment?: { resources?: Resource[] } }>(stdout).deployment?.resources ?? [];
}

/** Ways forward that Pulumi's own words leave out. */
const waysForward: [says: RegExp, way: string][] = [
  [/no stack selected/, ", or name one with --stack"],
  [/no stack named/, "; `pulumi stack ls` lists those that there are"],
  [/no Pulumi\.yaml|^chdir/, "; go to the folder of your Pulumi program, or name it with --cwd"],
];

function whyNotExported({ code, stderr = "" }: { code?: unknown; stderr?: string }): string {
  if (code === "ENOENT")
    return "there is no `pulumi` on PATH: install it as https://www.pulumi.com/docs/install/ says, or add its folder to PATH";
  const errors = stderr.split("\n").flatMap((line) => /^error: (.*\S)/.exec(line)?.[1] ?? []);
  const why = errors.join("; ") || stderr.trim() || `it ended with ${String(code)} and said nothing`;
  const [, way = ""] = waysForward.find(([words]) => words.test(why)) ?? [];
  return `pulumi stack export: ${why}${way}`;
}

/** The key by which Pulumi marks special objects in its state, and its value for a secret. */
const [signature, secret] = ["4dabf18193072939515e22adb298388d", "1b47061264138c4ac30d75fd1eb44270"];

/** A value of the state with its secrets in place, at any depth. */
function revealed(value: unknown): unknown {
  if (Array.isArray(value)) return value.map(revealed);
  if (typeof value !== "object" || value === null) return value;
  const { [signature]: kind, plaintext } = value as Record<string, unknown>;
  if (kind === secret) return revealed(fromJson(String(plaintext)));
  return Object.fromEntries(Object.entries(value).map(([key, part]) => [key, revealed(part)]));
}

/** Reads JSON. An error of the parser would quote what it read, which may be a secret, so it is replaced. */
function fromJson<T>(text: string): T {
  try {
    return JSON.parse(text) as T;
  } catch {
    throw new Error("pulumi stack export printed no state with its secrets that can be read");
  }
}
