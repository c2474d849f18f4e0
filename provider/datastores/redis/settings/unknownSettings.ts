import { dirname } from "node:path";
import type { Software } from "../../../planning/versions";
import { doubtsAbout, knownIn, type Doubt } from "../../../member/known";

/**
 * Returns the settings that the desired server version may not know. Redis ignores case in names, but accepts no other
 * variation.
 */
export const unknownSettings = (settings: string[], wanted: Software): Doubt[] =>
  doubtsAbout(
    settings,
    { plain: normalize, isMeantBy: (setting) => (name) => name === normalize(setting) },
    knownIn(dirname(__dirname)),
    wanted,
  );

const normalize = (setting: string): string => setting.toLowerCase();
