import { isDeepStrictEqual } from "node:util";
import * as openstack from "@pulumi/openstack";
import * as pulumi from "@pulumi/pulumi";
import type { Before, Facts, Named } from "../provider";
import type { ClusterArgs } from "./arguments";

const { compute, images, networking, blockstorage, identity } = openstack;

/** The inputs that determine which servers and volumes a cluster has. */
interface Machines {
  members: string[];
  replace?: string[];
  servers: object;
}

/** The desired servers and volumes of a cluster, together with its previous state. */
export interface Change extends Machines {
  /** Name of the cluster's Nova key pair. */
  keyPairName: string;
  before: Promise<Before>;
}

/** Checks whether the state already has the desired servers and volumes, in which case no cloud lookup is needed. */
async function isMade({ members, replace, servers }: Machines, { cluster }: Before): Promise<boolean> {
  if (!cluster) return false;
  const wanted = await known<object>(pulumi.output(servers));
  // Drop undefined properties, as Pulumi's state does.
  const plain = (value: unknown): unknown => JSON.parse(JSON.stringify(value ?? null));
  const had = {
    members: (cluster.members as { name: string }[] | undefined)?.map(({ name }) => name),
    replace: cluster.replace as unknown,
    servers: cluster.servers as unknown,
  };
  return wanted !== undefined && isDeepStrictEqual(plain({ members, replace, servers: wanted }), plain(had));
}

/**
 * Looks up the flavors, images, networks, zones and quotas that a cluster needs, if any server or volume is to be
 * created or changed. A fact is omitted if the cloud does not return it, for example because a permission is missing.
 * The servers' previous flavors are looked up too, so that a resize can be compared with them.
 */
