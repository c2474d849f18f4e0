import type * as pulumi from "@pulumi/pulumi";

type Aliases = pulumi.ComponentResourceOptions["aliases"];

/**
 * Returns a cluster's permanent name, which is used on its servers and in the cloud. If an alias has a name, the first
 * such name is the permanent one. Otherwise the resource's name is used. So renaming the resource with an alias affects
 * no server or database.
 */
export function permanentClusterNameOf(resource: string, aliases: Aliases = []): string {
  return aliases.map(nameInAlias).find((name) => name !== undefined) ?? resource;
}

/** Returns the resource name in an alias or URN, or undefined if the alias is an unresolved input. */
function nameInAlias(alias: NonNullable<Aliases>[number]): string | undefined {
  if (typeof alias === "string") return alias.split("::").at(-1);
  return "name" in alias && typeof alias.name === "string" ? alias.name : undefined;
}
