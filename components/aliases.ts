import * as pulumi from "@pulumi/pulumi";

/**
 * Returns the alias URNs that the Pulumi SDK computed for a resource, including the ones inherited from its parents.
 * The SDK keeps them in a private field.
 */
export const aliasUrnsOf = (resource: pulumi.Resource): pulumi.Input<string>[] =>
  (resource as { __aliases?: pulumi.Input<string>[] }).__aliases ?? [];

/** Adds an alias to a child resource for each previous URN of its parent. */
const inheritParentAliases: pulumi.ResourceTransformation = ({ type, name, props, opts }) => {
  const parentAliases = opts.parent ? aliasUrnsOf(opts.parent) : [];
  const aliases = parentAliases.map((parent) =>
    pulumi.output(parent).apply((urn) => `${urn.slice(0, urn.lastIndexOf("::"))}$${type}::${name}`),
  );
  return aliases.length === 0
    ? undefined
    : { props, opts: { ...opts, aliases: [...(opts.aliases ?? []), ...aliases] } };
};

/**
 * Returns component options that pass the component's aliases on to its children. A component that moves to another
 * parent then keeps its servers and volumes.
 *
 * The Pulumi engine does this too, but only until the state has the component's new URN. That is not enough: if the
 * user forgets the alias, the run is refused but still saves the new URN. The engine would then not pass on the alias
 * that the user adds afterwards.
 */
export const withInheritedAliases = (opts: pulumi.ComponentResourceOptions = {}): pulumi.ComponentResourceOptions => ({
  ...opts,
  transformations: [...(opts.transformations ?? []), inheritParentAliases],
});
