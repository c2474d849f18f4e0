import type { dynamic } from "@pulumi/pulumi";
import type { InputsForPlanning, RawProperties } from "../document/changes";
import { differingKeys, isUnknown } from "../document/unknowns";
import { datastoreByName } from "../datastores";

/**
 * Translates an input property of the Cluster resource to the argument name that the user wrote. For example,
 * `options.version` becomes `version`, and `rootPassword` becomes the datastore's own password argument.
 */
export function toUserArgumentName({ datastore, regions }: RawProperties, property: string): string {
  if (property === "rootPassword") return datastoreByName(datastore as string).options.passwordArgument;
  if (property === "skipFinalBackup") return "backup.final";
  if (property === "userPasswords") return "users' passwords";
  if (property === "endpointAddress") return "endpoint.address";
  if (property === "options.racks") return regions ? "regions" : "availabilityZones";
  return property === "resource" ? "name" : property.replace(/^options\./, "").replace(/^userPasswords/, "users");
}

/**
 * Translates the changed input properties in `keys` to the argument names that the user wrote. The `options` property
 * is replaced by the names of the individual options that changed.
 */
export const changedArgumentNames = (
  olds: Pick<InputsForPlanning, "options">,
  news: RawProperties,
  keys: string[],
): string[] =>
  keys.flatMap((key) =>
    key === "options" && !isUnknown(news.options)
      ? // These options only follow from `backup`, `endpoint` and `regions`.
        differingKeys(olds.options, news.options).filter(
          (option) => !["binaryLog", "hasEndpoint", "spansRegions"].includes(option),
        )
      : [toUserArgumentName(news, key)],
  );

/** Returns the failures with each input property replaced by the user's argument name. */
export const failuresWithArgumentNames = (
  document: RawProperties,
  failures: dynamic.CheckFailure[],
): dynamic.CheckFailure[] =>
  failures.map((each) => ({ ...each, property: toUserArgumentName(document, each.property) }));

/** Prints preview lines, each prefixed with the cluster's name. */
export const printPreviewLines = ({ owner }: Pick<InputsForPlanning, "owner">, lines: string[]): void => {
  for (const line of lines) console.log(`[${owner.cluster}] ${line}`);
};
