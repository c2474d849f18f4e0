import * as openstack from "@pulumi/openstack";
import * as pulumi from "@pulumi/pulumi";
import type { PreviousStackState } from "../provider";
import { Locality, type ClusterArgs, type VolumeArgs } from "./arguments";
import { createEndpointPort } from "./endpoint";
import { createSecurityGroup } from "./firewall";
import { publicKeyOf } from "./keys";
import { createCachedLookup, withoutDependencies } from "./lookup";
import { resolveNetworkId, resolveSubnetId } from "./network";
import { skipIfInputUndefined } from "./outputs";
import { toServerGroupPolicies } from "./policies";
import { registerRequirementChecks } from "./requirements";
import { createServer, isReplaced, type ServerContext } from "./server";
import type { ClusterSpec, ClusterResourceInputs, MemberPlacement } from "./spec";

/**
 * Registers the servers of a cluster and their supporting resources. A member's port and volume outlive its server, so
 * that the member keeps its address and its data.
 */
export function createMembers(
  spec: ClusterSpec,
  document: ClusterResourceInputs,
  previous: Promise<PreviousStackState>,
) {
  const { name, component: parent, places, args } = spec;
  const { flavor, image, network, availabilityZones, memberOverrides, locality = Locality.SoftAntiAffinity } = args;
  const publicKey = publicKeyOf(name, args.access.privateKey);
  const { size: volumeSize, type: volumeType } = args.volume;
  const { subnet, rootVolume } = args;
  const machines = { flavor, image, network, subnet, rootVolume, availabilityZones, locality, memberOverrides };
  const servers = { ...machines, volumeSize, volumeType, ...volumeOverrides(places, args), publicKey };
  const keyPairName = keyPairNameOf(name);
  const grouped = membersByServerGroup(places);

  const { requirements, facts } = registerRequirementChecks(spec, document, {
    servers,
    grouped,
    keyPairName,
    publicKey,
    before: previous,
  });
  // Create nothing until the requirement checks have passed for the whole cluster.
  const options = { parent, dependsOn: requirements };
  const serverGroups = Object.keys(grouped).map((group) => createServerGroup(group, locality, options));
  const { group: securityGroup, rules } = createSecurityGroup(spec, options);
  const keyPair = new openstack.compute.Keypair(
    name,
    { name: keyPairName, publicKey },
    { ...options, ignoreChanges: ["publicKey", "name"], deleteBeforeReplace: true },
  );
  const endpointAddress = createEndpointPort(spec, securityGroup, options);
  const shared = { args, parent, requirements, facts, options, securityGroup, keyPair, endpointAddress };

  const created = places.map((place) => {
    const serverGroup = serverGroups[Object.keys(grouped).indexOf(place.group)]!;
    return createMember(place, { ...shared, serverGroup });
  });
  return {
    members: created.map(({ place: _, resources: __, ...member }) => member),
    resources: created.map(({ name: member, resources }) => ({ name: member, resources })),
    placed: Object.fromEntries(created.map(({ name: member, place }) => [member, place])),
    servers,
    flavors: facts.then((found) => found.flavors),
    rules,
    endpointAddress,
    serverGroupIds: serverGroups.map(({ id }) => id),
    securityGroupId: securityGroup.id,
  };
}

/**
 * Returns the name of a cluster's Nova key pair. The name includes the project and the stack, because two stacks of one
 * Nova user may have clusters of the same name. Dots are replaced, because Nova rejects them before microversion 2.92.
 */
const keyPairNameOf = (cluster: string): string =>
  `${pulumi.getProject()}-${pulumi.getStack()}-${cluster}`.replace(/[^\w-]/g, "-");

/** Returns a member's volume arguments, with its overrides applied. */
const volumeArgsOf = ({ volume: overrides }: MemberPlacement, { volume }: ClusterArgs): VolumeArgs => ({
  size: overrides?.size ?? volume.size,
  type: overrides?.type ?? volume.type,
  keep: volume.keep,
});

