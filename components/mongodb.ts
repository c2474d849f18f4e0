import * as pulumi from "@pulumi/pulumi";
import { mongoDbUrlOf, type UserWithUrl } from "./accounts";
import { withInheritedAliases } from "./aliases";
import { withDynamicProvider } from "./dynamicProvider";
import { Unsafe, type ClusterArgs, type MemberOverrideArgs } from "./arguments";
import type { RegionOutputs } from "./regions";
import { createCluster, markCommonArgsAsSecret } from "./cluster";
import type { RecoveryArgs } from "./galera";
import { permanentClusterNameOf } from "./name";
import { numberedMemberNames } from "./numbered";
import { validateClusterArguments, type ClusterValidation } from "./validation";
import type { MemberPlacement } from "./spec";

const port = 27017;

/** The supported MongoDB distributions. */
export const MongoDbVendor = {
  /** MongoDB Community Edition, from MongoDB's repository or `packages`. */
  MongoDb: "mongodb",
  /** Percona Server for MongoDB, from Percona's repository or `packages`. This package was never tested with it. */
  Percona: "percona",
} as const;
export type MongoDbVendor = (typeof MongoDbVendor)[keyof typeof MongoDbVendor];

/* eslint-disable @typescript-eslint/no-explicit-any -- Pulumi's analyzer does not support union types; invalid values are refused at run time */
/** Settings for each role. Keys are `mongod.conf` options in dotted form: `{ "net.maxIncomingConnections": 500 }`. */
export interface MongoDbConfigurationArgs {
  /**
   * Settings of the config servers.
   *
   * @default `{}`
   */
  config?: Record<string, any>;
  /**
   * Settings of the shard members.
   *
   * @default `{}`
   */
  shard?: Record<string, any>;
  /**
   * Settings of the routers.
   *
   * @default `{}`
   */
  router?: Record<string, any>;
}
/* eslint-enable @typescript-eslint/no-explicit-any -- end of the untyped settings */

/** Flavors for the roles that should not use the cluster's `flavor`. */
export interface MongoDbFlavorsArgs {
  /**
   * Name of the config servers' flavor.
   *
   * @default The cluster's `flavor`.
   */
  config?: pulumi.Input<string>;
  /**
   * Name of the routers' flavor.
   *
   * @default The cluster's `flavor`.
   */
  router?: pulumi.Input<string>;
}

/** Overrides of `volume` for one role. Changes are applied in the same way as changes to `volume`. */
export interface MongoDbVolumeArgs {
  /**
   * Size in GiB, at least 1.
   *
   * @default The cluster's `volume.size`.
   */
  size?: pulumi.Input<number>;
  /**
   * Cinder volume type.
   *
   * @default The cluster's `volume.type`.
   */
  type?: pulumi.Input<string>;
}

/** Volumes for the roles that should not use the cluster's `volume`. Routers have no volume. */
export interface MongoDbVolumesArgs {
  /**
   * Volume of each config server. Config servers store little data.
   *
   * @default The cluster's `volume`.
   */
  config?: MongoDbVolumeArgs;
}

