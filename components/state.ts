import { setTimeout as sleep } from "node:timers/promises";
import * as pulumi from "@pulumi/pulumi";
import type { Before } from "../provider";
import { aliasesOf } from "./aliases";

/** What Pulumi stores of a resource, as far as it is needed here. */
interface Stored {
  type: string;
  /** Of a server or volume its id; of a cluster, its document. */
  outputs: {
    id?: string;
    owner?: { cluster: string };
    resource?: string;
    /** Its members, and those that have still to leave. */
    known?: { server: string; volume: string }[];
    deletionProtection?: boolean;
  };
}
type State = Record<string, Stored>;

const clusterType = "pulumi-nodejs:dynamic/datastores:Cluster";
const journalType = "pulumi-nodejs:dynamic/datastores:Journal";
const attachmentType = "openstack:compute/volumeAttach:VolumeAttach";
const serverType = "openstack:compute/instance:Instance";
const volumeType = "openstack:blockstorage/volume:Volume";

/**
 * What the stack's last state has of the cluster of a component, also where that had another name: so a change that is
 * refused can be refused before the first resource changes.
 */
export async function lastOf(component: pulumi.ComponentResource, resource: string, name: string): Promise<Before> {
  const run = pulumi.runtime.getStackResource() ?? component;
  const names = namesIn.get(run) ?? new Set();
  namesIn.set(run, names.add(resource).add(name));
  const reading = lastStates.get(run) ?? readState(component);
  lastStates.set(run, reading);
  const state = await reading;
  if (!state) return { resource, servers: {}, volumes: [] };
  const urns = await Promise.all([component.urn, ...aliasesOf(component)].map(valueOf));
  const [urn, cluster] = clusterOf(state, urns) ?? [];
  const dropped = cluster ? undefined : await droppedFrom(state, typesIn(urns[0]!), names);
  return {
    resource,
    ...(cluster && { cluster }),
    ...(urn !== undefined &&
      !urns.some((each) => isWithin(urn, each)) && {
        elsewhere: urn.replace(`$${clusterType}::${nameIn(urn)}`, `::${resourceOf(cluster!)}`),
      }),
    ...(dropped !== undefined && { dropped }),
    ...machinesOf(state, cluster),
    ...journalOf(state, urns, name),
  };
}

/** Returns the journal of the cluster `name`. Without one, returns the members whose volumes are attached. */
function journalOf(state: State, components: string[], name: string): Pick<Before, "journal" | "attached"> {
  const childrenOfType = (type: string) =>
    Object.keys(state).filter((urn) => components.some((each) => typesIn(urn) === `${typesIn(each)}$${type}`));
  const journal = childrenOfType(journalType).find((urn) => nameIn(urn) === name);
  if (journal !== undefined) return { journal: state[journal]!.outputs };
  const attached = childrenOfType(attachmentType).map(nameIn);
  return attached.length > 0 ? { attached } : {};
}

/** Which of a cluster's servers and volumes the stack has. */
function machinesOf(state: State, cluster: Stored["outputs"] = {}): Pick<Before, "servers" | "volumes"> {
  const ids = new Set(cluster.known?.flatMap(({ server, volume }) => [server, volume]));
  const own = Object.entries(state).filter(([, { outputs }]) => outputs.id !== undefined && ids.has(outputs.id));
  const ofType = (wanted: string) => own.filter(([, { type }]) => type === wanted);
  return {
    servers: Object.fromEntries(ofType(serverType).map(([urn, { outputs }]) => [outputs.id!, nameIn(urn)])),
    volumes: ofType(volumeType).map(([, { outputs }]) => outputs.id!),
  };
}

/**
 * The cluster that a component of one of these names has, by its URN: its own name comes first, then its former ones.
 * One that is within the component counts before one that is elsewhere in the stack: the names of its servers and of
 * its key pair are taken by that.
 */
