import { dirname } from "node:path";
import type { Software } from "../../../planning/versions";
import { doubtsAbout, knownIn, type Doubt } from "../../../member/known";

/** Settings that the wanted server may not know. It takes a name in capitals too, and no other spelling. */
export const unknownSettings = (settings: string[], wanted: Software): Doubt[] =>
  doubtsAbout(
    settings,
    { plain, isMeantBy: (setting) => (name) => name === plain(setting) },
    knownIn(dirname(__dirname)),
    wanted,
  );

const plain = (setting: string): string => setting.toLowerCase();
