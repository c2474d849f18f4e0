import * as openstack from "@pulumi/openstack";
import * as pulumi from "@pulumi/pulumi";
import type { Before } from "../provider";
import { Locality, type ClusterArgs, type VolumeArgs } from "./arguments";
import { networkId } from "./cloud";
import { createSecurityGroup } from "./firewall";
import { publicKeyOf } from "./keys";
import { skipMissing } from "./outputs";
import { policiesOf } from "./policies";
import { createRequirements } from "./requirements";
import type { ClusterSpec, Document, Place } from "./spec";

/**
 * Registers the servers of a cluster and all that belongs to them. A member's port and volume outlive its server, so
 * that it keeps its address and its data.
 */
export function createMembers(spec: ClusterSpec, document: Document, before: Promise<Before>) {
  const { name, component: parent, places, args, port } = spec;
  const { flavor, image, network, availabilityZones, memberOverrides, locality = Locality.SoftAntiAffinity } = args;
  const publicKey = publicKeyOf(name, args.access.privateKey);
  const { size: volumeSize, type: volumeType } = args.volume;
  const machines = { flavor, image, network, availabilityZones, locality, memberOverrides };
  const servers = { ...machines, volumeSize, volumeType, ...ownVolumes(places, args), publicKey };
  const keyPairName = keyPairNameOf(name);
  const grouped = groupsOf(places);

  const requirements = createRequirements(spec, document, { servers, grouped, keyPairName, publicKey, before });
  // Nothing is made before it is known that all of it can be.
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
 * The name of a cluster's key pair in Nova. It has the project and the stack in it, for key pairs are unique per user,
 * and two stacks may have a cluster of the same name. It has no dots, which Nova refuses before its microversion 2.92.
 */
const keyPairNameOf = (cluster: string): string =>
  `${pulumi.getProject()}-${pulumi.getStack()}-${cluster}`.replace(/[^\w-]/g, "-");

/** What a member's volume is to be. */
const volumeArgsOf = ({ volume: own }: Place, { volume }: ClusterArgs): VolumeArgs => ({
  size: own?.size ?? volume.size,
  type: own?.type ?? volume.type,
  keep: volume.keep,
});

/** By member, the volumes that are not as `volume` says. A size of 0 is no volume. */
function ownVolumes(places: Place[], args: ClusterArgs): { volumes?: object } {
  const own = places
    .filter((place) => place.hasNoVolume ?? place.volume)
    .map((place) => {
      const { size, type } = volumeArgsOf(place, args);
      return [place.name, place.hasNoVolume ? { size: 0 } : { size, type }] as const;
    });
  return own.length === 0 ? {} : { volumes: Object.fromEntries(own) };
}

/** The names of the members in each server group. */
function groupsOf(places: Place[]): Record<string, string[]> {
  const membersOf = (group: string) => places.filter((place) => place.group === group).map((place) => place.name);
  return Object.fromEntries(places.map(({ group }) => [group, membersOf(group)]));
}

const createServerGroup = (name: string, locality: Locality, options: pulumi.CustomResourceOptions) =>
  new openstack.compute.ServerGroup(
    name,
    { name, policies: policiesOf(locality) },
    { ...options, ignoreChanges: ["policies"] },
  );

/** What the resources of a member need beside its name. */
interface Surroundings {
  args: ClusterArgs;
  parent: pulumi.Resource;
  /** The options of resources that wait until the cluster's requirements are met. */
  options: pulumi.CustomResourceOptions;
  securityGroup: openstack.networking.SecGroup;
  keyPair: openstack.compute.Keypair;
  serverGroup: openstack.compute.ServerGroup;
}

/** Registers the ports, the volume and the server of one member. */
function createMember(place: Place, surroundings: Surroundings) {
  const { name, turn, hasNoVolume } = place;
  const { args, parent } = surroundings;
  const { availabilityZones } = args;
  const zone = args.memberOverrides?.[name]?.zone ?? availabilityZones?.[turn % availabilityZones.length];
  const ports = createPorts(name, surroundings);
  const volume = hasNoVolume ? undefined : createVolume(place, surroundings);
  const server = createServer(name, surroundings, { zone, ports, volume });
  const attachment = volume && attach(name, server, volume, parent);
  return {
    name,
    resources: [server, volume, attachment].filter((resource) => resource !== undefined),
    address: ports[0]!.allFixedIps.apply(
      skipMissing((addresses) => addresses.find((address) => !address.includes(":"))!),
    ),
    server: server.id,
    // Taken from the attachment, not from the volume: so the cluster is made once the disk is there.
    volume: attachment?.volumeId ?? "",
    place: {
      asked: { zone, volumeType: volumeArgsOf(place, args).type },
      has: { zone: server.availabilityZone, volumeType: volume?.volumeType },
    },
  };
}

/**
 * Registers the attachment of a volume. It ends with its server, which is stopped first. Detached before, the disk would
 * be pulled from under the database; and `deletedWith` does not keep the engine from that when it replaces the server.
 */
const attach = (name: string, server: pulumi.CustomResource, volume: pulumi.CustomResource, parent: pulumi.Resource) =>
  new openstack.compute.VolumeAttach(
    name,
    { instanceId: server.id, volumeId: volume.id },
    { parent, deleteBeforeReplace: true, retainOnDelete: true },
  );

/**
 * Whether a member is named in `replace`. To be named replaces its server once, and its volume where that has another
 * type; to be named no more takes the mark on the server back in place.
 */
const isReplaced = (name: string, { replace = [] }: ClusterArgs): boolean => replace.includes(name);

/** Registers a member's port on the cluster's network, and those on its further networks. */
function createPorts(name: string, { args, parent, options, securityGroup }: Surroundings) {
  const createPort = (network: string, portName: string) =>
    new openstack.networking.Port(
      portName,
      {
        name: portName,
        networkId: networkId(network, parent),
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
 * Registers a member's volume. A change of its type is ignored unless the member is replaced: left to the plugin, 5.x
 * has Cinder give a volume another type under the database that runs on it, and those before delete the former while
 * its server still runs.
 */
function createVolume(place: Place, { args, options }: Surroundings) {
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

/** What a member's server is made with. */
interface Parts {
  zone: pulumi.Input<string> | undefined;
  ports: openstack.networking.Port[];
  volume: openstack.blockstorage.Volume | undefined;
}

/** Registers a member's server. */
function createServer(name: string, surroundings: Surroundings, { zone, ports, volume }: Parts) {
  const { args, parent, keyPair, serverGroup } = surroundings;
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
      // The provider detaches a volume that it deletes from whatever server has it: so the server goes first.
      dependsOn: volume ? [volume] : [],
      deleteBeforeReplace: true,
      ignoreChanges: frozen,
      replaceOnChanges: isReplaced(name, args) ? ["metadata"] : [],
    },
  );
}

/**
 * The properties of a server whose changes the engine ignores: each would replace, rebuild or resize all members at
 * once, before the cluster hears of it. What is ignored is not done: the cluster's `check` gets the same values as
 * `servers`, and refuses a change by name. `networks` is not among them: through it a refresh finds a server that could
 * not be made, and makes it again.
 */
const frozen = [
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
