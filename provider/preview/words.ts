import type { dynamic } from "@pulumi/pulumi";
import type { Document, Raw } from "../document/changes";
import { differing, isUnknown } from "../document/unknowns";
import { byName } from "../datastores";

/**
 * Returns the name of the user's argument for an input property. The names differ because `options` is internal, and
 * because each datastore has its own name for the password.
 */
export function argument({ datastore }: Raw, property: string): string {
  if (property === "rootPassword") return byName(datastore as string).options.passwordArgument;
  if (property === "options.racks") return "availabilityZones";
  return property === "resource" ? "name" : property.replace(/^options\./, "");
}

/** Returns the user's argument names for the changed inputs in `keys`. `options` expands to the changed options. */
export const argumentsOf = (olds: Pick<Document, "options">, news: Raw, keys: string[]): string[] =>
  keys.flatMap((key) =>
    key === "options" && !isUnknown(news.options) ? differing(olds.options, news.options) : [argument(news, key)],
  );

/** Returns the failures with each input property replaced by the user's argument name. */
export const byArgument = (document: Raw, failures: dynamic.CheckFailure[]): dynamic.CheckFailure[] =>
  failures.map((each) => ({ ...each, property: argument(document, each.property) }));

/** Prints preview lines, each prefixed with the cluster's name. */
export const print = ({ owner }: Pick<Document, "owner">, lines: string[]): void => {
  for (const line of lines) console.log(`[${owner.cluster}] ${line}`);
};
