import { dirname } from "node:path";
import type { Software } from "../../../planning/versions";
import { doubtsAbout, knownIn, type Doubt, type Known } from "../../../member/known";
import { optionOf, plainName } from "./spelling";

/**
 * Options that the wanted MariaDB may not know. It takes the first letters of a name for the name, and reads over a
 * name after `loose_` that it does not know.
 */
export const unknownSettings = (settings: string[], wanted: Software): Doubt[] =>
  doubtsAbout(
    settings.filter((setting) => !plainName(setting).startsWith("loose_")),
    { plain: optionOf, isMeantBy },
    ofVendor(wanted.vendor),
    wanted,
  );

/** What the servers of one vendor know. */
const ofVendor = (vendor = "mariadb"): Known =>
  Object.fromEntries(
    Object.entries(knownIn(dirname(__dirname))).filter(([server]) => server.toLowerCase().startsWith(vendor)),
  );

function isMeantBy(setting: string): (name: string) => boolean {
  const spellings = [plainName(setting), optionOf(setting)];
  return (name) => spellings.some((each) => name.startsWith(each));
}
