import { setTimeout as sleep } from "node:timers/promises";
import * as pulumi from "@pulumi/pulumi";
import type { PreviousStackState } from "../provider";
import { aliasUrnsOf } from "./aliases";
import { currentRunKey } from "./runKey";
import type { ClusterSpec } from "./spec";

/** The fields of a resource in Pulumi's state that this module reads. */
interface StoredResource {
  type: string;
  /** The resource's outputs. Servers and volumes have `id`. Most other fields belong to clusters. */
  outputs: {
    id?: string;
    region?: string;
    owner?: { cluster: string };
    resource?: string;
    /** The cluster's members, including those that are still being removed. */
    known?: { name: string; server: string; volume: string }[];
    /** The disks of a server that boots from a volume. */
    blockDevices?: unknown[];
    deletionProtection?: boolean;
    /** The cluster that an `SshKey` resource belongs to, and its key. */
    cluster?: string;
    privateKey?: string;
  };
}
type StackState = Record<string, StoredResource>;

const clusterType = "pulumi-nodejs:dynamic/datastores:Cluster";
const journalType = "pulumi-nodejs:dynamic/datastores:Journal";
const attachmentType = "openstack:compute/volumeAttach:VolumeAttach";
const serverType = "openstack:compute/instance:Instance";
const ruleType = "openstack:networking/secGroupRule:SecGroupRule";
const volumeType = "openstack:blockstorage/volume:Volume";

/**
 * Returns what the stack's previous state records about the component's cluster, even if the component was renamed. The
 * provider uses the result to refuse an unsafe change before any resource is modified.
 */
export async function readPreviousCluster(
  component: pulumi.ComponentResource,
  resource: string,
  name: string,
): Promise<PreviousStackState> {
  const run = currentRunKey(component);
  const names = declaredNamesByRun.get(run) ?? new Set();
  declaredNamesByRun.set(run, names.add(resource).add(name));
  const state = await previousStateOf(component);
  if (!state) return { resource, servers: {}, volumes: [] };
  const urns = await Promise.all([component.urn, ...aliasUrnsOf(component)].map(resolveInput));
  const [urn, cluster] = findCluster(state, urns) ?? [];
  const dropped = cluster ? undefined : await findRemovedProtectedCluster(state, typeChainOf(urns[0]!), names);
  return {
    resource,
    ...(cluster && { cluster }),
    ...(urn !== undefined &&
      !urns.some((each) => isWithin(urn, each)) && {
        elsewhere: urn.replace(`$${clusterType}::${nameInUrn(urn)}`, `::${componentNameOf(cluster!)}`),
      }),
    ...(dropped !== undefined && { dropped }),
    ...findMachines(state, cluster),
    ...findJournal(state, urns, name),
  };
}

/** Returns the resource names of the security group rules that the previous state has in one region of a cluster. */
export async function readStoredRuleNames({ component, name, region }: ClusterSpec): Promise<string[]> {
  return Object.entries((await previousStateOf(component)) ?? {})
    .filter(([, { type, outputs }]) => type === ruleType && outputs.region === region?.name)
    .map(([urn]) => nameInUrn(urn))
    .filter((rule) => rule.startsWith(`${name}@`));
}

/**
 * Finds the outputs of a cluster's `Journal` resource in the state. If the cluster has no journal, returns the members
 * whose volumes are attached. Those are then the only hint that an interrupted run may have added members.
 */
function findJournal(
  state: StackState,
  components: string[],
  name: string,
): Pick<PreviousStackState, "journal" | "attached"> {
  const childrenOfType = (type: string) =>
    Object.keys(state).filter((urn) => components.some((each) => typeChainOf(urn) === `${typeChainOf(each)}$${type}`));
  const journal = childrenOfType(journalType).find((urn) => nameInUrn(urn) === name);
  if (journal !== undefined) return { journal: state[journal]!.outputs };
  const attached = childrenOfType(attachmentType).map(nameInUrn);
  return attached.length > 0 ? { attached } : {};
}

/** Returns the cluster's servers and volumes that exist in the state. */
function findMachines(
  state: StackState,
  cluster: StoredResource["outputs"] = {},
): Pick<PreviousStackState, "servers" | "volumes" | "volumeBacked" | "lost" | "regions"> {
  const ids = new Set(cluster.known?.flatMap(({ server, volume }) => [server, volume]));
  const clusterResources = Object.entries(state).filter(
    ([, { outputs }]) => outputs.id !== undefined && ids.has(outputs.id),
  );
  const ofType = (resourceType: string) => clusterResources.filter(([, { type }]) => type === resourceType);
  const volumeBacked = ofType(serverType).flatMap(([urn, { outputs }]) =>
    outputs.blockDevices?.length ? nameInUrn(urn) : [],
  );
  const names = new Set(
    Object.entries(state).flatMap(([urn, { type }]) => (type === serverType ? nameInUrn(urn) : [])),
  );
  const lost = cluster.known?.map(({ name }) => name).filter((name) => !names.has(name)) ?? [];
  const regions = clusterResources.flatMap(([urn, { outputs }]) =>
    outputs.region ? [[nameInUrn(urn), outputs.region]] : [],
  );
  return {
    ...(regions.length > 0 && { regions: Object.fromEntries(regions) as Record<string, string> }),
    ...(volumeBacked.length > 0 && { volumeBacked }),
    ...(lost.length > 0 && { lost }),
    servers: Object.fromEntries(ofType(serverType).map(([urn, { outputs }]) => [outputs.id!, nameInUrn(urn)])),
    volumes: ofType(volumeType).map(([, { outputs }]) => outputs.id!),
  };
}