export async function factsOf(args: ClusterArgs, change: Change, parent: pulumi.Resource): Promise<Facts> {
  if (await isMade(change, await change.before)) return { flavors: {}, images: {}, networks: {}, quotas: {} };
  const ask = askerOf(parent);
  const overrides = Object.values(args.memberOverrides ?? {});
  const [wantedFlavors, imageNames, formerFlavors] = await Promise.all([
    knownTexts([args.flavor, ...overrides.map(({ flavor }) => flavor)]),
    knownTexts([args.image]),
    change.before.then(flavorsIn),
  ]);
  const networkNames = [args.network, ...overrides.flatMap(({ networks = [] }) => networks)];
  const [flavors, imagesFound, networks, zones, { quotas, volumeTypes }, keyPair] = await Promise.all([
    factsByName([...wantedFlavors, ...formerFlavors], (name) => flavorFact(name, ask)),
    factsByName(imageNames, (name) => imageFact(name, ask)),
    factsByName(networkNames, (name) => networkFact(name, ask)),
    namesZone(args) ? zoneNames(ask) : undefined,
    quotasOf(ask),
    fingerprintOf(change.keyPairName, ask),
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
async function knownTexts(inputs: pulumi.Input<string | undefined>[]): Promise<string[]> {
  const values = await Promise.all(inputs.map(known));
  return [...new Set(values)].filter((value) => value !== undefined);
}

async function factsByName<T>(names: string[], factOf: (name: string) => Promise<T>): Promise<Record<string, T>> {
  const facts = [...new Set(names)].map(async (name) => [name, await factOf(name)] as const);
  return Object.fromEntries(await Promise.all(facts));
}

const flavorFact = (name: string, ask: Ask) =>
  ifAnswered(
    ask(`flavor ${name}`, async (options) => {
      const flavor: Partial<openstack.compute.GetFlavorResult> = await compute.getFlavor({ name }, options);
      const { ram, vcpus = 0, disk = 0 } = flavor;
      // In a preview, the result is empty while the OpenStack provider's own configuration is unknown.
      return ram === undefined ? undefined : { ram, vcpus, disk };
    }),
  );

const imageFact = (name: string, ask: Ask) =>
  ifAnswered(
    ask(`image ${name}`, async (options) => {
      const { minRamMb, minDiskGb } = await images.getImage({ name }, options);
      return { minRam: minRamMb, minDisk: minDiskGb };
    }),
  );

async function networkFact(name: string, ask: Ask) {
  // A network that is given by id is usable without the lookup, so a failed lookup is ignored.
  const network = isId(name) ? await ifAnswered(networkOf(name, ask)) : await networkOf(name, ask);
  return typeof network === "object" && "id" in network ? network.subnets && { subnets: network.subnets } : network;
}

const zoneNames = (ask: Ask): Promise<string[] | undefined> =>
  ifAnswered(ask("zones", async (options) => (await compute.getAvailabilityZones({}, options)).names)).then(ifSingle);

/** Returns the fingerprint of the named key pair, or undefined if it does not exist. */
const fingerprintOf = (keyPair: string, ask: Ask): Promise<string | undefined> =>
  ifAnswered(
    ask(`keypair ${keyPair}`, async (options) => (await compute.getKeypair({ name: keyPair }, options)).fingerprint),
  ).then(ifSingle);

/** Returns the flavors that the previous state specifies for the cluster's servers. */
function flavorsIn({ cluster }: Before): string[] {
  const { flavor, memberOverrides = {} } = (cluster?.servers ?? {}) as {
    flavor?: unknown;
    memberOverrides?: Record<string, { flavor?: unknown }>;
  };
  return [flavor, ...Object.values(memberOverrides).map((own) => own.flavor)].filter(
    (name) => typeof name === "string",
  );
}

const namesZone = ({ availabilityZones, memberOverrides = {} }: ClusterArgs): boolean =>
  availabilityZones !== undefined || Object.values(memberOverrides).some(({ zone }) => zone !== undefined);

/**
 * Resolves a network to its id. If the lookup fails, returns the name, with which no port can be created. New members
 * have been refused by then, and for existing members the cloud's error shows the name.
 */
export async function networkId(network: string, parent: pulumi.Resource): Promise<string> {
  if (isId(network)) return network;
  const found = await networkOf(network, askerOf(parent));
  return typeof found === "object" && "id" in found ? found.id : network;
}

const networkOf = (network: string, ask: Ask) =>
  ask(`network ${network}`, async (options) => {
    // In a preview, all fields are undefined while the OpenStack provider's own configuration is unknown.
    const found: Partial<openstack.networking.GetNetworkResult> = await networking.getNetwork(
      byNameOrId(network),
      options,
    );
    const { id, subnets } = found;
    // A project may use a network without permission to read its subnets. Assume IPv4, and let the cloud report any
    // problem.
    const versionOf = async (subnetId: string) =>
      networking.getSubnet({ subnetId }, options).then(
        ({ ipVersion }) => ipVersion,
        () => 4,
      );
    return { id: id!, subnets: subnets && (await Promise.all(subnets.map(versionOf))) };
  });

const byNameOrId = (network: string) => (isId(network) ? { networkId: network } : { name: network });
const isId = (network: string): boolean => /^[0-9a-f]{8}-?([0-9a-f]{4}-?){3}[0-9a-f]{12}$/.test(network);

/** Returns the project's quotas and the available volume types. The types are derived from their per-type quotas. */
async function quotasOf(ask: Ask): Promise<Pick<Facts, "quotas" | "volumeTypes">> {
  const ofProject = <T>(
    what: string,
    call: (projectId: string, options: pulumi.InvokeOptions) => Promise<T>,
  ): Promise<T | undefined> =>
    ifAnswered(
      ask(what, async (options) => {
        const project = await ifAnswered(
          ask("its project", () => identity.getAuthScope({ name: "datastores" }, options)),
        ).then(ifSingle);
        return call(project!.projectId, options);
      }),
    ).then(ifSingle);
  const [limits, storage, network] = await Promise.all([
    // An empty id means the current project. Passing an id, even that project's own, requires the admin role.
    ifAnswered(ask("limits", (options) => compute.getLimitsV2({ projectId: "" }, options))).then(ifSingle),
    ofProject("volumes", (projectId, options) => blockstorage.getQuotasetV3({ projectId }, options)),
    ofProject("ports", (projectId, options) => networking.getQuotaV2({ projectId }, options)),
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

type Ask = <T>(what: string, question: (options: pulumi.InvokeOptions) => Promise<T>) => Promise<Named<T>>;

/** Returns the result of an optional lookup, or undefined if it failed, because a cloud's policy may forbid it. */
const ifAnswered = async <T>(answer: Promise<Named<T>>): Promise<T | "none" | "several" | undefined> => {
  const fact = await answer;
  return typeof fact === "object" && fact !== null && "unasked" in fact ? undefined : fact;
};

/** Returns the result of a lookup by name, or undefined if the name matched nothing or several objects. */
const ifSingle = <T>(fact: T | "none" | "several" | undefined): T | undefined =>
  fact === "none" || fact === "several" ? undefined : fact;

/**
 * Cached lookups, so that a program with many clusters makes each lookup once per OpenStack provider. The cache lasts
 * for one run, because the next run may use a different cloud.
 */
const answered = new WeakMap<object, Map<string, Promise<unknown>>>();

function askerOf(parent: pulumi.Resource): Ask {
  const run = parent.getProvider("openstack:index:provider") ?? pulumi.runtime.getStackResource() ?? parent;
  const answers = answered.get(run) ?? new Map<string, Promise<unknown>>();
  answered.set(run, answers);
  return (what, question) => {
    const answer = answers.get(what) ?? question({ parent }).catch(absence);
    answers.set(what, answer);
    return answer as ReturnType<typeof question>;
  };
}

/** Classifies an error of the OpenStack plugin: no match, several matches, or a failed lookup. */
function absence({ message }: Error): "none" | "several" | { unasked: string } {
  if (message.includes("returned no results")) return "none";
  return message.includes("returned more than one result") ? "several" : { unasked: message };
}

/** Returns the value of an input, or undefined if it is unknown during a preview. */
export const known = async <T>(input: pulumi.Input<T | undefined>): Promise<T | undefined> =>
  (pulumi.output(input) as unknown as { promise(): Promise<T | undefined> }).promise();
