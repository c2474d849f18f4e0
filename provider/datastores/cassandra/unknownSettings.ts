import { findUnrecognizedSettings, readKnownSettings, type UnknownSetting } from "../../member/knownSettings";
import type { VendorAndVersion } from "../../planning/versions";

/**
 * Returns the setting names that are not in the list of known cassandra.yaml settings for the desired version. Names
 * must match exactly. The list includes the legacy names of renamed settings.
 */
export const findUnknownSettings = (settings: string[], { version }: VendorAndVersion): UnknownSetting[] =>
  findUnrecognizedSettings(
    settings,
    { plain: (setting) => setting, isMeantBy: (setting) => (name) => name === setting },
    readKnownSettings(__dirname),
    { vendor: "cassandra", version },
  );