/** Arguments of a MongoDB cluster. */
export interface MongoDbClusterArgs extends ClusterArgs {
  /**
   * Number of shards, at least 1. Each shard is a replica set that holds part of the data.
   *
   * @default `1`
   */
  shards?: number;
  /**
   * Number of members in each shard: 3, 5 or 7. All of them vote.
   *
   * @default `3`
   */
  membersPerShard?: number;
  /**
   * Number of config servers, which store the sharding metadata: 3, 5 or 7.
   *
   * @default `3`
   */
  configServers?: number;
  /**
   * Number of routers (`mongos`) that clients connect to, at least 1. Routers have no volume.
   *
   * @default `2`
   */
  routers?: number;
  /**
   * Flavors of the config servers and routers. Shard members use `flavor`.
   *
   * @default All roles use `flavor`.
   */
  flavors?: MongoDbFlavorsArgs;
  /**
   * Volumes of the config servers. Shard members use `volume`.
   *
   * @default Config servers use `volume` too.
   */
  volumes?: MongoDbVolumesArgs;
  /**
   * The MongoDB distribution to install. It cannot change after the cluster is created.
   *
   * @default `"mongodb"`
   */
  vendor?: MongoDbVendor;
  /**
   * Major version: `"7.0"` or `"8.0"`.
   *
   * @default The version that the image's package sources offer, or else 8.0 from the vendor's repository.
   */
  version?: pulumi.Input<string>;
  /**
   * Settings for each role. A change restarts the members of that role, one at a time. Settings that the package
   * manages are refused.
   *
   * @default `{}`
   */
  configuration?: MongoDbConfigurationArgs;
  /**
   * Password of the user `admin`, 8 to 200 characters, accepted over TLS only. After a change, new connections cannot
   * use the previous password, so give applications their own users.
   *
   * @default A generated password, stored in Pulumi's state.
   */
  password?: pulumi.Input<string>;
  /**
   * The member to recover from when a replica set has lost the majority of its voting members. Copy the value from the
   * error that `pulumi up` prints. It has no effect once the replica set has a primary.
   *
   * @default Not set.
   */
  recovery?: RecoveryArgs;
}

/**
 * A sharded MongoDB cluster: config servers, shards that are replica sets, and routers for clients. All connections
 * use TLS and authentication from the first start.
 *
 * @example
 * ```ts
 * const catalog = new MongoDbCluster("catalog", {
 *   shards: 2, flavor: "m1.medium", image: "debian-12", network: "private", volume: { size: 100 },
 *   allowedCidrs: ["192.0.2.0/24"],
 * });
 * export const { connectionString, caCertificate } = catalog;
 * ```
 */
export class MongoDbCluster extends pulumi.ComponentResource {
  /** Names of the members: `NAME-config-NUMBER`, `NAME-router-NUMBER` and `NAME-SHARD-NUMBER`. They never change. */
  declare readonly members: pulumi.Output<string[]>;
  /** IPv4 addresses of the members, in the order of `members`. */
  declare readonly addresses: pulumi.Output<string[]>;
  /** `address:port` of each router, for clients. */
  declare readonly endpoints: pulumi.Output<string[]>;
  /** A URL for MongoDB drivers, with all routers and the password. Clients also need `caCertificate`. Secret. */
  declare readonly connectionString: pulumi.Output<string>;
  /** Current password of the user `admin`, whether given or generated. Secret. */
  declare readonly password: pulumi.Output<string>;
  /** The login of each declared user, by name. Secret. */
  declare readonly users: pulumi.Output<Record<string, UserWithUrl>>;
  /** A Prometheus configuration that scrapes all members. Not set without `metrics`. Secret. */
  declare readonly scrapeConfig: pulumi.Output<string | undefined>;
  /** PEM bundle of the trusted CA certificates, with which clients verify the members. The signing CA comes first. */
  declare readonly caCertificate: pulumi.Output<string>;
  /** Role of each member, by member name: `config`, `shard` or `router`. */
  declare readonly roles: pulumi.Output<Record<string, string>>;
  /** Members of each shard, by the shard's name in MongoDB. */
  declare readonly shards: pulumi.Output<Record<string, string[]>>;
  /** The generated private SSH key of the members, in OpenSSH form. Not set if `access.privateKey` is given. Secret. */
  declare readonly sshPrivateKey: pulumi.Output<string | undefined>;
  /** The plan of the last change, in the form `{ "summary of the change": ["step 1", "step 2"] }`. */
  declare readonly plan: pulumi.Output<Record<string, string[]>>;
  /**
   * The result of the last `pulumi up` or refresh, not the cluster's health now: `ready`, `degraded` (a member needs
   * attention), `unreachable` (no member was reached) or `failed` (the last run did not finish).
   */
  declare readonly status: pulumi.Output<string>;
  /**
   * Server placements that violate `locality` or `availabilityZones`, as Nova last reported them. Empty if the package
   * has no access to Nova.
   */
  declare readonly warnings: pulumi.Output<string[]>;
  /** Availability zone of each member's server, by member name. */
  declare readonly zones: pulumi.Output<Record<string, string>>;
  /** The members and the security group in each region, by region name. Undefined without the argument `regions`. */
  declare readonly regions: pulumi.Output<Record<string, RegionOutputs> | undefined>;
  /** Cinder type of each member's volume, by member name. Routers have no volume. */
  declare readonly volumeTypes: pulumi.Output<Record<string, string>>;
  /** The cluster as a Mermaid diagram. */
  declare readonly topology: pulumi.Output<string>;
  /** Ids of the Nova server groups: one for the config servers, one for the routers, and one for each shard. */
  declare readonly serverGroupIds: pulumi.Output<string[]>;
  /** Id of the members' Neutron security group, to which you can add your own rules. */
  declare readonly securityGroupId: pulumi.Output<string>;