function clusterOf(state: State, urns: string[]): [string, Stored["outputs"]] | undefined {
  const named = urns.flatMap((each) =>
    clustersLike(typesIn(urns[0]!), state).filter(([, outputs]) => resourceOf(outputs) === nameIn(each)),
  );
  return named.find(([urn]) => urns.some((each) => isWithin(urn, each))) ?? named[0];
}

/** The clusters of the same kind as a component of these types, by URN. */
const clustersLike = (types: string, state: State): [string, Stored["outputs"]][] =>
  Object.entries(state).flatMap(([urn, { outputs }]) =>
    urn.includes(`${types.split("$").at(-1)!}$${clusterType}::`) ? [[urn, outputs]] : [],
  );

/** By run: the names that its clusters have, and those of their resources. */
const namesIn = new WeakMap<pulumi.Resource, Set<string>>();

/**
 * Milliseconds that a program gets to come to a cluster that the stack has: it may wait for other things in between.
 */
const patience = 10_000;

/**
 * A protected cluster that the program has no more. It would be refused to delete it, but only once a new one is made.
 */
async function droppedFrom(state: State, types: string, names: Set<string>): Promise<string | undefined> {
  const there = clustersLike(types, state).flatMap(([, { owner, deletionProtection }]) =>
    owner && deletionProtection ? [owner.cluster] : [],
  );
  const began = Date.now();
  for (;;) {
    const dropped = there.find((name) => !names.has(name));
    if (dropped === undefined || Date.now() - began >= patience) return dropped;
    await sleep(100);
  }
}

/** The name of the component that has a cluster. */
const resourceOf = ({ resource, owner }: Stored["outputs"]): string | undefined => resource ?? owner?.cluster;

/**
 * A URN has the types of a resource and of those around it, and no other name than its own. For a program that is
 * tested with mocks the stack is one of them.
 */
const typesIn = (urn: string): string => urn.split("::").at(-2)!.replace("pulumi:pulumi:Stack$", "");
const isWithin = (cluster: string, component: string): boolean =>
  typesIn(cluster) === `${typesIn(component)}$${clusterType}`;
const nameIn = (urn: string): string => urn.split("::").at(-1)!;

/**
 * By run: the clusters of a program share what is read once, and the next run of the same process may have another
 * state.
 */
const lastStates = new WeakMap<pulumi.Resource, Promise<State | undefined>>();

/**
 * The last state of this stack; undefined where Pulumi does not tell it: then a change is judged later, by the cluster
 * itself.
 */
async function readState(component: pulumi.ComponentResource): Promise<State | undefined> {
  try {
    const name = `${pulumi.getOrganization()}/${pulumi.getProject()}/${pulumi.getStack()}`;
    if (!(await isStored(name, component))) return undefined;
    const { outputs } = (await pulumi.runtime.invoke("pulumi:pulumi:readStackResourceOutputs", {
      stackName: name,
    })) as { outputs?: State };
    return outputs;
  } catch (error) {
    await pulumi.log.debug(`the last state of the stack cannot be read: ${String(error)}`);
    return undefined;
  }
}

/**
 * Whether the stack surely has a state: the engine crashes when it is asked for the resources of one that never had
 * any. An update stores each resource once that is registered, unless the engine was told to store all at the end. A
 * preview stores nothing: there a stack that has outputs had resources.
 */
async function isStored(name: string, component: pulumi.ComponentResource): Promise<boolean> {
  if (!pulumi.runtime.isDryRun() && !process.env.PULUMI_SKIP_CHECKPOINTS) return (await valueOf(component.urn)) !== "";
  const { outputs = {} } = (await pulumi.runtime.invoke("pulumi:pulumi:readStackOutputs", { name })) as {
    outputs?: object;
  };
  return Object.keys(outputs).length > 0;
}

const valueOf = (input: pulumi.Input<string>): Promise<string> =>
  (pulumi.output(input) as unknown as { promise(): Promise<string> }).promise();
