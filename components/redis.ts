import * as pulumi from "@pulumi/pulumi";
import { movable } from "./aliases";
import { Unsafe, type ClusterArgs } from "./arguments";
import { createCluster, sealed } from "./cluster";
import { clusterNameOf } from "./name";
import { skipMissing } from "./outputs";
import { refuseArguments, type Kind } from "./refusals";
import type { Place } from "./spec";

const port = 6379;

/** Builds of the server. */
export const RedisVendor = {
  /** Redis, from Debian's packages. */
  Redis: "redis",
  /** Valkey, from Debian's packages, from Debian 13 on. */
  Valkey: "valkey",
} as const;
export type RedisVendor = (typeof RedisVendor)[keyof typeof RedisVendor];

/** What is on the disks when all members of a shard lose power at once. */
export const Persistence = {
  /** All but the writes of the last second or two: Redis's `appendfsync everysec`. */
  EverySecond: "every-second",
  /** All that was acknowledged: `appendfsync always`. Each write waits for the disk. */
  Always: "always",
  /** What was there at the last snapshot, as the setting `save` has them made. */
  Snapshots: "snapshots",
} as const;
export type Persistence = (typeof Persistence)[keyof typeof Persistence];

/** Commands that clients have only where `clientCommands` allows them. */
export const ExtraCommand = {
  /** Deletes all keys of a server. */
  FlushDb: "flushdb",
  /** The same. */
  FlushAll: "flushall",
  /**
   * Makes a key of what `DUMP` has told. A server trusts that, unless the setting `sanitize-dump-payload` is `clients`.
   */
  Restore: "restore",
} as const;
export type ExtraCommand = (typeof ExtraCommand)[keyof typeof ExtraCommand];

/** What clients may do, as the user `default`, beside or without the usual. */
export interface ClientCommandsArgs {
  /** Commands that clients may use beside the usual ones. Default: none. */
  allow?: ExtraCommand[];
  /**
   * Commands that clients may not use, such as `keys`, parts of one, such as `script|flush`, and categories, such as
   * `@scripting`. Default: none.
   */
  refuse?: string[];
}

/** Arguments of a Redis cluster. Of one that exists a change of `vendor` and `persistence` is refused, too. */
export interface RedisClusterArgs extends ClusterArgs {
  /**
   * How many parts the keys are dealt to, at least 3: each has one primary, and a majority of these decides a failover.
   */
  shards: number;
  /**
   * How many further members each shard has, that hold its keys too and take over when its primary fails. Default: 1.
   */
  replicasPerShard?: number;
  /** Which build of the server. */
  vendor: RedisVendor;
  /**
   * Major version, such as `7.0`. Default: what the image's package sources offer. Of a cluster that exists it becomes
   * a later one, with an `image` that has it in the same change: replicas first, then each primary once one of them has
   * taken over, as https://redis.io/docs/latest/operate/oss_and_stack/install/upgrade/cluster says. What the vendor has
   * not tried, and any older version, is refused.
   */
  version?: pulumi.Input<string>;
  /**
   * Settings with their values as they stand in redis.conf: `{ "maxmemory-policy": "allkeys-lru", "maxmemory-samples":
   * 10, "lazyfree-lazy-user-del": true }`. Several values are one string: `{ "client-output-buffer-limit": "normal 0 0
   * 0 pubsub 64mb 16mb 60" }`. Those that the package sets itself are refused, by each of their names.
   */
  // eslint-disable-next-line @typescript-eslint/no-explicit-any -- Pulumi's analyzer reads no union of types; what is no setting's value is refused by name
  configuration?: Record<string, any>;
  /** How much memory each member may fill with keys, as in redis.conf: `512mb`. Default: no limit. */
  maxMemory?: pulumi.Input<string>;
  /** Default: `every-second`. */
  persistence?: Persistence;
  /**
   * Password of the user `default` for clients, over TLS: 8 to 200 characters. With another one the former ends for new
   * connections, unless `formerPasswords` has it. Default: generated, and kept in the state.
   */
  password?: pulumi.Input<string>;
  /**
   * Changes what clients may do, live. Default: all that is about keys, and to ask how servers are, as `INFO`, `ROLE`,
   * `CLIENT LIST` and `SLOWLOG GET` do; nothing that stops, reshapes or empties the cluster or tells its secrets, so no
   * `CONFIG`. What Spring Session and others would set by `CONFIG SET notify-keyspace-events` is given in
   * `configuration`. `KEYS` holds a server for a second or so for each million keys: refuse it where one has more than
   * some ten million.
   */
  clientCommands?: ClientCommandsArgs;
  /**
   * Up to 3 passwords of `default` that work beside the present one, while clients change over; taken out, they end for
   * new connections. Default: none.
   */
  formerPasswords?: pulumi.Input<pulumi.Input<string>[]>;
}

