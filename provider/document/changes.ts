import { isDeepStrictEqual } from "node:util";
import { inputs, type Inputs } from "./inputs";
import { isUnknown } from "./unknowns";

export type Raw = Record<string, unknown>;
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

/** Made or kept by `check`, or what the OpenStack provider is told: not part of what the user asked of the cluster. */
const made = ["plan", "authority", "login", "revision", "unfinished", "__provider"];
export const unchanged = (olds: Raw, news: Raw, key: string): boolean => isDeepStrictEqual(olds[key], news[key]);
const given = (raw: Raw): string[] =>
  Object.keys(raw).filter((key) => raw[key] !== undefined && key in inputs.shape && !made.includes(key));
/** What was given, taken out or given otherwise. */
export const changed = (olds: Raw, news: Raw): string[] =>
  [...new Set([...given(news), ...given(olds)])].filter((key) => !unchanged(olds, news, key));

/** Whether it is unknown yet who the members are, not only where. */
export const unknownMembers = ({ members }: Raw): boolean =>
  isUnknown(members) || (members as unknown[]).some(isUnknown);
