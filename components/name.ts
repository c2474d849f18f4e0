import type * as pulumi from "@pulumi/pulumi";

type Aliases = pulumi.ComponentResourceOptions["aliases"];

/**
 * Returns a cluster's permanent name, which is used on its servers and in the cloud. This is the first name in
 * `aliases`, or the resource's name if there is none. Renaming the resource with an alias therefore affects no server
 * or database.
 */
export function permanentClusterNameOf(resource: string, aliases: Aliases = []): string {
  return aliases.map(nameInAlias).find((name) => name !== undefined) ?? resource;
}

/** Returns the resource name in an alias or URN, or undefined if the alias is an unresolved input. */
function nameInAlias(alias: NonNullable<Aliases>[number]): string | undefined {
  if (typeof alias === "string") return alias.split("::").at(-1);
  return "name" in alias && typeof alias.name === "string" ? alias.name : undefined;
}