/**
 * A Redis or Valkey cluster: keys are dealt to shards, each a primary that takes writes and replicas that follow it.
 * Replication, the cluster's own bus and clients use TLS from the first start.
 *
 * @example
 * ```ts
 * const sessions = new RedisCluster("sessions", {
 *   shards: 3, replicasPerShard: 1, vendor: "redis", maxMemory: "1gb",
 *   flavor: "m1.small", image: "debian-12", network: "private", volume: { size: 10 },
 *   access: { user: "debian", privateKey: new pulumi.Config().requireSecret("privateKey") },
 *   allowedCidrs: ["192.0.2.0/24"],
 *   configuration: { "maxmemory-policy": "allkeys-lru" },
 * });
 * export const { endpoints, password, caCertificate } = sessions;
 * ```
 */
export class RedisCluster extends pulumi.ComponentResource {
  /** Names of the members, `NAME-SHARD-NUMBER`; they never change. */
  declare readonly members: pulumi.Output<string[]>;
  /** Addresses of the members, in the same order. */
  declare readonly addresses: pulumi.Output<string[]>;
  /** `address:port` of each member, for clients that know clusters: any of them tells where the others are. */
  declare readonly endpoints: pulumi.Output<string[]>;
  /** A URL of the first member with the password: a client learns of the others from it. Secret. */
  declare readonly connectionString: pulumi.Output<string>;
  /** Password of the user `default`, the present one: as it was given, or generated. Secret. */
  declare readonly password: pulumi.Output<string>;
  /**
   * The authorities that are trusted, in PEM, first the one that signs the members' certificates: with them clients
   * verify whom they talk to.
   */
  declare readonly caCertificate: pulumi.Output<string>;
  /** The members of each shard, by its number. */
  declare readonly shards: pulumi.Output<Record<string, string[]>>;
  /**
   * What each member was when it was last looked at: `primary` or `replica`. A failover changes it, and the next look
   * shows that.
   */
  declare readonly roles: pulumi.Output<Record<string, string>>;
  /** The last change: its title, and its steps in order. */
  declare readonly plan: pulumi.Output<Record<string, string[]>>;
  /**
   * The result of the last `pulumi up` or refresh, not the cluster's health now: `ready`, `degraded` (a member needs
   * attention), `unreachable` (no member was reached) or `failed` (the last run did not finish).
   */
  declare readonly status: pulumi.Output<string>;
  /**
   * What the cloud has not kept of `locality` and `availabilityZones`, as Nova last told where the servers are; nothing
   * where there is no access to it.
   */
  declare readonly warnings: pulumi.Output<string[]>;
  /** By member name the availability zone that its server is in, as Nova says. */
  declare readonly zones: pulumi.Output<Record<string, string>>;
  /** By member name the type that its volume has, as Cinder says. */
  declare readonly volumeTypes: pulumi.Output<Record<string, string>>;
  /** The cluster as a Mermaid diagram. */
  declare readonly topology: pulumi.Output<string>;
  /** Ids of the Nova server groups, one a shard, that keep a shard's members on different hosts. */
  declare readonly serverGroupIds: pulumi.Output<string[]>;
  /** Id of the Neutron security group of the members, for rules of your own. */
  declare readonly securityGroupId: pulumi.Output<string>;