  /**
   * Registers the cluster with its servers, ports and volumes. Invalid arguments are refused before anything is
   * registered. Checks that need the cloud or the servers run later, in the preview or the update.
   *
   * @param name Name of the cluster: at most 51 lower-case letters, digits and dashes, starting with a letter. Member
   * names, such as `catalog-1-1`, are derived from it and never change.
   * @param args Desired configuration of the cluster.
   * @param opts Pulumi's component options, such as `provider` to select a cloud.
   * @throws `pulumi.RunError` if arguments are invalid. The message lists them, each with the rule that it breaks.
   */
  constructor(name: string, args: MongoDbClusterArgs, opts?: pulumi.ComponentResourceOptions) {
    const clusterName = permanentClusterNameOf(name, opts?.aliases);
    const deferredChecks = opts?.urn ? [] : validateClusterArguments(clusterName, args, validation);
    const securedArgs = opts?.urn
      ? args
      : { ...markCommonArgsAsSecret(args), password: args.password && pulumi.secret(args.password) };
    super(
      "pulumi-openstack-datastores:index:MongoDbCluster",
      name,
      securedArgs,
      withDynamicProvider(withInheritedAliases(opts)),
    );
    if (opts?.urn) return;
    const { vendor = MongoDbVendor.MongoDb, version, configuration, recovery } = securedArgs;
    const places = memberPlacements(clusterName, args);
    const common = createCluster({
      name: clusterName,
      resource: name,
      component: this,
      places,
      args: { ...securedArgs, memberOverrides: overridesWithRoleFlavors(places, securedArgs) },
      port,
      typeSpecific: {
        datastore: "mongodb",
        options: {
          vendor,
          version,
          configuration,
          shrinkMayBlockWrites: acceptsBlockedWrites(args),
        },
        rootPassword: securedArgs.password,
        recovery: recovery && { from: recovery.from, evidence: recovery.evidence },
      },
      deferredChecks,
    });
    const outputs = {
      ...common.outputs,
      users: common.usersOf((routers, login) => ({ connectionString: mongoDbUrlOf(routers, login) })),
      connectionString: common.urlOf(
        (routers, password) => `mongodb://admin:${encodeURIComponent(password)}@${routers.join()}/?tls=true`,
      ),
      password: common.password,
      roles: pulumi.output(Object.fromEntries(places.map((place) => [place.name, place.role]))),
      shards: pulumi.output(membersByShard(places)),
      serverGroupIds: pulumi.all(common.serverGroupIds),
    };
    Object.assign(this, outputs);
    this.registerOutputs(outputs);
  }
}

/** Returns undefined rather than false, so that the stored options of other clusters do not change. */
const acceptsBlockedWrites = ({ allowUnsafe = [] }: ClusterArgs): true | undefined =>
  allowUnsafe.includes(Unsafe.ShrinkBlocksWrites) || undefined;

type RolePlacement = MemberPlacement & { role: "config" | "shard" | "router" };

