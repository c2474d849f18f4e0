import * as pulumi from "@pulumi/pulumi";
import { movable } from "./aliases";
import { Unsafe, type ClusterArgs, type MemberOverrideArgs } from "./arguments";
import { createCluster, sealed } from "./cluster";
import type { RecoveryArgs } from "./galera";
import { clusterNameOf } from "./name";
import { memberNames } from "./numbered";
import { refuseArguments, type Kind } from "./refusals";
import type { Place } from "./spec";

const port = 27017;

/** Builds of the server. */
export const MongoDbVendor = {
  /** MongoDB Community Edition, from MongoDB's own repository or `packages`. */
  MongoDb: "mongodb",
  /** Percona Server for MongoDB, from Percona's own repository or `packages`. It was never run by this project. */
  Percona: "percona",
} as const;
export type MongoDbVendor = (typeof MongoDbVendor)[keyof typeof MongoDbVendor];

/* eslint-disable @typescript-eslint/no-explicit-any -- Pulumi's analyzer reads no union of types; what is no setting's value is refused by name */
/** Settings by role, with the names of mongod.conf and dots between their parts: `{ "net.maxIncomingConnections": 500 }`. */
export interface MongoDbConfigurationArgs {
  /** Of the config servers. */
  config?: Record<string, any>;
  /** Of the members of shards. */
  shard?: Record<string, any>;
  /** Of the routers. */
  router?: Record<string, any>;
}
/* eslint-enable @typescript-eslint/no-explicit-any -- that was all */

/** Flavors of roles that need another one than `flavor`. */
export interface MongoDbFlavorsArgs {
  /** Of the config servers. */
  config?: pulumi.Input<string>;
  /** Of the routers. */
  router?: pulumi.Input<string>;
}

/** The volume of a role, where it is not as `volume` says. Both may change as those of `volume` do. */
export interface MongoDbVolumeArgs {
  /** GiB, at least 1. Default: `volume.size`. */
  size?: pulumi.Input<number>;
  /** Cinder volume type. Default: `volume.type`. */
  type?: pulumi.Input<string>;
}

/** Volumes of roles that need another one than `volume`. Routers have none. */
export interface MongoDbVolumesArgs {
  /** Of the config servers, which hold little. */
  config?: MongoDbVolumeArgs;
}

/** Arguments of a MongoDB cluster. Of one that exists a change of `vendor` is refused, too. */
export interface MongoDbClusterArgs extends ClusterArgs {
  /** How many replica sets the data are dealt to, at least 1. */
  shards: number;
  /** How many members each shard has: 3, 5 or 7. All of them vote. Default: 3. */
  membersPerShard?: number;
  /** How many config servers know where the data are: 3, 5 or 7. Default: 3. */
  configServers?: number;
  /** How many routers clients connect to, at least 1. They have no volume. Default: 2. */
  routers?: number;
  /** Flavors of config servers and routers. Default: `flavor`, which shards have. */
  flavors?: MongoDbFlavorsArgs;
  /** Volumes of config servers. Default: `volume`, which shards have. */
  volumes?: MongoDbVolumesArgs;
  /** Which build of the server. Default: `mongodb`. */
  vendor?: MongoDbVendor;
  /** Major version, such as `8.0`. Default: what the image's package sources offer, or the vendor's repository for 8.0. */
  version?: pulumi.Input<string>;
  /** Settings by role. A change restarts the members of that role, one at a time. Those that the package sets are refused. */
  configuration?: MongoDbConfigurationArgs;
  /**
   * Password of the user `admin`, over TLS: 8 to 200 characters. With another one the former ends for new connections:
   * give applications users of their own. Default: generated, and kept in the state.
   */
  password?: pulumi.Input<string>;
  /**
   * From whose data a replica set goes on that has lost most of its votes. Write it as the refusal prints it. It has no
   * effect once the set has a primary. Default: none.
   */
  recovery?: RecoveryArgs;
}

/**
 * A sharded MongoDB cluster: config servers, shards that are replica sets, and routers for clients. Members and clients
 * use TLS and log in from the first start.
 *
 * @example
 * ```ts
 * const catalog = new MongoDbCluster("catalog", {
 *   shards: 2, flavor: "m1.medium", image: "debian-12", network: "private", volume: { size: 100 },
 *   access: { user: "debian", privateKey: new pulumi.Config().requireSecret("privateKey") },
 *   allowedCidrs: ["192.0.2.0/24"],
 * });
 * export const { connectionString, caCertificate } = catalog;
 * ```
 */