  /**
   * Registers the servers, ports and volumes of a cluster, and the cluster itself. Arguments that are wrong are refused
   * before anything is registered, all of one kind at once.
   * @param name Of the cluster. Its members are named after it, `sessions-1-1` and so on, for ever: lower-case letters,
   * digits and dashes, a letter first, 51 at most.
   * @param args What the cluster should be.
   * @param opts Pulumi's own options of a component, such as `provider`, for a certain cloud.
   * @throws `pulumi.RunError` that names each wrong argument of one kind, its rule, what was given and the way forward.
   */
  constructor(name: string, args: RedisClusterArgs, opts?: pulumi.ComponentResourceOptions) {
    const clusterName = clusterNameOf(name, opts?.aliases);
    const late = opts?.urn ? [] : refuseArguments(clusterName, args, kind);
    const given = opts?.urn ? args : { ...sealed(args), password: args.password && pulumi.secret(args.password) };
    super("pulumi-openstack-datastores:index:RedisCluster", name, given, movable(opts));
    if (opts?.urn) return;
    const { vendor, version, configuration = {}, maxMemory, persistence, clientCommands } = given;
    const places = placesOf(clusterName, args);
    const common = createCluster({
      name: clusterName,
      resource: name,
      component: this,
      places,
      args: given,
      port,
      own: {
        datastore: "redis",
        options: { vendor, version, configuration, maxMemory, persistence, clientCommands },
        rootPassword: given.password,
      },
      late,
    });
    const outputs = {
      ...common.outputs,
      connectionString: common.urlOf(
        ([first], password) => `rediss://default:${encodeURIComponent(password)}@${first}`,
      ),
      password: common.password,
      shards: pulumi.output(shardsIn(clusterName, args.shards, places)),
      roles: common.cluster.seen.apply(skipMissing(rolesIn)),
      serverGroupIds: pulumi.all(common.serverGroupIds),
    };
    Object.assign(this, outputs);
    this.registerOutputs(outputs);
  }
}

/** The members of each shard, by its number. */
const shardsIn = (name: string, shards: number, places: Place[]): Record<string, string[]> =>
  Object.fromEntries(
    Array.from({ length: shards }, (_, index) => {
      const members = places.filter(({ group }) => group === `${name}-${index + 1}`);
      return [`${index + 1}`, members.map((place) => place.name)];
    }),
  );

/** The role of each member of which one was seen. */
const rolesIn = (seen: Record<string, { role?: string }>): Record<string, string> =>
  Object.fromEntries(Object.entries(seen).flatMap(([member, { role }]) => (role ? [[member, role]] : [])));

/**
 * Where each member is to be. A member's name tells its shard for ever, whichever member is the shard's primary.
 * Neighbours of a shard are in different zones, and so are the first members of shards.
 */
function placesOf(cluster: string, args: RedisClusterArgs): Place[] {
  const { shards, replicasPerShard = 1, without = [] } = args;
  return Array.from({ length: shards }, (_, index) => {
    const group = `${cluster}-${index + 1}`;
    const places = Array.from({ length: replicasPerShard + 1 + without.length }, (__, number) => ({
      name: `${group}-${number + 1}`,
      turn: index + number,
      group,
    }));
    return places.filter(({ name }) => !without.includes(name)).slice(0, replicasPerShard + 1);
  }).flat();
}

const kind: Kind<RedisClusterArgs> = {
  size: ["shards", "replicasPerShard"],
  own: [
    "vendor",
    "version",
    "configuration",
    "maxMemory",
    "persistence",
    "clientCommands",
    "password",
    "formerPasswords",
    "packages",
  ],
  wrongTogether: wrongReplicas,
  membersOf: (cluster, args) => placesOf(cluster, args).map(({ name }) => name),
  namingOf: (cluster) => ({
    words: `${cluster}-1-1, ${cluster}-1-2, ${cluster}-2-1 and so on`,
    pattern: new RegExp(`^${cluster}-[1-9][0-9]*-[1-9][0-9]*$`),
  }),
};

/** Refuses shards without a replica, unless `allowUnsafe` names that risk. */
function wrongReplicas({ replicasPerShard = 1, allowUnsafe = [] }: RedisClusterArgs): string[] {
  if (replicasPerShard > 0 || allowUnsafe.includes(Unsafe.NoReplicas)) return [];
  return [
    `replicasPerShard must be at least 1; it is 0, so a shard is away while its one server is, and its keys are lost with its volume. To take that risk, name it: allowUnsafe: ["${Unsafe.NoReplicas}"]`,
  ];
}
