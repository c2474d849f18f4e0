import { isDeepStrictEqual } from "node:util";
import * as openstack from "@pulumi/openstack";
import * as pulumi from "@pulumi/pulumi";
import type { PreviousStackState, CloudFacts } from "../provider";
import type { ClusterArgs } from "./arguments";
import { lookUpFlavorsAndImage } from "./boot";
import { lookUpSecurityGroups } from "./firewall";
import {
  createCachedLookup,
  foundObject,
  ignoreFailure,
  resolveInputIfKnown,
  uniqueMatch,
  type CachedLookup,
} from "./lookup";
import { lookUpNetworks, resolveNetworkId } from "./network";
import { splitByRegion } from "./regions";
import type { ClusterSpec } from "./spec";

const { compute, networking, blockstorage, identity } = openstack;

/** The inputs that determine which servers and volumes a cluster has. */
interface MachineInputs {
  members: string[];
  replace?: string[];
  servers: object;
}

/** The desired servers and volumes of a cluster, together with its previous state. */
export interface DesiredServersAndVolumes extends MachineInputs {
  /** Name of the cluster's Nova key pair. */
  keyPairName: string;
  before: Promise<PreviousStackState>;
}

/** Checks whether the state already has the desired servers and volumes. */
async function machinesAreUnchanged(
  { members, replace, servers }: MachineInputs,
  { cluster, lost }: PreviousStackState,
): Promise<boolean> {
  if (!cluster || lost) return false;
  const desired = await resolveInputIfKnown<object>(pulumi.output(servers));
  // Drop undefined properties, as Pulumi's state does.
  const dropUndefined = (value: unknown): unknown => JSON.parse(JSON.stringify(value ?? null));
  const stored = {
    members: (cluster.members as { name: string }[] | undefined)?.map(({ name }) => name),
    replace: cluster.replace as unknown,
    servers: cluster.servers as unknown,
  };
  return (
    desired !== undefined &&
    isDeepStrictEqual(dropUndefined({ members, replace, servers: desired }), dropUndefined(stored))
  );
}

/**
 * Looks up what a cluster needs from the cloud. A result is omitted if the cloud does not return it, for example because
 * a permission is missing.
 *
 * The flavors and the image are looked up in every run, because any run may have to recreate a lost server. The rest is
 * looked up only if a server or volume changes.
 */
export async function lookUpCloudResources(spec: ClusterSpec, change: DesiredServersAndVolumes): Promise<CloudFacts> {
  // The arguments and the component's `dependsOn` may stand for resources that this run creates first.
  await Promise.all([resolveInputIfKnown<unknown>(spec.deferredChecks), resolveInputIfKnown(spec.component.urn)]);
  if (spec.args.regions === undefined) return lookUpInRegion(spec, change);
  const found = await Promise.all(
    splitByRegion(spec).map(async (part) => [part.region!.name, await lookUpInRegion(part, change)] as const),
  );
  const flavors = found
    .flatMap(([, facts]) => Object.entries(facts.flavors))
    .filter(([, flavor]) => foundObject(flavor));
  return {
    flavors: Object.fromEntries(flavors),
    images: {},
    networks: {},
    quotas: {},
    regions: Object.fromEntries(found),
  };
}

async function lookUpInRegion(spec: ClusterSpec, change: DesiredServersAndVolumes): Promise<CloudFacts> {
  const { args, region } = spec;
  const lookup = createCachedLookup(spec);
  const previousFlavors = change.before.then((before) => storedFlavors(before, region?.name));
  const [boot, rest] = await Promise.all([
    lookUpFlavorsAndImage(args, previousFlavors, lookup),
    region?.isLost ? { networks: {}, quotas: {} } : lookUpForChange(args, change, lookup),
  ]);
  return { ...boot, ...rest, ...(args.endpoint && { endpointNetwork: await resolveNetworkId(args.network, lookup) }) };
}

