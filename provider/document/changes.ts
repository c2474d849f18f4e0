import { isDeepStrictEqual } from "node:util";
import { inputs, type Inputs } from "./inputs";
import { isUnknown } from "./unknowns";

/** A resource's properties as the engine passes them, before validation. */
export type Raw = Record<string, unknown>;
/** The inputs of a cluster that previews and plans depend on. */
export type Document = Pick<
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
export const unchanged = (olds: Raw, news: Raw, key: string): boolean => isDeepStrictEqual(olds[key], news[key]);
const userProperties = (raw: Raw): string[] =>
  Object.keys(raw).filter((key) => raw[key] !== undefined && key in inputs.shape && !generatedProperties.includes(key));
/** Returns the names of the user's properties that were added, removed or changed. */
export const changed = (olds: Raw, news: Raw): string[] =>
  [...new Set([...userProperties(news), ...userProperties(olds)])].filter((key) => !unchanged(olds, news, key));

/** Checks whether the list of members itself is still unknown, and not just their addresses or IDs. */
export const unknownMembers = ({ members }: Raw): boolean =>
  isUnknown(members) || (members as unknown[]).some(isUnknown);
