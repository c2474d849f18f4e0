import type { CertificateAuthority } from "../../provider/document/inputs";
import type { MemberStatus } from "../../provider/member/status";
import type { ClusterSpec } from "../../provider/planning/spec";

export const datastores = ["galera", "redis", "cassandra", "mongodb", "vertica"] as const;
export type DatastoreName = (typeof datastores)[number];

/** Everything that exists outside Pulumi. It is plain data, so `structuredClone` copies it. */
export interface World {
  datastore: DatastoreName;
  /** The cloud's resources, by ID. */
  resources: Record<string, Resource>;
  /** The number of created resources of each type and name. IDs are derived from it. */
  generations: Record<string, number>;
  /** By ID. */
  servers: Record<string, Server>;
  /** Public keys, by the name of the key pair. */
  keyPairs: Record<string, string>;
  /** The state of the datastore's model, by member. */
  model: Record<string, MemberStatus>;
  /** The configuration on each member's disk. */
  files: Record<string, Configuration>;
  /** The configuration that each running database process uses. */
  processes: Record<string, Process>;
  /** The passwords that work, by the group of members that shares its accounts. */
  passwords: Record<string, string[]>;
  /** Vertica keeps these in its catalog, not in files. */
  catalog: { settings?: string; bundle?: string; addresses?: string };
  /** Deletions of a server or volume that the cluster still needed. */
  violations: string[];
}

export interface Resource {
  /** Such as `Instance` or `Volume`. */
  type: string;
  name: string;
  properties: Record<string, unknown>;
}

export interface Server {
  name: string;
  address: string;
  flavor: string;
  image: string;
  keyPair: string;
  /** The number of rebuilds with each image. Each disk has its own host key. */
  rebuilds: Record<string, number>;
  authorizedKeys: string;
  /** The ID of the attached volume. */
  volume?: string;
}

export interface Configuration {
  /** Settings that take effect at a restart. */
  fixed: string;
  /** Settings that a running process accepts. */
  live: string;
  /** The addresses of the other members that the file names. */
  peers: string;
  /** The trusted CA certificates. The first has signed the member's certificate. */
  bundle: string;
}

export interface Process extends Configuration {
  /** Every CA certificate that the process has loaded since it started. */
  loaded: string[];
}

/** A request from the provider to the members. */
export interface Desired {
  spec: ClusterSpec<Options>;
  passwords: string[];
  authority: CertificateAuthority;
}

export interface Options {
  version: string;
  restartTrigger?: string;
  configuration: Record<string, unknown>;
  kSafety?: number;
}

/** Something that happens in the world. The run is held until the listener returns. */
export interface Event {
  source: "step" | "key" | "cloud";
  when: "before" | "after";
  /** Such as `move db-1-1 to db-4-1` or `delete Instance db-4`. */
  action: string;
  /** Before a step: the worlds that a kill in the middle of the step can leave. */
  partial?: () => World[];
}

/** A listener that throws makes the action fail. */
export type Listener = (event: Event) => void | Promise<void>;

/** A world, and the listener to its events during one command. */
export interface Participant {
  world: World;
  listener: Listener;
  /** Set if the world has answered differently from the first world of the command. */
  divergence?: string;
}

export const emptyWorld = (datastore: DatastoreName): World => ({
  datastore,
  resources: {},
  generations: {},
  servers: {},
  keyPairs: {},
  model: {},
  files: {},
  processes: {},
  passwords: {},
  catalog: {},
  violations: [],
});
