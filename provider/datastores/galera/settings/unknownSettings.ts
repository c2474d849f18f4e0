import { dirname } from "node:path";
import type { Software } from "../../../planning/versions";
import { doubtsAbout, knownIn, type Doubt, type Known } from "../../../member/known";
import { optionOf, plainName } from "./spelling";

/**
 * Returns the settings that the desired server version may not know. The server accepts any prefix of an option's name,
 * and ignores unknown options that start with `loose_`.
 */
export const unknownSettings = (settings: string[], desired: Software): Doubt[] =>
  doubtsAbout(
    settings.filter((setting) => !plainName(setting).startsWith("loose_")),
    { plain: optionOf, isMeantBy: matchesSetting },
    knownOptionsOf(desired.vendor),
    desired,
  );

/** Returns the known option names for each server version of one vendor. */
const knownOptionsOf = (vendor = "mariadb"): Known =>
  Object.fromEntries(
    Object.entries(knownIn(dirname(__dirname))).filter(([server]) => server.toLowerCase().startsWith(vendor)),
  );

function matchesSetting(setting: string): (name: string) => boolean {
  const spellings = [plainName(setting), optionOf(setting)];
  return (name) => spellings.some((each) => name.startsWith(each));
}
