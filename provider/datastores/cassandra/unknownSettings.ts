import { doubtsAbout, knownIn, type Doubt } from "../../member/known";
import type { Software } from "../../planning/versions";

/** Settings that the wanted server may not know. It takes names as they stand, and former ones too. */
export const unknownSettings = (settings: string[], { version }: Software): Doubt[] =>
  doubtsAbout(
    settings,
    { plain: (setting) => setting, isMeantBy: (setting) => (name) => name === setting },
    knownIn(__dirname),
    { vendor: "cassandra", version },
  );
