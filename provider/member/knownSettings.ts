import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import type { VendorAndVersion } from "../planning/versions";

/** The setting names that each server version supports, keyed by a label such as `Redis 8.0`. */
export type KnownSettings = Record<string, string[]>;

/** Reads the setting names in the `known` subdirectory, which has one file per server version and one name per line. */
export function readKnownSettings(folder: string): KnownSettings {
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
export interface UnknownSetting {
  setting: string;
  why: string;
  /** Whether the name is almost certainly a misspelling of another setting. */
  isMisspelt: boolean;
}

/** The rules by which a database server matches setting names. */
export interface SettingNameRules {
  /** Normalizes a name in the same way as the server. */
  plain(setting: string): string;
  /**
   * Takes a setting as the user spelled it. Returns a predicate that is true for each known setting name that the
   * server would match to this spelling.
   */
  isMeantBy(setting: string): (name: string) => boolean;
}

/**
 * Returns the settings that the desired server version is not known to support. If there is no list of settings for
 * that version, a setting counts as known if any version supports it.
 *
 * The server may still accept a returned setting, because later releases and plugins add settings.
 */
export function findUnrecognizedSettings(
  settings: string[],
  { plain, isMeantBy }: SettingNameRules,
  known: KnownSettings,
  desired: VendorAndVersion,
): UnknownSetting[] {
  const servers = Object.keys(known);
  const server = servers.find((each) => each.toLowerCase() === `${desired.vendor} ${desired.version}`);
  const vendors = [...new Set(servers.map((each) => each.split(" ")[0]))].join(" or ");
  return settings.flatMap((setting): UnknownSetting[] => {
    const supportingServers = servers.filter((each) => known[each]!.some(isMeantBy(setting)));
    if (server === undefined ? supportingServers.length > 0 : supportingServers.includes(server)) return [];
    const suggestion =
      supportingServers.length > 0
        ? undefined
        : Object.values(known)
            .flat()
            .find((name) => isMisspellingOf(plain(setting), name));
    if (suggestion !== undefined)
      return [
        {
          setting,
          isMisspelt: true,
          why: `is not a ${vendors} setting. Did you mean ${suggestion}? Correct the name or remove the setting`,
        },
      ];
    const prefix = supportingServers.length > 0 ? `exists in ${supportingServers.join(", ")}, but is not` : "is not";
    return [
      {
        setting,
        isMisspelt: false,
        why: `${prefix} a known ${server ?? vendors} setting. \`pulumi up\` will refuse it unless a later release or a plugin in the image provides it`,
      },
    ];
  });
}

/**
 * Checks whether the setting name `given` is a misspelling of `name`. This is true in two cases:
 * - The names differ only in dashes and underscores.
 * - Each word of the name has at most one typo.
 *
 * No two known settings are this similar, so `given` is unlikely to be a real setting from a later release.
 */
export function isMisspellingOf(given: string, name: string): boolean {
  const [givenWords, nameWords] = [given, name].map((each) => each.split(/[-_]/)) as [string[], string[]];
  return (
    givenWords.join("") === nameWords.join("") ||
    (givenWords.length === nameWords.length &&
      givenWords.every((word, index) => isWithinOneTypo(word, nameWords[index]!)))
  );
}

/**
 * Checks whether two words differ by at most one typo: a missing, extra or wrong letter, or two swapped letters. A
 * different first letter or a different digit is assumed to be intentional.
 */
function isWithinOneTypo(word: string, other: string): boolean {
  if (word === other) return true;
  const shorterLength = Math.min(word.length, other.length);
  let prefixLength = 0;
  while (prefixLength < shorterLength && word[prefixLength] === other[prefixLength]) prefixLength++;
  let suffixLength = 0;
  while (suffixLength < shorterLength - prefixLength && word.at(-1 - suffixLength) === other.at(-1 - suffixLength))
    suffixLength++;
  const [typed, expected] = [word, other].map((each) => each.slice(prefixLength, each.length - suffixLength)) as [
    string,
    string,
  ];
  if (prefixLength === 0 || /\d/.test(typed + expected)) return false;
  return (
    (typed.length <= 1 && expected.length <= 1) || (expected.length === 2 && typed === `${expected[1]}${expected[0]}`)
  );
}
