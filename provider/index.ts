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

const sshKeyProvider: pulumi.dynamic.ResourceProvider = {
  check: (olds, news) => require("pulumi-openstack-datastores/provider").checkSshKey(olds, news),
  create: (inputs) => require("pulumi-openstack-datastores/provider").createSshKey(inputs),
  update: (id, olds, news) => require("pulumi-openstack-datastores/provider").updateSshKey(id, olds, news),
};

/**
 * OpenStack's data on the flavors, images, networks, zones and quotas that a cluster needs. The checks skip
 * anything that OpenStack did not report.
 */
export interface CloudFacts {
  /** The flavors by name or ID. Memory is in MiB, and disk in GiB. `id` is set if the flavor was requested by ID. */
  flavors: Record<string, LookupResult<{ ram: number; vcpus: number; disk: number; id?: string }> | undefined>;
  /** The images by name or ID, with the memory in MiB and the disk in GiB that they need. */
  images: Record<string, LookupResult<{ minRam: number; minDisk: number; id?: string }> | undefined>;
  /** The size in GiB that a root volume gets. */
  rootVolumeSize?: number;
  /** The image of an existing server. The provider adds it if the requested image is missing or ambiguous. */
  imageInUse?: { member: string; id: string; isAvailable: boolean };
  /** The subnet that the `subnet` argument selects. */
  subnet?: LookupResult<{ cidr: string; ipVersion: number; isInNetwork: boolean }>;
  /** The groups in `allowedSecurityGroups` that are given by name. */
  securityGroups?: Record<string, LookupResult<{ id: string }> | undefined>;
  /** The networks by name or ID, each with the IP versions of its subnets. */
  networks: Record<string, LookupResult<{ subnets: number[] }> | undefined>;
  /** The ID of the members' network. Set only if the cluster has an endpoint. */
  endpointNetwork?: string;
  zones?: string[];
  /** The names of all volume types, including those that only other projects may use. */
  volumeTypes?: string[];
  /** The project's quotas, with their usage if the cloud reports it. A limit of -1 means unlimited. */
  quotas: Record<string, { limit: number; used?: number } | undefined>;
  /** The name of the Nova key pair that the cluster would create. Set only if that name is already taken. */
  keyPair?: string;
  /** The data of each region, if the cluster has `regions`. The other fields then hold only the flavors. */
  regions?: Record<string, CloudFacts>;
}

/** The result of looking up a name: the resource, no match, several matches, or the reason why the lookup failed. */
export type LookupResult<T> = T | "none" | "several" | { unasked: string };

/** A cluster's entries in the stack's previous state. They are mostly empty if Pulumi cannot provide that state. */
export interface PreviousStackState {
  /** The name of the cluster's resource in the program. After a rename it differs from the cluster's name. */
  resource: string;
  /** The outputs of the cluster. */
  cluster?: pulumi.Inputs;
  /**
   * Set if the component was moved to another parent without an alias, so that Pulumi treats it as a new resource. The
   * value is the component's previous URN.
   */
  elsewhere?: string;
  /**
   * The name of a protected cluster of the same type that is in the state, but no longer in the program. Set only if
   * the current cluster is new. Together, the two facts suggest that the user renamed the cluster without an alias.
   */
  dropped?: string;
  /** The cluster's servers in the stack. Maps each server ID to the name of the resource that owns it. */
  servers: Record<string, string>;
  /** The IDs of the cluster's volumes in the stack. */
  volumes: string[];
  /** The region of each member's server and volume. */
  regions?: Record<string, string>;
  /** The members whose servers boot from a volume. */
  volumeBacked?: string[];
  /** The members whose servers were deleted outside Pulumi, according to a refresh. */
  lost?: string[];
  /** The outputs of the cluster's `Journal` resource. */
  journal?: pulumi.Inputs;
  /** The members whose volumes are attached. Set only if there is no `journal`, to help detect an interrupted run. */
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
  /** The inputs of the `Cluster` resource, so that they can be validated early. They are not stored. */
  document: Omit<ClusterArgs, "members" | "places" | "servers">;
  /**
   * OpenStack's data on flavors, images, networks and quotas. It is not stored, so that a change in the cloud
   * causes no diff.
   */
  facts: pulumi.Input<CloudFacts>;
  /** Deferred checks of values that are unknown when the program starts. They must pass before anything is created. */
  late: pulumi.Input<unknown>;
  /** The stack's previous state, used to refuse a change before any resource is modified. It is not stored. */
  before?: pulumi.Input<PreviousStackState>;
}

/**
 * A resource that checks whether the cloud can provide what a cluster needs. All of the cluster's other resources
 * depend on it, so anything missing is reported before they are created.
 */
export class Requirements extends pulumi.dynamic.Resource {
  /** The members in `replace`, except those that were already listed when a release without this output last ran. */
  declare readonly replacing: pulumi.Output<string[] | undefined>;

  constructor(name: string, args: RequirementsArgs, opts?: pulumi.CustomResourceOptions) {
    super(requirementsProvider, name, { ...args, replacing: undefined }, opts, "datastores", "Requirements");
  }
}

