import * as openstack from "@pulumi/openstack";
import * as pulumi from "@pulumi/pulumi";
import type { CloudFacts, PreviousStackState, Requirements } from "../provider";
import { Locality } from "./arguments";
import { createEndpointPort } from "./endpoint";
import { createSecurityGroup } from "./firewall";
import { publicKeyOf } from "./keys";
import { createMember, volumeArgsOf } from "./member";
import { toServerGroupPolicies } from "./policies";
import { activePlacesOf, regionalResource, regionSettingsOf, splitByRegion } from "./regions";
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
  const publicKey = publicKeyOf(spec.name, spec.args.access.privateKey);
  const servers = { ...serverSettingsOf(spec), publicKey };
  const { requirements, facts } = registerRequirementChecks(spec, document, {
    servers,
    grouped: membersByServerGroup(spec.places),
    keyPairName: keyPairNameOf(spec.name),
    publicKey,
    before: previous,
  });
  const regions = splitByRegion(spec).map((part) => createInRegion(part, { requirements, facts, publicKey }));
  const created = new Map(regions.flatMap(({ members }) => members.map((member) => [member.name, member] as const)));
  const all = spec.places.map(({ name }) => created.get(name)!);
  const active = activePlacesOf(spec).map(({ name }) => created.get(name)!);
  const peerRules = regions.flatMap(({ firewall, members }) =>
    active.filter((member) => !members.includes(member)).flatMap(firewall.admit),
  );
  const lost = all.filter((member) => !active.includes(member)).map(({ name, address }) => [name, address] as const);
  return {
    members: active.map(({ place: _, resources: __, ...member }) => member),
    lostAddresses: lost.length === 0 ? undefined : Object.fromEntries(lost),
    resources: all.map(({ name, resources }) => ({ name, resources })),
    placed: Object.fromEntries(active.map(({ name, place }) => [name, place])),
    servers,
    flavors: facts.then((found) => found.flavors),
    rules: Promise.all(regions.map(({ firewall }) => firewall.rules)).then((lists) => [...lists.flat(), ...peerRules]),
    endpointAddress: regions[0]!.endpointAddress,
    serverGroupIds: regions.flatMap(({ serverGroups }) => serverGroups.map(({ id }) => id)),
    securityGroupId: regions[0]!.firewall.group.id,
    regions: spec.args.regions && Object.fromEntries(regions.map(({ name, summary }) => [name!, summary] as const)),
  };
}

/** Returns the requested settings of the servers and volumes, for the provider. */
function serverSettingsOf(spec: ClusterSpec) {
  const { flavor, image, network, subnet, rootVolume, availabilityZones, memberOverrides } = spec.args;
  const { locality = Locality.SoftAntiAffinity, volume } = spec.args;
  const machines = { flavor, image, network, subnet, rootVolume, availabilityZones, locality, memberOverrides };
  const volumes = { volumeSize: volume.size, volumeType: volume.type, ...volumeOverrides(spec) };
  return { ...machines, ...volumes, ...regionSettingsOf(spec) };
}

/** The results of the requirement checks and the key that all regions share. */
interface SharedInputs {
  requirements: Requirements;
  facts: Promise<CloudFacts>;
  publicKey: pulumi.Output<string>;
}

/** Registers the members in one region, and the resources that they share. */
function createInRegion(spec: ClusterSpec, { requirements, facts: allFacts, publicKey }: SharedInputs) {
  const { name, component: parent, places, args, region } = spec;
  // Create nothing until the requirement checks have passed for the whole cluster.
  const options = { parent, dependsOn: requirements };
  const groups = Object.keys(membersByServerGroup(places));
  const serverGroups = groups.map((group) => createServerGroup(spec, group, options));
  const firewall = createSecurityGroup(spec, options);
  const keyPairOptions = { ...options, ignoreChanges: ["publicKey", "name"], deleteBeforeReplace: true };
  const [keyPairName, regionalOptions] = regionalResource(spec, name, keyPairOptions);
  const keyPair = new openstack.compute.Keypair(
    keyPairName,
    { name: keyPairNameOf(name), publicKey, region: region?.name },
    regionalOptions,
  );
  const securityGroup = firewall.group;
  const endpointAddress = createEndpointPort(spec, securityGroup, options);
  const facts = allFacts.then((found) => (region ? found.regions![region.name]! : found));
  const shared = { args, region, parent, requirements, facts, options, securityGroup, keyPair, endpointAddress };
  const members = places.map((place) =>
    createMember(place, { ...shared, serverGroup: serverGroups[groups.indexOf(place.group)]! }),
  );
  const summary = { members: places.map((place) => place.name), securityGroupId: securityGroup.id };
  return { name: region?.name, members, firewall, serverGroups, endpointAddress, summary };
}

/**
 * Returns the name of a cluster's Nova key pair. The name includes the project and the stack, because two stacks of one
 * Nova user may have clusters of the same name. Dots are replaced, because Nova rejects them before microversion 2.92.
 */
const keyPairNameOf = (cluster: string): string =>
  `${pulumi.getProject()}-${pulumi.getStack()}-${cluster}`.replace(/[^\w-]/g, "-");

/** Returns the volume settings of the members that override the `volume` argument. A size of 0 means no volume. */
function volumeOverrides(spec: ClusterSpec): { volumes?: object } {
  const overrides = splitByRegion(spec).flatMap(({ places, args }) =>
    places
      .filter((place) => place.hasNoVolume ?? place.volume)
      .map((place) => {
        const { size, type } = volumeArgsOf(place, args);
        return [place.name, place.hasNoVolume ? { size: 0 } : { size, type }] as const;
      }),
  );
  return overrides.length === 0 ? {} : { volumes: Object.fromEntries(overrides) };
}

/** Returns the names of the members in each server group. */
function membersByServerGroup(places: MemberPlacement[]): Record<string, string[]> {
  const membersOf = (group: string) => places.filter((place) => place.group === group).map((place) => place.name);
  return Object.fromEntries(places.map(({ group }) => [group, membersOf(group)]));
}

function createServerGroup(spec: ClusterSpec, name: string, options: pulumi.CustomResourceOptions) {
  const policies = toServerGroupPolicies(spec.args.locality ?? Locality.SoftAntiAffinity);
  const [resourceName, regionalOptions] = regionalResource(spec, name, { ...options, ignoreChanges: ["policies"] });
  return new openstack.compute.ServerGroup(
    resourceName,
    { name, policies, region: spec.region?.name },
    regionalOptions,
  );
}
