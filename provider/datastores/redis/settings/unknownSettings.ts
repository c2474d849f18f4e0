import { dirname } from "node:path";
import type { VendorAndVersion } from "../../../planning/versions";
import { findUnrecognizedSettings, readKnownSettings, type UnknownSetting } from "../../../member/knownSettings";

/**
 * Returns the setting names that the desired server version may not recognize. Names are compared without regard to
 * case, as Redis does. Any other difference in spelling makes a name unknown.
 */
export const findUnknownSettings = (settings: string[], wanted: VendorAndVersion): UnknownSetting[] =>
  findUnrecognizedSettings(
    settings,
    { plain: normalize, isMeantBy: (setting) => (name) => name === normalize(setting) },
    readKnownSettings(dirname(__dirname)),
    wanted,
  );

const normalize = (setting: string): string => setting.toLowerCase();