/** Returns the volume settings of the members that override the `volume` argument. A size of 0 means no volume. */
function volumeOverrides(places: MemberPlacement[], args: ClusterArgs): { volumes?: object } {
  const overrides = places
    .filter((place) => place.hasNoVolume ?? place.volume)
    .map((place) => {
      const { size, type } = volumeArgsOf(place, args);
      return [place.name, place.hasNoVolume ? { size: 0 } : { size, type }] as const;
    });
  return overrides.length === 0 ? {} : { volumes: Object.fromEntries(overrides) };
}

/** Returns the names of the members in each server group. */
function membersByServerGroup(places: MemberPlacement[]): Record<string, string[]> {
  const membersOf = (group: string) => places.filter((place) => place.group === group).map((place) => place.name);
  return Object.fromEntries(places.map(({ group }) => [group, membersOf(group)]));
}

const createServerGroup = (name: string, locality: Locality, options: pulumi.CustomResourceOptions) =>
  new openstack.compute.ServerGroup(
    name,
    { name, policies: toServerGroupPolicies(locality) },
    { ...options, ignoreChanges: ["policies"] },
  );

/** The arguments and shared resources that are needed to create a member. */
interface MemberContext extends ServerContext {
  /** Resource options that make a resource wait for the cluster's requirement checks. */
  options: pulumi.CustomResourceOptions;
  securityGroup: openstack.networking.SecGroup;
  endpointAddress: pulumi.Output<string> | undefined;
}

/** Registers the ports, the volume and the server of one member. */
function createMember(place: MemberPlacement, context: MemberContext) {
  const { name, zoneIndex, hasNoVolume } = place;
  const { args, parent } = context;
  const { availabilityZones } = args;
  const zone = args.memberOverrides?.[name]?.zone ?? availabilityZones?.[zoneIndex % availabilityZones.length];
  const ports = createPorts(name, context);
  const volume = hasNoVolume ? undefined : createVolume(place, context);
  const server = createServer(name, context, { zone: withoutDependencies(zone), ports, volume });
  const attachment = volume && attachVolume(name, server, volume, parent);
  const rootDisk = compareRootDisk(args, server);
  return {
    name,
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
  parent: pulumi.Resource,
) =>
  new openstack.compute.VolumeAttach(
    name,
    { instanceId: server.id, volumeId: volume.id },
    { parent, deleteBeforeReplace: true, retainOnDelete: true },
  );

/** Registers a member's ports: one on the cluster's network, and one on each additional network. */
function createPorts(name: string, { args, parent, options, securityGroup, endpointAddress }: MemberContext) {
  const lookup = createCachedLookup(parent);
  const createPort = (network: pulumi.Input<string>, portName: string, subnetId?: Promise<string>) =>
    new openstack.networking.Port(
      portName,
      {
        name: portName,
        networkId: resolveNetworkId(network, lookup),
        fixedIps: subnetId && [{ subnetId }],
        securityGroupIds: [securityGroup.id],
        allowedAddressPairs: endpointAddress && portName === name ? [{ ipAddress: endpointAddress }] : undefined,
        adminStateUp: true,
        tags: args.tags,
      },
      // A member keeps its address for life.
      { ...options, ignoreChanges: ["networkId", "fixedIps"] },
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
function createVolume(place: MemberPlacement, { args, options }: MemberContext) {
  const { name } = place;
  const { size, type, keep = true } = volumeArgsOf(place, args);
  return new openstack.blockstorage.Volume(
    name,
    { name, size, volumeType: withoutDependencies(type), enableOnlineResize: true, metadata: args.metadata },
    {
      ...options,
      retainOnDelete: keep,
      deleteBeforeReplace: false,
      ...(isReplaced(name, args) ? { replaceOnChanges: ["volumeType"] } : { ignoreChanges: ["volumeType"] }),
    },
  );
}
