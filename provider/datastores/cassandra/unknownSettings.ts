import { doubtsAbout, knownIn, type Doubt } from "../../member/known";
import type { Software } from "../../planning/versions";

/** Returns the settings that the desired version may not know. Names must match exactly; legacy names are accepted. */
export const unknownSettings = (settings: string[], { version }: Software): Doubt[] =>
  doubtsAbout(
    settings,
    { plain: (setting) => setting, isMeantBy: (setting) => (name) => name === setting },
    knownIn(__dirname),
    { vendor: "cassandra", version },
  );