/** The arguments that a component passes to the provider, which completes and validates them. */
export interface ClusterArgs {
  datastore: string;
  owner: { project: string; stack: string; cluster: string };
  /** The name of the cluster's component resource, if it differs from the cluster's name. */
  resource?: string;
  /**
   * The members. Each field is its own Output and is not secret. Pulumi can therefore diff the list member by member,
   * and a scale-out shows only the added member.
   */
  members: {
    name: string;
    address: pulumi.Input<string>;
    server: pulumi.Input<string>;
    volume: pulumi.Input<string>;
    region?: string;
  }[];
  options: pulumi.Inputs;
  /** Each member's requested and actual zone and volume type. Checked, but not stored. */
  places?: pulumi.Input<Record<string, pulumi.Inputs>>;
  /** The sizes of the requested and the previous flavors, for showing the derived settings. Not stored. */
  flavors?: pulumi.Input<CloudFacts["flavors"]>;
  /** The requested server and volume settings, so that the provider can refuse changes that would be ignored. */
  servers: pulumi.Inputs;
  access: pulumi.Input<pulumi.Inputs>;
  rootPassword?: pulumi.Input<string>;
  /** Previous passwords that remain valid in addition to the current one. */
  formerPasswords?: pulumi.Input<pulumi.Input<string>[]>;
  /** Permanently unreachable members, to be removed without their cooperation. */
  forget?: string[];
  /** Members whose servers must be recreated. */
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
  backup?: pulumi.Inputs;
  skipFinalBackup?: true;
  restoreFrom?: pulumi.Inputs;
  databases?: pulumi.Inputs;
  users?: pulumi.Inputs;
  userPasswords?: pulumi.Input<pulumi.Inputs>;
  dropDatabases?: string[];
  endpoint?: pulumi.Inputs;
  endpointAddress?: pulumi.Input<string>;
  regions?: pulumi.Inputs;
  lostAddresses?: pulumi.Inputs;
  metrics?: true;
  repairs?: true;
  modules?: pulumi.Inputs;
  systemUpgradeTrigger?: pulumi.Input<string>;
  /** The outputs of the cluster's `Journal` resource. The cluster stores only the parts that it needs. */
  journal?: pulumi.Inputs;
}

export interface JournalArgs {
  /** Identifies the cluster in its stack, as `DATASTORE/NAME`. */
  cluster: string;
  /** The arguments that this run is about to pass to the `Cluster` resource. */
  document: ClusterArgs;
  /** The previous state. Read, but not stored. */
  before: pulumi.Input<PreviousStackState>;
}

/**
 * A resource that acts as a cluster's write-ahead log. It saves a run's arguments before any member is changed. If the
 * run is killed, the next run can tell what it may have changed.
 */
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

export interface SshKeyArgs {
  /** Identifies the cluster in its stack, as `DATASTORE/NAME`. */
  cluster: string;
  /** A key that a new or replaced resource must keep instead of generating one. */
  keyInUse: pulumi.Input<string | undefined>;
}

/**
 * A resource that generates a cluster's SSH key. The key pair and the servers depend on it, so Pulumi saves the key
 * before anything accepts it.
 */
export class SshKey extends pulumi.dynamic.Resource {
  declare readonly privateKey: pulumi.Output<string>;

  constructor(name: string, args: SshKeyArgs, opts?: pulumi.CustomResourceOptions) {
    super(
      sshKeyProvider,
      name,
      { ...args, privateKey: undefined },
      pulumi.mergeOptions(opts, { additionalSecretOutputs: ["privateKey"] }),
      "datastores",
      "SshKey",
    );
  }
}

export interface MemberGuardArgs {
  /** Identifies the cluster in its stack, as `DATASTORE/NAME`. */
  cluster: string;
  member: string;
}

/** A resource that blocks the deletion of a member's server and volume while the cluster still needs them. */
export class MemberGuard extends pulumi.dynamic.Resource {
  constructor(name: string, args: MemberGuardArgs, opts?: pulumi.CustomResourceOptions) {
    super(guardProvider, name, { ...args }, opts, "datastores", "MemberGuard");
  }
}

/** The resource that installs the database on the members' servers and joins them into one cluster. */
export class Cluster extends pulumi.dynamic.Resource {
  declare readonly plan: pulumi.Output<Record<string, string[]>>;
  declare readonly status: pulumi.Output<string>;
  declare readonly warnings: pulumi.Output<string[] | undefined>;
  declare readonly rootPassword: pulumi.Output<string>;
  /** The given or generated password of each declared user. */
  declare readonly currentPasswords: pulumi.Output<Record<string, string> | undefined>;
  declare readonly metricsKeys: pulumi.Output<
    Record<"authority" | "scraper", { certificate: string; key: string }> | undefined
  >;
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
      {
        ...args,
        authority: undefined,
        plan: undefined,
        status: undefined,
        warnings: undefined,
        seen: undefined,
        currentPasswords: undefined,
        metricsKeys: undefined,
      },
      pulumi.mergeOptions(opts, {
        additionalSecretOutputs: [
          "access",
          "rootPassword",
          "formerPasswords",
          "authority",
          "formerKeys",
          "backup",
          "restoreFrom",
          "userPasswords",
          "currentPasswords",
          "metricsKeys",
        ],
      }),
      "datastores",
      "Cluster",
    );
  }
}
