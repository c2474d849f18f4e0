import * as pulumi from "@pulumi/pulumi";

// Pulumi stores the source text of these functions in its state and runs it in another process. They therefore only
// call into the module that does the work: anything that they captured would be stored too, and any change to their
// text would show as a change to every cluster. The module name must never change.
const requirementsProvider: pulumi.dynamic.ResourceProvider = {
  check: (olds, news) => require("pulumi-openstack-datastores/provider").checkRequirements(olds, news),
  create: (inputs) => require("pulumi-openstack-datastores/provider").createRequirements(inputs),
  update: (id, olds, news) => require("pulumi-openstack-datastores/provider").updateRequirements(id, olds, news),
};

const provider: pulumi.dynamic.ResourceProvider = {
  check: (olds, news) => require("pulumi-openstack-datastores/provider").check(olds, news),
  diff: (id, olds, news) => require("pulumi-openstack-datastores/provider").diff(id, olds, news),
  create: (inputs) => require("pulumi-openstack-datastores/provider").create(inputs),
  update: (id, olds, news) => require("pulumi-openstack-datastores/provider").update(id, olds, news),
  read: (id, props) => require("pulumi-openstack-datastores/provider").read(id, props),
  delete: (id, props) => require("pulumi-openstack-datastores/provider").remove(id, props),
};

const journalProvider: pulumi.dynamic.ResourceProvider = {
  check: (olds, news) => require("pulumi-openstack-datastores/provider").checkJournal(olds, news),
  create: (inputs) => require("pulumi-openstack-datastores/provider").createJournal(inputs),
  update: (id, olds, news) => require("pulumi-openstack-datastores/provider").updateJournal(id, olds, news),
  delete: (id, props) => require("pulumi-openstack-datastores/provider").removeJournal(id, props),
};

const guardProvider: pulumi.dynamic.ResourceProvider = {
  create: (inputs) => require("pulumi-openstack-datastores/provider").createGuard(inputs),
  update: (id, olds, news) => require("pulumi-openstack-datastores/provider").updateGuard(id, olds, news),
  delete: (id, props) => require("pulumi-openstack-datastores/provider").removeGuard(id, props),
};

/** The cloud's data on the resources that a cluster requests. Anything that the cloud did not report is not checked. */
export interface Facts {
  /** The flavors by name. Memory is in MiB, and disk in GiB. */
  flavors: Record<string, Named<{ ram: number; vcpus: number; disk: number }> | undefined>;
  images: Record<string, Named<{ minRam: number; minDisk: number }> | undefined>;
  /** The networks by name or ID, each with the IP versions of its subnets. */
  networks: Record<string, Named<{ subnets: number[] }> | undefined>;
  zones?: string[];
  /** The names of all volume types, including those that only other projects may use. */
  volumeTypes?: string[];
  /** The project's quotas, with their usage if the cloud reports it. A limit of -1 means unlimited. */
  quotas: Record<string, { limit: number; used?: number } | undefined>;
  /** The name of the key pair that the cluster would create, if it already exists. */
  keyPair?: string;
}

/** The result of looking up a name: the resource, no match, several matches, or the reason why the lookup failed. */
export type Named<T> = T | "none" | "several" | { unasked: string };

/** A cluster's entries in the stack's previous state, as far as Pulumi exposes them. */
export interface Before {
  /** The name of the cluster's resource in the program. After a rename it differs from the cluster's name. */
  resource: string;
  /** The outputs of the cluster. */
  cluster?: pulumi.Inputs;
  /**
   * The URN of the cluster's previous component, if the component was moved to another parent and the engine therefore
   * treats it as a different resource.
   */
  elsewhere?: string;
  /** Only if the cluster is not in the state: a protected cluster of the same kind that the program no longer has. */
  dropped?: string;
  /** The cluster's servers in the stack. Maps each server ID to the name of the resource that owns it. */
  servers: Record<string, string>;
  /** The IDs of the cluster's volumes in the stack. */
  volumes: string[];
  /** The outputs of the cluster's journal. */
  journal?: pulumi.Inputs;
  /** Only while the cluster has no journal: the members whose volumes the stack has attached. */
  attached?: string[];
}

/** The cloud resources that a cluster requests. */
export interface RequirementsArgs {
  cluster: string;
  members: string[];
  replace?: string[];
  /** The members of each server group, if there are several groups. */
  groups?: Record<string, string[]>;
  /** The requested server and volume settings. */
  servers: pulumi.Inputs;
  /** The cluster's own arguments, as far as its rules apply to them. Checked, but not stored. */
  document: Omit<ClusterArgs, "members" | "places" | "servers">;
  /**
   * The cloud's data. Checked, but not stored, so that a change in the cloud shows no diff for an unchanged cluster.
   */
  facts: pulumi.Input<Facts>;
  /** Deferred checks of values that are unknown when the program starts. They must pass before anything is created. */
  late: pulumi.Input<unknown>;
  /** The previous state. Checked, but not stored, so that a change is refused before any resource is modified. */
  before?: pulumi.Input<Before>;
}

