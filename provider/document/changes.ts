import { isDeepStrictEqual } from "node:util";
import { inputsSchema, type Inputs } from "./inputs";
import { isUnknown } from "./unknowns";

/** A resource's properties as the engine passes them, before validation. */
export type RawProperties = Record<string, unknown>;
/** The inputs of a cluster that previews and plans depend on. */
export type ClusterDocument = Pick<
  Inputs,
  | "datastore"
  | "members"
  | "options"
  | "owner"
  | "forget"
  | "replace"
  | "authorities"
  | "recovery"
  | "rollout"
  | "state"
  | "servers"
  | "formerPasswords"
  | "unfinished"
> &
  Partial<Pick<Inputs, "rootPassword">>;

/**
 * The properties that are not the user's arguments: `check` generates them, or they come from the OpenStack provider.
 */
const generatedProperties = ["plan", "authority", "login", "revision", "unfinished", "__provider"];
export const isPropertyUnchanged = (olds: RawProperties, news: RawProperties, key: string): boolean =>
  isDeepStrictEqual(olds[key], news[key]);
const userProperties = (raw: RawProperties): string[] =>
  Object.keys(raw).filter(
    (key) => raw[key] !== undefined && key in inputsSchema.shape && !generatedProperties.includes(key),
  );
/** Returns the names of the user's properties that were added, removed or changed. */
export const changedProperties = (olds: RawProperties, news: RawProperties): string[] =>
  [...new Set([...userProperties(news), ...userProperties(olds)])].filter(
    (key) => !isPropertyUnchanged(olds, news, key),
  );

/** Checks whether the list of members itself is still unknown, and not just their addresses or IDs. */
export const hasUnknownMembers = ({ members }: RawProperties): boolean =>
  isUnknown(members) || (members as unknown[]).some(isUnknown);
