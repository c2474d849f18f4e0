import * as openstack from "@pulumi/openstack";
import type * as pulumi from "@pulumi/pulumi";
import type { ClusterArgs, VolumeArgs } from "./arguments";
import { createCachedLookup, withoutDependencies } from "./lookup";
import { resolveNetworkId, resolveSubnetId } from "./network";
import { skipIfInputUndefined } from "./outputs";
import { optionsInRegion } from "./regions";
import { createServer, isReplaced, type ServerContext } from "./server";
import type { MemberPlacement } from "./spec";

/** Returns a member's volume arguments, with its overrides applied. */
export const volumeArgsOf = ({ volume: overrides }: MemberPlacement, { volume }: ClusterArgs): VolumeArgs => ({
  size: overrides?.size ?? volume.size,
  type: overrides?.type ?? volume.type,
  keep: volume.keep,
});

/** The arguments and shared resources that are needed to create a member. */
interface MemberContext extends ServerContext {
  /** Resource options that make a resource wait for the cluster's requirement checks. */
  options: pulumi.CustomResourceOptions;
  securityGroup: openstack.networking.SecGroup;
  endpointAddress: pulumi.Output<string> | undefined;
}

/** Registers the ports, the volume and the server of one member. */
export function createMember(place: MemberPlacement, context: MemberContext) {
  const { name, zoneIndex, hasNoVolume } = place;
  const { args, region } = context;
  const { availabilityZones } = args;
  const zone = args.memberOverrides?.[name]?.zone ?? availabilityZones?.[zoneIndex % availabilityZones.length];
  const ports = createPorts(name, context);
  const volume = hasNoVolume ? undefined : createVolume(place, context);
  const server = createServer(name, context, { zone: withoutDependencies(zone), ports, volume });
  const attachment = volume && attachVolume(name, server, volume, context);
  const rootDisk = compareRootDisk(args, server);
  return {
    name,
    ...(region && { region: region.name }),
    resources: [server, volume, attachment].filter((resource) => resource !== undefined),
    address: ports[0]!.allFixedIps.apply(
      skipIfInputUndefined((addresses) => addresses.find((address) => !address.includes(":"))!),
    ),
    server: server.id,
    // Read the id from the attachment rather than the volume, so that the cluster waits until the disk is attached.
    volume: attachment?.volumeId ?? "",
    place: {
      asked: { zone, volumeType: volumeArgsOf(place, args).type, ...rootDisk.asked },
      has: { zone: server.availabilityZone, volumeType: volume?.volumeType, ...rootDisk.has },
    },
  };
}

/** Returns a server's root disk as requested and as created, so that the preview can report a difference. */
function compareRootDisk({ rootVolume }: ClusterArgs, server: openstack.compute.Instance) {
  if (rootVolume === undefined) return {};
  const device = server.blockDevices.apply((devices) => devices?.[0]);
  return {
    asked: { rootDisk: "volume", rootVolumeSize: rootVolume.size, rootVolumeType: rootVolume.type },
    has: {
      rootDisk: device.apply((root) => (root ? "volume" : "local")),
      rootVolumeSize: device.apply((root) => root?.volumeSize),
      rootVolumeType: device.apply((root) => root && (root.volumeType || "default")),
    },
  };
}

/**
 * Registers the attachment of a volume to a server. Pulumi never deletes the attachment, because that would detach the
 * disk from a running database. Instead, the server is stopped and deleted, and Nova removes the attachment with it.
 *
 * This needs `retainOnDelete`, because `deletedWith` has no effect when the engine replaces the server.
 */
const attachVolume = (
  name: string,
  server: pulumi.CustomResource,
  volume: pulumi.CustomResource,
  { parent, region }: MemberContext,
) =>
  new openstack.compute.VolumeAttach(
    name,
    { instanceId: server.id, volumeId: volume.id, region: region?.name },
    optionsInRegion({ region }, { parent, deleteBeforeReplace: true, retainOnDelete: true }),
  );

/** Registers a member's ports: one on the cluster's network, and one on each additional network. */
function createPorts(name: string, { args, parent, region, options, securityGroup, endpointAddress }: MemberContext) {
  const lookup = createCachedLookup({ component: parent, region });
  const createPort = (network: pulumi.Input<string>, portName: string, subnetId?: Promise<string>) =>
    new openstack.networking.Port(
      portName,
      {
        name: portName,
        region: region?.name,
        networkId: resolveNetworkId(network, lookup),
        fixedIps: subnetId && [{ subnetId }],
        securityGroupIds: [securityGroup.id],
        allowedAddressPairs: endpointAddress && portName === name ? [{ ipAddress: endpointAddress }] : undefined,
        adminStateUp: true,
        tags: args.tags,
      },
      // A member keeps its address for life.
      optionsInRegion({ region }, { ...options, ignoreChanges: ["networkId", "fixedIps"] }),
    );
  const { networks = [] } = args.memberOverrides?.[name] ?? {};
  return [
    createPort(args.network, name, args.subnet === undefined ? undefined : resolveSubnetId(args, lookup)),
    ...networks.map((network, index) => createPort(network, `${name}-nic-${index + 2}`)),
  ];
}

/**
 * Registers a member's volume. A change of volume type is ignored unless the member is listed in `replace`, because the
 * OpenStack plugin would apply it while the database is running. Version 5.x would retype the volume, and earlier
 * versions would delete it.
 */
function createVolume(place: MemberPlacement, { args, region, options }: MemberContext) {
  const { name } = place;
  const { size, type, keep = true } = volumeArgsOf(place, args);
  return new openstack.blockstorage.Volume(
    name,
    {
      name,
      size,
      volumeType: withoutDependencies(type),
      enableOnlineResize: true,
      metadata: args.metadata,
      region: region?.name,
    },
    optionsInRegion(
      { region },
      {
        ...options,
        retainOnDelete: keep,
        deleteBeforeReplace: false,
        ...(isReplaced(name, args) ? { replaceOnChanges: ["volumeType"] } : { ignoreChanges: ["volumeType"] }),
      },
    ),
  );
}