/**
 * Checks that the cloud can provide what a cluster needs. All of the cluster's resources depend on it, so anything
 * missing is reported before a resource is created.
 */
export class Requirements extends pulumi.dynamic.Resource {
  constructor(name: string, args: RequirementsArgs, opts?: pulumi.CustomResourceOptions) {
    super(requirementsProvider, name, args, opts, "datastores", "Requirements");
  }
}

/** The arguments that a component passes to the provider, which completes and validates them. */
export interface ClusterArgs {
  datastore: string;
  owner: { project: string; stack: string; cluster: string };
  /** The name of the cluster's component resource, if it differs from the cluster's name. */
  resource?: string;
  /** The members. Each field is a separate Output, so that scaling out shows only the added member. None is secret. */
  members: {
    name: string;
    address: pulumi.Input<string>;
    server: pulumi.Input<string>;
    volume: pulumi.Input<string>;
  }[];
  options: pulumi.Inputs;
  /** Each member's requested and actual zone and volume type. Checked, but not stored. */
  places?: pulumi.Input<Record<string, pulumi.Inputs>>;
  /** The requested server and volume settings, so that the provider can refuse changes that would be ignored. */
  servers: pulumi.Inputs;
  access: pulumi.Input<pulumi.Inputs>;
  rootPassword?: pulumi.Input<string>;
  /** The passwords that stay valid beside the current one. */
  formerPasswords?: pulumi.Input<pulumi.Input<string>[]>;
  /** Leaving members that are permanently unreachable (`forget`), and members whose servers must be recreated. */
  forget?: string[];
  replace?: string[];
  /** The names of the certificate authorities. All are trusted, and the first signs the members' certificates. */
  authorities?: string[];
  /** The user's choice of the member from which to recover a cluster that is down. */
  recovery?: pulumi.Inputs;
  rollout?: pulumi.Inputs;
  /** The desired run state of the databases. Default: running. */
  state?: string;
  maintenance?: pulumi.Input<boolean>;
  /** The clouds.yaml entry used to call Nova. Default: the one that the environment names. */
  cloud?: pulumi.Input<string>;
  deletionProtection: pulumi.Input<boolean>;
  /** The outputs of the cluster's journal. The cluster stores only the parts that it needs. */
  journal?: pulumi.Inputs;
}

export interface JournalArgs {
  /** Identifies the cluster in its stack, as `DATASTORE/NAME`. */
  cluster: string;
  /** The arguments that the cluster is about to get. */
  document: ClusterArgs;
  /** The previous state. Read, but not stored. */
  before: pulumi.Input<Before>;
}

/** Records the arguments of a run before the cluster changes any member, so that the next run knows of a killed one. */
export class Journal extends pulumi.dynamic.Resource {
  declare readonly revision: pulumi.Output<number>;
  declare readonly current: pulumi.Output<object>;
  declare readonly earlier: pulumi.Output<object[]>;
  declare readonly authorities: pulumi.Output<object>;

  constructor(name: string, args: JournalArgs, opts?: pulumi.CustomResourceOptions) {
    super(
      journalProvider,
      name,
      { ...args, revision: undefined, current: undefined, earlier: undefined, authorities: undefined },
      pulumi.mergeOptions(opts, { additionalSecretOutputs: ["current", "earlier", "authorities"] }),
      "datastores",
      "Journal",
    );
  }
}

export interface MemberGuardArgs {
  /** Identifies the cluster in its stack, as `DATASTORE/NAME`. */
  cluster: string;
  member: string;
}

/** Keeps Pulumi from deleting a member's server and volume until the cluster no longer needs them. */
export class MemberGuard extends pulumi.dynamic.Resource {
  constructor(name: string, args: MemberGuardArgs, opts?: pulumi.CustomResourceOptions) {
    super(guardProvider, name, { ...args }, opts, "datastores", "MemberGuard");
  }
}

/** The running database: its members joined into one cluster. */
export class Cluster extends pulumi.dynamic.Resource {
  declare readonly plan: pulumi.Output<Record<string, string[]>>;
  declare readonly status: pulumi.Output<string>;
  declare readonly warnings: pulumi.Output<string[] | undefined>;
  declare readonly rootPassword: pulumi.Output<string>;
  declare readonly authority: pulumi.Output<{
    certificate: string;
    key: string;
    trusted?: { certificate: string; key: string }[];
  }>;
  /** The last observed status of each member, in its datastore's format. */
  declare readonly seen: pulumi.Output<Record<string, { role?: string }>>;

  constructor(name: string, args: ClusterArgs, opts?: pulumi.CustomResourceOptions) {
    super(
      provider,
      name,
      { ...args, authority: undefined, plan: undefined, status: undefined, warnings: undefined, seen: undefined },
      pulumi.mergeOptions(opts, {
        additionalSecretOutputs: ["access", "rootPassword", "formerPasswords", "authority", "formerKeys"],
      }),
      "datastores",
      "Cluster",
    );
  }
}
