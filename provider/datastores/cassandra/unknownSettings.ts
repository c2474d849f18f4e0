import { checkSettingNames, readKnownSettings, type UnknownSetting } from "../../member/knownSettings";
import type { Software } from "../../planning/versions";

/** Returns the settings that the desired version may not know. Names must match exactly; legacy names are accepted. */
export const unknownSettings = (settings: string[], { version }: Software): UnknownSetting[] =>
  checkSettingNames(
    settings,
    { plain: (setting) => setting, isMeantBy: (setting) => (name) => name === setting },
    readKnownSettings(__dirname),
    { vendor: "cassandra", version },
  );
