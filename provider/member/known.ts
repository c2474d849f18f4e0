import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import type { Software } from "../planning/versions";

/** The setting names that each server version supports, keyed by a label such as `Redis 8.0`. */
export type Known = Record<string, string[]>;

/** Reads the setting names in the `known` subdirectory, which has one file per server version and one name per line. */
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

/** A setting that the desired server version may not support. */
export interface Doubt {
  setting: string;
  why: string;
  /** Whether the name is almost certainly a misspelling of another setting. */
  isMisspelt: boolean;
}

/** The rules by which a database server matches setting names. */
export interface Reader {
  /** Normalizes a name in the same way as the server. */
  plain(setting: string): string;
  /** Returns a predicate that checks whether the server accepts `setting` as a spelling of the given name. */
  isMeantBy(setting: string): (name: string) => boolean;
}

/**
 * Returns the settings that are not listed for the desired server version. If that version has no list, returns the
 * settings that are in no list at all. The server may still accept them, because later releases and plugins add
 * settings.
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
          why: `is not a ${all} setting. Did you mean ${meant}? Correct the name or remove the setting`,
        },
      ];
    const what = knowing.length > 0 ? `exists in ${knowing.join(", ")}, but is not` : "is not";
    return [
      {
        setting,
        isMisspelt: false,
        why: `${what} a known ${server ?? all} setting. \`pulumi up\` will refuse it unless a later release or a plugin in the image provides it`,
      },
    ];
  });
}

/**
 * Checks whether `given` is a misspelling of `name`: it has at most one typo per word, or differs only in dashes and
 * underscores. No two known settings are this similar, so a later release is unlikely to add one that is.
 */
export function isMisspelt(given: string, name: string): boolean {
  const [words, others] = [given, name].map((each) => each.split(/[-_]/)) as [string[], string[]];
  return (
    words.join("") === others.join("") ||
    (words.length === others.length && words.every((word, index) => isOneErrorFrom(word, others[index]!)))
  );
}

/**
 * Checks whether two words differ by at most one typo: a missing, extra or wrong letter, or two swapped letters. A
 * different first letter or a different digit is assumed to be intentional.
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
