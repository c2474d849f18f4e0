import type { dynamic } from "@pulumi/pulumi";
import type { ClusterDocument, RawProperties } from "../document/changes";
import { differingKeys, isUnknown } from "../document/unknowns";
import { datastoreByName } from "../datastores";

/**
 * Returns the name of the user's argument for an input property. The names differ because `options` is internal, and
 * because each datastore has its own name for the password.
 */
export function argumentName({ datastore }: RawProperties, property: string): string {
  if (property === "rootPassword") return datastoreByName(datastore as string).options.passwordArgument;
  if (property === "options.racks") return "availabilityZones";
  return property === "resource" ? "name" : property.replace(/^options\./, "");
}

/** Returns the user's argument names for the changed inputs in `keys`. `options` expands to the changed options. */
export const changedArgumentNames = (
  olds: Pick<ClusterDocument, "options">,
  news: RawProperties,
  keys: string[],
): string[] =>
  keys.flatMap((key) =>
    key === "options" && !isUnknown(news.options)
      ? differingKeys(olds.options, news.options)
      : [argumentName(news, key)],
  );

/** Returns the failures with each input property replaced by the user's argument name. */
export const withArgumentNames = (document: RawProperties, failures: dynamic.CheckFailure[]): dynamic.CheckFailure[] =>
  failures.map((each) => ({ ...each, property: argumentName(document, each.property) }));

/** Prints preview lines, each prefixed with the cluster's name. */
export const printPreviewLines = ({ owner }: Pick<ClusterDocument, "owner">, lines: string[]): void => {
  for (const line of lines) console.log(`[${owner.cluster}] ${line}`);
};