/** Looks up the networks, zones and quotas, unless no server or volume changes. */
async function lookUpForChange(
  args: ClusterArgs,
  change: DesiredServersAndVolumes,
  lookup: CachedLookup,
): Promise<Omit<CloudFacts, "flavors" | "images">> {
  const securityGroups = lookUpSecurityGroups(args, lookup);
  if (await machinesAreUnchanged(change, await change.before))
    return { networks: {}, quotas: {}, securityGroups: await securityGroups };
  const [networks, zones, quotas, keyPair] = await Promise.all([
    lookUpNetworks(args, lookup),
    specifiesZone(args) ? lookUpZoneNames(lookup) : undefined,
    lookUpQuotas(lookup),
    lookUpKeyPairFingerprint(change.keyPairName, lookup),
  ]);
  return {
    ...networks,
    ...quotas,
    zones,
    keyPair: keyPair && change.keyPairName,
    securityGroups: await securityGroups,
  };
}

const lookUpZoneNames = (lookup: CachedLookup): Promise<string[] | undefined> =>
  ignoreFailure(
    lookup("zones", async (options, region) => (await compute.getAvailabilityZones({ region }, options)).names),
  ).then(uniqueMatch);

/** Returns the fingerprint of the named key pair, or undefined if it does not exist. */
const lookUpKeyPairFingerprint = (keyPair: string, lookup: CachedLookup): Promise<string | undefined> =>
  ignoreFailure(
    lookup(
      `keypair ${keyPair}`,
      async (options, region) => (await compute.getKeypair({ name: keyPair, region }, options)).fingerprint,
    ),
  ).then(uniqueMatch);

/** Returns the flavors that the previous state specifies for the cluster's servers. */
function storedFlavors({ cluster }: PreviousStackState, region: string | undefined): string[] {
  const {
    flavor,
    regions,
    memberOverrides = {},
  } = (cluster?.servers ?? {}) as {
    regions?: { name: string; flavor?: unknown }[];
    flavor?: unknown;
    memberOverrides?: Record<string, { flavor?: unknown }>;
  };
  const regional = regions?.find(({ name }) => name === region)?.flavor;
  return [regional ?? flavor, ...Object.values(memberOverrides).map((override) => override.flavor)].filter(
    (name) => typeof name === "string",
  );
}

const specifiesZone = ({ availabilityZones, memberOverrides = {} }: ClusterArgs): boolean =>
  availabilityZones !== undefined || Object.values(memberOverrides).some(({ zone }) => zone !== undefined);

/** Returns the project's quotas and the volume types. The types are read from Cinder's `volumes_TYPE` quota names. */
async function lookUpQuotas(lookup: CachedLookup): Promise<Pick<CloudFacts, "quotas" | "volumeTypes">> {
  const lookUpForProject = <T>(
    cacheKey: string,
    call: (scope: { projectId: string; region: string | undefined }, options: pulumi.InvokeOptions) => Promise<T>,
  ): Promise<T | undefined> =>
    ignoreFailure(
      lookup(cacheKey, async (options, region) => {
        const project = await ignoreFailure(
          lookup("its project", () => identity.getAuthScope({ name: "datastores" }, options)),
        ).then(uniqueMatch);
        return call({ projectId: project!.projectId, region }, options);
      }),
    ).then(uniqueMatch);
  const [limits, storage, network] = await Promise.all([
    // An empty id means the current project. Passing an id, even that project's own, requires the admin role.
    ignoreFailure(lookup("limits", (options, region) => compute.getLimitsV2({ projectId: "", region }, options))).then(
      uniqueMatch,
    ),
    lookUpForProject("volumes", (scope, options) => blockstorage.getQuotasetV3(scope, options)),
    lookUpForProject("ports", (scope, options) => networking.getQuotaV2(scope, options)),
  ]);
  const quotas = {
    ...(limits && {
      instances: { limit: limits.maxTotalInstances, used: limits.totalInstancesUsed },
      cores: { limit: limits.maxTotalCores, used: limits.totalCoresUsed },
      "MiB of RAM": { limit: limits.maxTotalRamSize, used: limits.totalRamUsed },
      "server groups": { limit: limits.maxServerGroups, used: limits.totalServerGroupsUsed },
      "members of a server group": { limit: limits.maxServerGroupMembers },
    }),
    ...(storage && { volumes: { limit: storage.volumes }, "GiB of volumes": { limit: storage.gigabytes } }),
    ...(network && { ports: { limit: network.port } }),
  };
  const perType = Object.keys(storage?.volumeTypeQuota ?? {}).flatMap((name) => /^volumes_(.*)$/.exec(name)?.[1] ?? []);
  return { quotas, ...(perType.length > 0 && { volumeTypes: perType }) };
}
