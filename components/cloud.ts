import { isDeepStrictEqual } from "node:util";
import * as openstack from "@pulumi/openstack";
import * as pulumi from "@pulumi/pulumi";
import type { PreviousStackState, CloudFacts, LookupResult } from "../provider";
import type { ClusterArgs } from "./arguments";

const { compute, images, networking, blockstorage, identity } = openstack;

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

/** Checks whether the state already has the desired servers and volumes, in which case no cloud lookup is needed. */
async function machinesAreUnchanged(
  { members, replace, servers }: MachineInputs,
  { cluster }: PreviousStackState,
): Promise<boolean> {
  if (!cluster) return false;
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
 * Looks up the flavors, images, networks, zones and quotas that a cluster needs. The servers' previous flavors are
 * included, so that a resize can be compared with them.
 *
 * Nothing is looked up if no server or volume changes. A result is omitted if the cloud does not return it, for example
 * because a permission is missing.
 */
export async function lookUpCloudResources(
  args: ClusterArgs,
  change: DesiredServersAndVolumes,
  parent: pulumi.Resource,
): Promise<CloudFacts> {
  if (await machinesAreUnchanged(change, await change.before))
    return { flavors: {}, images: {}, networks: {}, quotas: {} };
  const lookup = createCachedLookup(parent);
  const overrides = Object.values(args.memberOverrides ?? {});
  const [desiredFlavors, imageNames, previousFlavors] = await Promise.all([
    resolveKnownStrings([args.flavor, ...overrides.map(({ flavor }) => flavor)]),
    resolveKnownStrings([args.image]),
    change.before.then(storedFlavors),
  ]);
  const networkNames = [args.network, ...overrides.flatMap(({ networks = [] }) => networks)];
  const [flavors, imagesFound, networks, zones, { quotas, volumeTypes }, keyPair] = await Promise.all([
    factsByName([...desiredFlavors, ...previousFlavors], (name) => lookUpFlavor(name, lookup)),
    factsByName(imageNames, (name) => lookUpImage(name, lookup)),
    factsByName(networkNames, (name) => lookUpNetworkSubnets(name, lookup)),
    specifiesZone(args) ? lookUpZoneNames(lookup) : undefined,
    lookUpQuotas(lookup),
    lookUpKeyPairFingerprint(change.keyPairName, lookup),
  ]);
  return {
    flavors,
    images: imagesFound,
    networks,
    zones,
    volumeTypes,
    quotas,
    keyPair: keyPair && change.keyPairName,
  };
}

/** Returns the distinct values of the inputs that are already known. */
async function resolveKnownStrings(inputs: pulumi.Input<string | undefined>[]): Promise<string[]> {
  const values = await Promise.all(inputs.map(resolveInputIfKnown));
  return [...new Set(values)].filter((value) => value !== undefined);
}

async function factsByName<T>(names: string[], factOf: (name: string) => Promise<T>): Promise<Record<string, T>> {
  const facts = [...new Set(names)].map(async (name) => [name, await factOf(name)] as const);
  return Object.fromEntries(await Promise.all(facts));
}

const lookUpFlavor = (name: string, lookup: CachedLookup) =>
  ignoreFailure(
    lookup(`flavor ${name}`, async (options) => {
      const flavor: Partial<openstack.compute.GetFlavorResult> = await compute.getFlavor({ name }, options);
      const { ram, vcpus = 0, disk = 0 } = flavor;
      // In a preview, the result is empty while the OpenStack provider's own configuration is unknown.
      return ram === undefined ? undefined : { ram, vcpus, disk };
    }),
  );

const lookUpImage = (name: string, lookup: CachedLookup) =>
  ignoreFailure(
    lookup(`image ${name}`, async (options) => {
      const { minRamMb, minDiskGb } = await images.getImage({ name }, options);
      return { minRam: minRamMb, minDisk: minDiskGb };
    }),
  );

async function lookUpNetworkSubnets(name: string, lookup: CachedLookup) {
  // A network that is given by id is usable without the lookup, so a failed lookup is ignored.
  const network = isUuid(name) ? await ignoreFailure(lookUpNetwork(name, lookup)) : await lookUpNetwork(name, lookup);
  return typeof network === "object" && "id" in network ? network.subnets && { subnets: network.subnets } : network;
}

const lookUpZoneNames = (lookup: CachedLookup): Promise<string[] | undefined> =>
  ignoreFailure(lookup("zones", async (options) => (await compute.getAvailabilityZones({}, options)).names)).then(
    uniqueMatch,
  );

/** Returns the fingerprint of the named key pair, or undefined if it does not exist. */
const lookUpKeyPairFingerprint = (keyPair: string, lookup: CachedLookup): Promise<string | undefined> =>
  ignoreFailure(
    lookup(`keypair ${keyPair}`, async (options) => (await compute.getKeypair({ name: keyPair }, options)).fingerprint),
  ).then(uniqueMatch);

/** Returns the flavors that the previous state specifies for the cluster's servers. */
function storedFlavors({ cluster }: PreviousStackState): string[] {
  const { flavor, memberOverrides = {} } = (cluster?.servers ?? {}) as {
    flavor?: unknown;
    memberOverrides?: Record<string, { flavor?: unknown }>;
  };
  return [flavor, ...Object.values(memberOverrides).map((override) => override.flavor)].filter(
    (name) => typeof name === "string",
  );
}

const specifiesZone = ({ availabilityZones, memberOverrides = {} }: ClusterArgs): boolean =>
  availabilityZones !== undefined || Object.values(memberOverrides).some(({ zone }) => zone !== undefined);

/**
 * Returns the id of a network that is given by name or id.
 *
 * If the lookup fails, the name is returned in place of the id. No port is created on a wrong network as a result:
 * - For a new member, the `Requirements` resource has already refused the missing network.
 * - For an existing member, Neutron rejects a new port with an error that shows the name.
 */
export async function resolveNetworkId(network: string, parent: pulumi.Resource): Promise<string> {
  if (isUuid(network)) return network;
  const found = await lookUpNetwork(network, createCachedLookup(parent));
  return typeof found === "object" && "id" in found ? found.id : network;
}

const lookUpNetwork = (network: string, lookup: CachedLookup) =>
  lookup(`network ${network}`, async (options) => {
    // In a preview, all fields are undefined while the OpenStack provider's own configuration is unknown.
    const found: Partial<openstack.networking.GetNetworkResult> = await networking.getNetwork(
      byNameOrId(network),
      options,
    );
    const { id, subnets } = found;
    // A project may use a network without permission to read its subnets. Assume IPv4, and let the cloud report any
    // problem.
    const ipVersionOf = async (subnetId: string) =>
      networking.getSubnet({ subnetId }, options).then(
        ({ ipVersion }) => ipVersion,
        () => 4,
      );
    return { id: id!, subnets: subnets && (await Promise.all(subnets.map(ipVersionOf))) };
  });

const byNameOrId = (network: string) => (isUuid(network) ? { networkId: network } : { name: network });
const isUuid = (network: string): boolean => /^[0-9a-f]{8}-?([0-9a-f]{4}-?){3}[0-9a-f]{12}$/.test(network);

/** Returns the project's quotas and the volume types. The types are read from Cinder's `volumes_TYPE` quota names. */
async function lookUpQuotas(lookup: CachedLookup): Promise<Pick<CloudFacts, "quotas" | "volumeTypes">> {
  const lookUpForProject = <T>(
    cacheKey: string,
    call: (projectId: string, options: pulumi.InvokeOptions) => Promise<T>,
  ): Promise<T | undefined> =>
    ignoreFailure(
      lookup(cacheKey, async (options) => {
        const project = await ignoreFailure(
          lookup("its project", () => identity.getAuthScope({ name: "datastores" }, options)),
        ).then(uniqueMatch);
        return call(project!.projectId, options);
      }),
    ).then(uniqueMatch);
  const [limits, storage, network] = await Promise.all([
    // An empty id means the current project. Passing an id, even that project's own, requires the admin role.
    ignoreFailure(lookup("limits", (options) => compute.getLimitsV2({ projectId: "" }, options))).then(uniqueMatch),
    lookUpForProject("volumes", (projectId, options) => blockstorage.getQuotasetV3({ projectId }, options)),
    lookUpForProject("ports", (projectId, options) => networking.getQuotaV2({ projectId }, options)),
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

type CachedLookup = <T>(
  cacheKey: string,
  invoke: (options: pulumi.InvokeOptions) => Promise<T>,
) => Promise<LookupResult<T>>;

/** Returns a lookup's result, or undefined if the lookup failed. A cloud's policy may forbid optional lookups. */
const ignoreFailure = async <T>(result: Promise<LookupResult<T>>): Promise<T | "none" | "several" | undefined> => {
  const fact = await result;
  return typeof fact === "object" && fact !== null && "unasked" in fact ? undefined : fact;
};

/** Returns the result of a lookup by name, or undefined if the name matched nothing or several objects. */
const uniqueMatch = <T>(fact: T | "none" | "several" | undefined): T | undefined =>
  fact === "none" || fact === "several" ? undefined : fact;

/**
 * Caches of cloud lookups, one for each OpenStack provider, so that the clusters of a program share their lookups. A
 * cache lasts for one run only, because the next run may use a different cloud.
 */
const lookupCaches = new WeakMap<object, Map<string, Promise<unknown>>>();

function createCachedLookup(parent: pulumi.Resource): CachedLookup {
  const run = parent.getProvider("openstack:index:provider") ?? pulumi.runtime.getStackResource() ?? parent;
  const cache = lookupCaches.get(run) ?? new Map<string, Promise<unknown>>();
  lookupCaches.set(run, cache);
  return (cacheKey, invoke) => {
    const result = cache.get(cacheKey) ?? invoke({ parent }).catch(classifyLookupError);
    cache.set(cacheKey, result);
    return result as ReturnType<typeof invoke>;
  };
}

/** Classifies an error of the OpenStack plugin: no match, several matches, or a failed lookup. */
function classifyLookupError({ message }: Error): "none" | "several" | { unasked: string } {
  if (message.includes("returned no results")) return "none";
  return message.includes("returned more than one result") ? "several" : { unasked: message };
}

/** Returns the value of an input, or undefined if it is unknown during a preview. */
export const resolveInputIfKnown = async <T>(input: pulumi.Input<T | undefined>): Promise<T | undefined> =>
  (pulumi.output(input) as unknown as { promise(): Promise<T | undefined> }).promise();
