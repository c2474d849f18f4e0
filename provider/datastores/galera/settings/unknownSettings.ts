import { dirname } from "node:path";
import type { VendorAndVersion } from "../../../planning/versions";
import {
  findUnrecognizedSettings as checkSettingNames,
  readKnownSettings,
  type UnknownSetting,
  type KnownSettings,
} from "../../../member/knownSettings";
import { isComponentOption, optionNameWithoutPrefixes, normalizeOptionName } from "./spelling";

/**
 * Returns the settings whose names the desired server version may not recognize. Abbreviated names and names that start
 * with `loose_` are not reported, because the server accepts both. Nor are the options of components.
 */
export const findUnrecognizedSettings = (settings: string[], desired: VendorAndVersion): UnknownSetting[] =>
  checkSettingNames(
    settings.filter((setting) => !normalizeOptionName(setting).startsWith("loose_") && !isComponentOption(setting)),
    { plain: optionNameWithoutPrefixes, isMeantBy: matchesSetting },
    knownOptionsOf(desired.vendor),
    desired,
  );

/** Returns the known option names for each server version of one vendor. */
const knownOptionsOf = (vendor = "mariadb"): KnownSettings =>
  Object.fromEntries(
    Object.entries(readKnownSettings(dirname(__dirname))).filter(([server]) => server.toLowerCase().startsWith(vendor)),
  );

function matchesSetting(setting: string): (name: string) => boolean {
  const spellings = [normalizeOptionName(setting), optionNameWithoutPrefixes(setting)];
  return (name) => spellings.some((each) => name.startsWith(each));
}