/**
 * Returns the placement of each member. The members of each replica set, and the routers, are assigned to zones
 * round-robin. The starting zone advances by one from each shard to the next.
 */
function memberPlacements(cluster: string, args: MongoDbClusterArgs): RolePlacement[] {
  const { shards = 1, membersPerShard = 3, configServers = 3, routers = 2, without, volumes } = args;
  const placeGroup = (
    role: RolePlacement["role"],
    suffix: string,
    count: number,
    firstZoneIndex: number,
  ): RolePlacement[] => {
    const group = `${cluster}-${suffix}`;
    return numberedMemberNames(group, count, without).map((name) => ({
      ...{ name, role, group, zoneIndex: firstZoneIndex + Number(name.slice(group.length + 1)) - 1 },
      ...(role === "router" ? { hasNoVolume: true } : { hasNoClients: true }),
      ...(role === "config" && { volume: volumes?.config }),
    }));
  };
  return [
    ...placeGroup("config", "config", configServers, 0),
    ...placeGroup("router", "router", routers, 0),
    ...Array.from({ length: shards }, (_, index) =>
      placeGroup("shard", `${index + 1}`, membersPerShard, index + 1),
    ).flat(),
  ];
}

/** Returns `memberOverrides` with the per-role `flavors` added. A member's own flavor override takes precedence. */
function overridesWithRoleFlavors(
  places: RolePlacement[],
  { flavors, memberOverrides }: MongoDbClusterArgs,
): Record<string, MemberOverrideArgs> | undefined {
  if (!flavors) return memberOverrides;
  const byRole = places.flatMap(({ name, role }): [string, MemberOverrideArgs][] => {
    const flavor = memberOverrides?.[name]?.flavor ?? (role === "shard" ? undefined : flavors[role]);
    return flavor === undefined ? [] : [[name, { ...memberOverrides?.[name], flavor }]];
  });
  return { ...memberOverrides, ...Object.fromEntries(byRole) };
}

function membersByShard(places: RolePlacement[]): Record<string, string[]> {
  const members = places.filter(({ role }) => role === "shard");
  const namesIn = (shard: string) => members.filter(({ group }) => group === shard).map(({ name }) => name);
  return Object.fromEntries(members.map(({ group }) => [group, namesIn(group)]));
}

const validation: ClusterValidation<MongoDbClusterArgs> = {
  sizeArguments: ["mongodb.shards", "membersPerShard", "configServers", "routers"],
  ownArguments: ["flavors", "volumes", "vendor", "version", "configuration", "password", "packages", "recovery"],
  combinationErrors: (args) => [
    ...replicaSetSizeErrors("membersPerShard", args.membersPerShard, args),
    ...replicaSetSizeErrors("configServers", args.configServers, args),
  ],
  membersOf: (cluster, args) => memberPlacements(cluster, args).map(({ name }) => name),
  namingOf: (cluster) => ({
    examples: `${cluster}-config-1, ${cluster}-router-1, ${cluster}-1-1 and so on`,
    pattern: new RegExp(`^${cluster}-(config|router|[1-9][0-9]*)-[1-9][0-9]*$`),
  }),
};

/** Returns an error for an unsafe replica set size, unless `allowUnsafe` accepts that risk. */
export function replicaSetSizeErrors(
  argument: string,
  count: number | undefined,
  { allowUnsafe = [] }: ClusterArgs,
): string[] {
  if (count === undefined || (count >= 3 && count % 2 === 1)) return [];
  const [risk, consequence] =
    count < 3
      ? [Unsafe.UnderThreeMembers, "the replica set stops accepting writes when one member fails"]
      : [Unsafe.EvenMembers, "the replica set tolerates no more failures than with one member fewer"];
  if (allowUnsafe.includes(risk)) return [];
  return [
    `${argument} must be 3, 5 or 7; it is ${count}, so ${consequence}. To accept this risk, set allowUnsafe: ["${risk}"]`,
  ];
}