/**
 * Finds a component's cluster in the state, and returns its URN and outputs. `urns` holds the component's current URN,
 * followed by its aliases.
 *
 * If the component has no cluster in the state, a cluster of the same name under another parent is returned. The caller
 * must know about that cluster, because both would use the same server and key pair names.
 */
function findCluster(state: StackState, urns: string[]): [string, StoredResource["outputs"]] | undefined {
  const named = urns.flatMap((each) =>
    clustersOfType(typeChainOf(urns[0]!), state).filter(([, outputs]) => componentNameOf(outputs) === nameInUrn(each)),
  );
  return named.find(([urn]) => urns.some((each) => isWithin(urn, each))) ?? named[0];
}

/** Returns the URN and outputs of each cluster in the state whose component has the given type. */
const clustersOfType = (types: string, state: StackState): [string, StoredResource["outputs"]][] =>
  Object.entries(state).flatMap(([urn, { outputs }]) =>
    urn.includes(`${types.split("$").at(-1)!}$${clusterType}::`) ? [[urn, outputs]] : [],
  );

/** The cluster names and resource names that the program has declared so far. The key identifies the current run. */
const declaredNamesByRun = new WeakMap<object, Set<string>>();

/**
 * How long to wait for the program to declare a cluster that is in the state, in milliseconds. The wait is needed
 * because a program may await other work between declaring two clusters.
 */
const declarationTimeoutMs = 10_000;

/**
 * Returns the name of a cluster that has `deletionProtection` in the state, but that the program no longer declares.
 *
 * This detects a rename without an alias early. Without this check, Pulumi would first create the new cluster, and only
 * then fail to delete the protected one.
 */
async function findRemovedProtectedCluster(
  state: StackState,
  types: string,
  names: Set<string>,
): Promise<string | undefined> {
  const protectedClusters = clustersOfType(types, state).flatMap(([, { owner, deletionProtection }]) =>
    owner && deletionProtection ? [owner.cluster] : [],
  );
  const startedAt = Date.now();
  for (;;) {
    const dropped = protectedClusters.find((name) => !names.has(name));
    if (dropped === undefined || Date.now() - startedAt >= declarationTimeoutMs) return dropped;
    await sleep(100);
  }
}

/** Returns the name of the component that owns a cluster. */
const componentNameOf = ({ resource, owner }: StoredResource["outputs"]): string | undefined =>
  resource ?? owner?.cluster;

/**
 * Returns the type chain of a URN: the types of the resource and its parents. A URN does not include the parents'
 * names. The stack's type is removed, because it appears only when a program is tested with mocks.
 */
const typeChainOf = (urn: string): string => urn.split("::").at(-2)!.replace("pulumi:pulumi:Stack$", "");
const isWithin = (cluster: string, component: string): boolean =>
  typeChainOf(cluster) === `${typeChainOf(component)}$${clusterType}`;
const nameInUrn = (urn: string): string => urn.split("::").at(-1)!;

/**
 * A cache of the stack's previous state, so that all clusters of a program share one read. It is keyed by run, because
 * a later run in the same process may see a different state.
 */
const previousStateByRun = new WeakMap<object, Promise<StackState | undefined>>();

/**
 * Returns the stack's previous state, or undefined if Pulumi does not provide it. The cluster resource then checks the
 * change later in the run.
 */
export function previousStateOf(component: pulumi.ComponentResource): Promise<StackState | undefined> {
  const run = currentRunKey(component);
  const state = previousStateByRun.get(run) ?? readState(component);
  previousStateByRun.set(run, state);
  return state;
}

async function readState(component: pulumi.ComponentResource): Promise<StackState | undefined> {
  try {
    const name = `${pulumi.getOrganization()}/${pulumi.getProject()}/${pulumi.getStack()}`;
    if (!(await hasStoredState(name, component))) return undefined;
    const { outputs } = (await pulumi.runtime.invoke("pulumi:pulumi:readStackResourceOutputs", {
      stackName: name,
    })) as { outputs?: StackState };
    return outputs;
  } catch (error) {
    await pulumi.log.debug(`cannot read the stack's previous state: ${String(error)}`);
    return undefined;
  }
}

/**
 * Checks whether the stack certainly has a saved state. Call this before `readStackResourceOutputs`, which crashes the
 * Pulumi engine if the stack has never had any resources.
 */
async function hasStoredState(name: string, component: pulumi.ComponentResource): Promise<boolean> {
  // An update saves each resource as soon as it is registered, unless checkpoints are skipped.
  if (!pulumi.runtime.isDryRun() && !process.env.PULUMI_SKIP_CHECKPOINTS)
    return (await resolveInput(component.urn)) !== "";
  // This run saves nothing yet. A stack that has outputs must have had resources.
  const { outputs = {} } = (await pulumi.runtime.invoke("pulumi:pulumi:readStackOutputs", { name })) as {
    outputs?: object;
  };
  return Object.keys(outputs).length > 0;
}

const resolveInput = (input: pulumi.Input<string>): Promise<string> =>
  (pulumi.output(input) as unknown as { promise(): Promise<string> }).promise();