export class MongoDbCluster extends pulumi.ComponentResource {
  /** Names of the members: `NAME-config-NUMBER`, `NAME-router-NUMBER` and `NAME-SHARD-NUMBER`. They never change. */
  declare readonly members: pulumi.Output<string[]>;
  /** Addresses of the members, in the same order. */
  declare readonly addresses: pulumi.Output<string[]>;
  /** `address:port` of each router, for clients. */
  declare readonly endpoints: pulumi.Output<string[]>;
  /** A URL of all routers with the password, as MongoDB's drivers take it. Give them `caCertificate` too. Secret. */
  declare readonly connectionString: pulumi.Output<string>;
  /** Password of the user `admin`: as it was given, or generated. Secret. */
  declare readonly password: pulumi.Output<string>;
  /**
   * The authorities that are trusted, in PEM, first the one that signs the members' certificates: with them clients
   * verify whom they talk to.
   */
  declare readonly caCertificate: pulumi.Output<string>;
  /** What each member is: `config`, `shard` or `router`. */
  declare readonly roles: pulumi.Output<Record<string, string>>;
  /** The members of each shard, by its name in MongoDB. */
  declare readonly shards: pulumi.Output<Record<string, string[]>>;
  /** The last change: its title, and its steps in order. */
  declare readonly plan: pulumi.Output<Record<string, string[]>>;
  /**
   * The result of the last `pulumi up` or refresh, not the cluster's health now: `ready`, `degraded` (a member needs
   * attention), `unreachable` (no member was reached) or `failed` (the last run did not finish).
   */
  declare readonly status: pulumi.Output<string>;
  /** What the cloud has not kept of `locality` and `availabilityZones`, as Nova last told where the servers are. */
  declare readonly warnings: pulumi.Output<string[]>;
  /** By member name the availability zone that its server is in, as Nova says. */
  declare readonly zones: pulumi.Output<Record<string, string>>;
  /** By member name the type that its volume has, as Cinder says. Routers have none. */
  declare readonly volumeTypes: pulumi.Output<Record<string, string>>;
  /** The cluster as a Mermaid diagram. */
  declare readonly topology: pulumi.Output<string>;
  /** Ids of the Nova server groups: of the config servers, of the routers, and of each shard. */
  declare readonly serverGroupIds: pulumi.Output<string[]>;
  /** Id of the Neutron security group of the members, for rules of your own. */
  declare readonly securityGroupId: pulumi.Output<string>;

  /**
   * Registers the servers, ports and volumes of a cluster, and the cluster itself. Arguments that are wrong are refused
   * before anything is registered.
   * @param name Of the cluster. Its members are named after it, for ever: lower-case letters, digits and dashes, a letter
   * first, 51 at most.
   * @param args What the cluster should be.
   * @param opts Pulumi's own options of a component, such as `provider`, for a certain cloud.
   * @throws `pulumi.RunError` that names each wrong argument of one kind, its rule, what was given and the way forward.
   */
  constructor(name: string, args: MongoDbClusterArgs, opts?: pulumi.ComponentResourceOptions) {
    const clusterName = clusterNameOf(name, opts?.aliases);
    const late = opts?.urn ? [] : refuseArguments(clusterName, args, kind);
    const given = opts?.urn ? args : { ...sealed(args), password: args.password && pulumi.secret(args.password) };
    super("pulumi-openstack-datastores:index:MongoDbCluster", name, given, movable(opts));
    if (opts?.urn) return;
    const { vendor = MongoDbVendor.MongoDb, version, configuration, recovery } = given;
    const places = placesOf(clusterName, args);
    const common = createCluster({
      name: clusterName,
      resource: name,
      component: this,
      places,
      args: { ...given, memberOverrides: overridesOf(places, given) },
      port,
      own: {
        datastore: "mongodb",
        options: { vendor, version, configuration },
        rootPassword: given.password,
        recovery: recovery && { from: recovery.from, evidence: recovery.evidence },
      },
      late,
    });
    const outputs = {
      ...common.outputs,
      connectionString: common.urlOf(
        (routers, password) => `mongodb://admin:${encodeURIComponent(password)}@${routers.join()}/?tls=true`,
      ),
      password: common.password,
      roles: pulumi.output(Object.fromEntries(places.map((place) => [place.name, place.role]))),
      shards: pulumi.output(shardsIn(places)),
      serverGroupIds: pulumi.all(common.serverGroupIds),
    };
    Object.assign(this, outputs);
    this.registerOutputs(outputs);
  }
}

