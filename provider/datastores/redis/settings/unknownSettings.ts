import { dirname } from "node:path";
import type { Software } from "../../../planning/versions";
import { checkSettingNames, readKnownSettings, type UnknownSetting } from "../../../member/knownSettings";

/**
 * Returns the settings that the desired server version may not know. Redis ignores case in names, but accepts no other
 * variation.
 */
export const unknownSettings = (settings: string[], wanted: Software): UnknownSetting[] =>
  checkSettingNames(
    settings,
    { plain: normalize, isMeantBy: (setting) => (name) => name === normalize(setting) },
    readKnownSettings(dirname(__dirname)),
    wanted,
  );

const normalize = (setting: string): string => setting.toLowerCase();
