import * as openstack from "@pulumi/openstack";
import * as pulumi from "@pulumi/pulumi";
import type { PreviousStackState } from "../provider";
import { Locality, type ClusterArgs, type VolumeArgs } from "./arguments";
import { resolveNetworkId } from "./cloud";
import { createSecurityGroup } from "./firewall";
import { publicKeyOf } from "./keys";
import { skipIfInputUndefined } from "./outputs";
import { toServerGroupPolicies } from "./policies";
import { registerRequirementChecks } from "./requirements";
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
  const { name, component: parent, places, args, port } = spec;
  const { flavor, image, network, availabilityZones, memberOverrides, locality = Locality.SoftAntiAffinity } = args;
  const publicKey = publicKeyOf(name, args.access.privateKey);
  const { size: volumeSize, type: volumeType } = args.volume;
  const machines = { flavor, image, network, availabilityZones, locality, memberOverrides };
  const servers = { ...machines, volumeSize, volumeType, ...volumeOverrides(places, args), publicKey };
  const keyPairName = keyPairNameOf(name);
  const grouped = membersByServerGroup(places);

  const requirements = registerRequirementChecks(spec, document, {
    servers,
    grouped,
    keyPairName,
    publicKey,
    before: previous,
  });
  // Create nothing until the requirement checks have passed for the whole cluster.
  const options = { parent, dependsOn: requirements };
  const serverGroups = Object.keys(grouped).map((group) => createServerGroup(group, locality, options));
  const { group: securityGroup, rules } = createSecurityGroup(name, port, args, options);
  const keyPair = new openstack.compute.Keypair(
    name,
    { name: keyPairName, publicKey },
    { ...options, ignoreChanges: ["publicKey", "name"], deleteBeforeReplace: true },
  );

  const created = places.map((place) => {
    const serverGroup = serverGroups[Object.keys(grouped).indexOf(place.group)]!;
    return createMember(place, { args, parent, options, securityGroup, keyPair, serverGroup });
  });
  return {
    members: created.map(({ place: _, resources: __, ...member }) => member),
    resources: created.map(({ name: member, resources }) => ({ name: member, resources })),
    placed: Object.fromEntries(created.map(({ name: member, place }) => [member, place])),
    servers,
    rules,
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
interface MemberContext {
  args: ClusterArgs;
  parent: pulumi.Resource;
  /** Resource options that make a resource wait for the cluster's requirement checks. */
  options: pulumi.CustomResourceOptions;
  securityGroup: openstack.networking.SecGroup;
  keyPair: openstack.compute.Keypair;
  serverGroup: openstack.compute.ServerGroup;
}

/** Registers the ports, the volume and the server of one member. */
function createMember(place: MemberPlacement, context: MemberContext) {
  const { name, zoneIndex, hasNoVolume } = place;
  const { args, parent } = context;
  const { availabilityZones } = args;
  const zone = args.memberOverrides?.[name]?.zone ?? availabilityZones?.[zoneIndex % availabilityZones.length];
  const ports = createPorts(name, context);
  const volume = hasNoVolume ? undefined : createVolume(place, context);
  const server = createServer(name, context, { zone, ports, volume });
  const attachment = volume && attachVolume(name, server, volume, parent);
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
      asked: { zone, volumeType: volumeArgsOf(place, args).type },
      has: { zone: server.availabilityZone, volumeType: volume?.volumeType },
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

/**
 * Checks whether a member is listed in the `replace` argument. Adding a name to that list recreates the member's server
 * once. It also recreates the volume if the volume type changed. Removing the name recreates nothing, and only clears
 * the server's `replaced` metadata.
 */
const isReplaced = (name: string, { replace = [] }: ClusterArgs): boolean => replace.includes(name);

/** Registers a member's ports: one on the cluster's network, and one on each additional network. */
function createPorts(name: string, { args, parent, options, securityGroup }: MemberContext) {
  const createPort = (network: string, portName: string) =>
    new openstack.networking.Port(
      portName,
      {
        name: portName,
        networkId: resolveNetworkId(network, parent),
        securityGroupIds: [securityGroup.id],
        adminStateUp: true,
      },
      { ...options, ignoreChanges: ["networkId"] },
    );
  const { networks = [] } = args.memberOverrides?.[name] ?? {};
  return [
    createPort(args.network, name),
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
    { name, size, volumeType: type, enableOnlineResize: true },
    {
      ...options,
      retainOnDelete: keep,
      deleteBeforeReplace: false,
      ...(isReplaced(name, args) ? { replaceOnChanges: ["volumeType"] } : { ignoreChanges: ["volumeType"] }),
    },
  );
}

/** The zone, ports and volume of a member's server. */
interface ServerParts {
  zone: pulumi.Input<string> | undefined;
  ports: openstack.networking.Port[];
  volume: openstack.blockstorage.Volume | undefined;
}

/** Registers a member's server. */
function createServer(name: string, context: MemberContext, { zone, ports, volume }: ServerParts) {
  const { args, parent, keyPair, serverGroup } = context;
  return new openstack.compute.Instance(
    name,
    {
      name,
      flavorName: args.memberOverrides?.[name]?.flavor ?? args.flavor,
      imageName: args.image,
      keyPair: keyPair.name,
      networks: ports.map(({ id }) => ({ port: id })),
      schedulerHints: [{ group: serverGroup.id }],
      availabilityZone: zone,
      stopBeforeDestroy: true,
      ...(isReplaced(name, args) ? { metadata: { replaced: "yes" } } : {}),
    },
    {
      parent,
      // Delete the server before its volume, because the OpenStack provider detaches a volume in order to delete it.
      dependsOn: volume ? [volume] : [],
      deleteBeforeReplace: true,
      ignoreChanges: ignoredServerProperties,
      replaceOnChanges: isReplaced(name, args) ? ["metadata"] : [],
    },
  );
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