type RolePlace = Place & { role: "config" | "shard" | "router" };

/** Where each member is to be. Neighbours in a group are in different zones, and so are the first members of groups. */
function placesOf(cluster: string, args: MongoDbClusterArgs): RolePlace[] {
  const { shards, membersPerShard = 3, configServers = 3, routers = 2, without, volumes } = args;
  const groupOf = (role: RolePlace["role"], suffix: string, count: number, firstTurn: number): RolePlace[] => {
    const group = `${cluster}-${suffix}`;
    return memberNames(group, count, without).map((name) => ({
      ...{ name, role, group, turn: firstTurn + Number(name.slice(group.length + 1)) - 1 },
      ...(role === "router" ? { hasNoVolume: true } : { hasNoClients: true }),
      ...(role === "config" && { volume: volumes?.config }),
    }));
  };
  return [
    ...groupOf("config", "config", configServers, 0),
    ...groupOf("router", "router", routers, 0),
    ...Array.from({ length: shards }, (_, index) =>
      groupOf("shard", `${index + 1}`, membersPerShard, index + 1),
    ).flat(),
  ];
}

/** What differs by member: the flavor of its role, unless `memberOverrides` names another. */
function overridesOf(
  places: RolePlace[],
  { flavors, memberOverrides }: MongoDbClusterArgs,
): Record<string, MemberOverrideArgs> | undefined {
  if (!flavors) return memberOverrides;
  const byRole = places.flatMap(({ name, role }): [string, MemberOverrideArgs][] => {
    const flavor = memberOverrides?.[name]?.flavor ?? (role === "shard" ? undefined : flavors[role]);
    return flavor === undefined ? [] : [[name, { ...memberOverrides?.[name], flavor }]];
  });
  return { ...memberOverrides, ...Object.fromEntries(byRole) };
}

function shardsIn(places: RolePlace[]): Record<string, string[]> {
  const members = places.filter(({ role }) => role === "shard");
  const namesIn = (shard: string) => members.filter(({ group }) => group === shard).map(({ name }) => name);
  return Object.fromEntries(members.map(({ group }) => [group, namesIn(group)]));
}

const kind: Kind<MongoDbClusterArgs> = {
  size: ["mongodb.shards", "membersPerShard", "configServers", "routers"],
  own: ["flavors", "volumes", "vendor", "version", "configuration", "password", "packages", "recovery"],
  wrongTogether: (args) => [...wrongVoters("membersPerShard", args), ...wrongVoters("configServers", args)],
  membersOf: (cluster, args) => placesOf(cluster, args).map(({ name }) => name),
  namingOf: (cluster) => ({
    words: `${cluster}-config-1, ${cluster}-router-1, ${cluster}-1-1 and so on`,
    pattern: new RegExp(`^${cluster}-(config|router|[1-9][0-9]*)-[1-9][0-9]*$`),
  }),
};

/** Refuses a size of a replica set that is a risk, unless `allowUnsafe` names that. */
function wrongVoters(argument: "membersPerShard" | "configServers", args: MongoDbClusterArgs): string[] {
  const { [argument]: count = 3, allowUnsafe = [] } = args;
  if (count >= 3 && count % 2 === 1) return [];
  const [risk, harm] =
    count < 3
      ? [Unsafe.UnderThreeMembers, "the replica set takes no writes when one member fails"]
      : [Unsafe.EvenMembers, "the replica set survives no more failures than with one member fewer"];
  if (allowUnsafe.includes(risk)) return [];
  return [
    `${argument} must be 3, 5 or 7; it is ${count}, so ${harm}. To take that risk, name it: allowUnsafe: ["${risk}"]`,
  ];
}
