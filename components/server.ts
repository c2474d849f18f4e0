import * as openstack from "@pulumi/openstack";
import * as pulumi from "@pulumi/pulumi";
import type { CloudFacts, Requirements } from "../provider";
import type { ClusterArgs } from "./arguments";
import { bootPropertiesOf } from "./boot";
import { resolveInputIfKnown } from "./lookup";
import { optionsInRegion } from "./regions";
import type { ClusterSpec } from "./spec";

/** The arguments and shared resources that are needed to create a server. */
export interface ServerContext extends Pick<ClusterSpec, "region"> {
  args: ClusterArgs;
  parent: pulumi.Resource;
  requirements: Requirements;
  facts: Promise<CloudFacts>;
  keyPair: openstack.compute.Keypair;
  serverGroup: openstack.compute.ServerGroup;
}

/** The zone, ports and volume of a member's server. */
interface ServerParts {
  zone: pulumi.Input<string> | undefined;
  ports: openstack.networking.Port[];
  volume: openstack.blockstorage.Volume | undefined;
}

/**
 * Checks whether a member is listed in the `replace` argument. Adding a name to that list recreates the member's server
 * once. It also recreates the volume if the volume type changed. Removing the name recreates nothing, and only clears
 * the server's `replaced` metadata.
 */
export const isReplaced = (name: string, { replace = [] }: ClusterArgs): boolean => replace.includes(name);

/** Registers a member's server. */
export function createServer(
  name: string,
  context: ServerContext,
  { zone, ports, volume }: ServerParts,
): openstack.compute.Instance {
  const { args, parent, facts, keyPair, serverGroup } = context;
  return new openstack.compute.Instance(
    name,
    {
      name,
      region: context.region?.name,
      ...bootPropertiesOf(name, args, facts),
      keyPair: keyPair.name,
      networks: ports.map(({ id }) => ({ port: id })),
      schedulerHints: [{ group: serverGroup.id }],
      availabilityZone: zone,
      stopBeforeDestroy: true,
      tags: args.tags,
      ...(isReplaced(name, args) ? replacementProperties(name, context) : { metadata: args.metadata }),
    },
    optionsInRegion(context, {
      parent,
      // Delete the server before its volume, because the OpenStack provider detaches a volume in order to delete it.
      dependsOn: volume ? [volume] : [],
      deleteBeforeReplace: true,
      ignoreChanges: ignoredServerProperties,
      replaceOnChanges: isReplaced(name, args) ? ["vendorOptions"] : [],
    }),
  );
}

/**
 * Returns the properties that a server has while its member is listed in `replace`.
 *
 * Setting `vendorOptions` makes Pulumi replace the server. The option itself has no effect, because the plugin never
 * resizes a member. `metadata` cannot be the trigger, because the user's own entries must change in place.
 *
 * Earlier releases did use `metadata`. A server that they have already replaced does not get the option, because that
 * would replace it again.
 */
function replacementProperties(
  name: string,
  { args, requirements }: ServerContext,
): Pick<openstack.compute.InstanceArgs, "metadata" | "vendorOptions"> {
  const trigger = resolveInputIfKnown(requirements.replacing).then((names) =>
    names?.includes(name) ? { ignoreResizeConfirmation: true } : undefined,
  );
  return {
    metadata: pulumi.output(args.metadata).apply((metadata) => ({ ...metadata, replaced: "yes" })),
    vendorOptions: trigger as openstack.compute.InstanceArgs["vendorOptions"],
  };
}

/**
 * The server properties for `ignoreChanges`. A change to any of them would make Pulumi replace, rebuild or resize all
 * servers at once. The `Cluster` resource receives the same values in its `servers` input, and refuses the changes that
 * it cannot apply.
 *
 * Do not add `networks`. After a refresh, a difference in `networks` is what makes Pulumi recreate a server whose
 * creation failed.
 */
const ignoredServerProperties = [
  "imageId",
  "imageName",
  "flavorId",
  "flavorName",
  "keyPair",
  "userData",
  "personalities",
  "schedulerHints",
  "blockDevices",
  "availabilityZone",
];
