import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import type { Software } from "../planning/versions";

/** The names of settings that servers know, by server, such as `Redis 8.0`. */
export type Known = Record<string, string[]>;

/** Reads what servers have said of themselves: the files in `known`, one for each server, a name on each line. */
export function knownIn(folder: string): Known {
  const files = readdirSync(join(folder, "known")).sort();
  return Object.fromEntries(
    files.map((file) => [
      file.replace("-", " ").replace(/\.txt$/, ""),
      readFileSync(join(folder, "known", file), "utf8")
        .trim()
        .split("\n"),
    ]),
  );
}

/** A setting that the wanted server may not know. */
export interface Doubt {
  setting: string;
  why: string;
  /** Whether it can only be another setting with a typing error. */
  isMisspelt: boolean;
}

/** How a kind of server reads the names of settings. */
export interface Reader {
  /** A name as the server compares it with its own. */
  plain(setting: string): string;
  /** Whether the server takes the setting for the one that has this name. */
  isMeantBy(setting: string): (name: string) => boolean;
}

/**
 * Pure: the settings that the wanted server does not know. Where it is not among those that are known here, the
 * settings that none of them knows. A server may know more than another of its version has said: later releases bring
 * settings, and so do plugins.
 */
export function doubtsAbout(
  settings: string[],
  { plain, isMeantBy }: Reader,
  known: Known,
  desired: Software,
): Doubt[] {
  const servers = Object.keys(known);
  const server = servers.find((each) => each.toLowerCase() === `${desired.vendor} ${desired.version}`);
  const all = [...new Set(servers.map((each) => each.split(" ")[0]))].join(" or ");
  return settings.flatMap((setting): Doubt[] => {
    const knowing = servers.filter((each) => known[each]!.some(isMeantBy(setting)));
    if (server === undefined ? knowing.length > 0 : knowing.includes(server)) return [];
    const meant =
      knowing.length > 0
        ? undefined
        : Object.values(known)
            .flat()
            .find((name) => isMisspelt(plain(setting), name));
    if (meant !== undefined)
      return [
        {
          setting,
          isMisspelt: true,
          why: `is no setting of ${all}: did you mean ${meant}? Write that, or leave it out`,
        },
      ];
    const what = knowing.length > 0 ? `is a setting of ${knowing.join(", ")}, and none` : "is no setting";
    return [
      {
        setting,
        isMisspelt: false,
        why: `${what} of ${server ?? all} that this package knows: if neither a later release nor a plugin in the image has it, \`pulumi up\` will refuse it`,
      },
    ];
  });
}

/**
 * Whether a name is another one with typing errors: one in each word at most, or any in dashes and underscores.
 * No two settings of the known servers are that near to each other, so a later release will hardly bring one that is.
 */
export function isMisspelt(given: string, name: string): boolean {
  const [words, others] = [given, name].map((each) => each.split(/[-_]/)) as [string[], string[]];
  return (
    words.join("") === others.join("") ||
    (words.length === others.length && words.every((word, index) => isOneErrorFrom(word, others[index]!)))
  );
}

/**
 * Whether a letter is missing, too many or another, or two have changed places. The first letter is hardly ever wrong,
 * and another digit is meant.
 */
function isOneErrorFrom(word: string, other: string): boolean {
  if (word === other) return true;
  const most = Math.min(word.length, other.length);
  let begin = 0;
  while (begin < most && word[begin] === other[begin]) begin++;
  let end = 0;
  while (end < most - begin && word.at(-1 - end) === other.at(-1 - end)) end++;
  const [differs, from] = [word, other].map((each) => each.slice(begin, each.length - end)) as [string, string];
  if (begin === 0 || /\d/.test(differs + from)) return false;
  return (differs.length <= 1 && from.length <= 1) || (from.length === 2 && differs === `${from[1]}${from[0]}`);
}
