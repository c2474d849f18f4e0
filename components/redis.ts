import * as pulumi from "@pulumi/pulumi";
import { urlCredentialsOf, type UserWithUrl } from "./accounts";
import { withInheritedAliases } from "./aliases";
import { withDynamicProvider } from "./dynamicProvider";
import { Unsafe, type ClusterArgs } from "./arguments";
import type { RegionOutputs } from "./regions";
import { createCluster, markCommonArgsAsSecret } from "./cluster";
import { permanentClusterNameOf } from "./name";
import { skipIfInputUndefined } from "./outputs";
import { validateClusterArguments, type ClusterValidation } from "./validation";
import type { MemberPlacement } from "./spec";

const port = 6379;
const defaultShardCount = 3;

/** The supported Redis-compatible servers. */
export const RedisVendor = {
  /** Redis, from Debian's packages. */
  Redis: "redis",
  /** Valkey, from Debian's packages. It requires Debian 13 or later. */
  Valkey: "valkey",
} as const;
export type RedisVendor = (typeof RedisVendor)[keyof typeof RedisVendor];

/** Persistence modes, which determine the writes that survive when all members of a shard lose power at once. */
export const Persistence = {
  /** All writes survive except those of the last second or two (`appendfsync everysec`). */
  EverySecond: "every-second",
  /** All acknowledged writes survive (`appendfsync always`). Each write waits for the disk. */
  Always: "always",
  /** Only the last snapshot survives. The `save` setting determines when snapshots are taken. */
  Snapshots: "snapshots",
} as const;
export type Persistence = (typeof Persistence)[keyof typeof Persistence];

/** Commands that clients can use only if `clientCommands.allow` lists them. */
export const ExtraCommand = {
  /** `FLUSHDB`, which deletes all keys on a server. */
  FlushDb: "flushdb",
  /** `FLUSHALL`, which deletes all keys on a server. */
  FlushAll: "flushall",
  /**
   * `RESTORE`, which creates a key from the output of `DUMP`. The server does not fully validate the data that a client
   * sends, unless you set `sanitize-dump-payload` to `clients`.
   */
  Restore: "restore",
} as const;
export type ExtraCommand = (typeof ExtraCommand)[keyof typeof ExtraCommand];

/** Changes to the set of commands that clients may use. Clients log in as the user `default`. */
export interface ClientCommandsArgs {
  /**
   * Commands that clients may use in addition to the standard set.
   *
   * @default `[]`
   */
  allow?: ExtraCommand[];
  /**
   * Commands (`keys`), subcommands (`script|flush`) and categories (`@scripting`) that clients may not use.
   *
   * @default `[]`
   */
  refuse?: string[];
}

/** Arguments of a Redis or Valkey cluster. */
export interface RedisClusterArgs extends ClusterArgs {
  /**
   * Number of shards, at least 3. Each shard has one primary, and a failover needs the votes of a majority of the
   * primaries.
   *
   * @default `3`
   */
  shards?: number;
  /**
   * Number of replicas of each primary. One of them takes over when the primary fails. For 0, accept the risk in
   * `allowUnsafe`.
   *
   * @default `1`
   */
  replicasPerShard?: number;
  /**
   * The server to install: Redis or Valkey. It cannot change after the cluster is created.
   *
   * @default `"redis"`
   */
  vendor?: RedisVendor;
  /**
   * Major version, such as `"7.0"`. To upgrade, change `version` and `image` in the same update. Replicas are upgraded
   * first, then each primary after a replica has taken over, as described in
   * https://redis.io/docs/latest/operate/oss_and_stack/install/upgrade/cluster. Downgrades, and upgrade paths that the
   * vendor has not tested, are refused.
   *
   * @default The version that the image's package sources offer.
   */
  version?: pulumi.Input<string>;
  /**
   * Settings as in `redis.conf`:
   * `{ "maxmemory-policy": "allkeys-lru", "maxmemory-samples": 10, "lazyfree-lazy-user-del": true }`.
   * Pass several values as one string: `{ "client-output-buffer-limit": "normal 0 0 0 pubsub 64mb 16mb 60" }`.
   * Settings that the package manages are refused, and so are their aliases.
   *
   * @default `{}`
   */
  // eslint-disable-next-line @typescript-eslint/no-explicit-any -- Pulumi's analyzer does not support union types; invalid values are refused at run time
  configuration?: Record<string, any>;
  /**
   * Memory limit for the keys on each member, in the format of `redis.conf`, such as `"512mb"`.
   *
   * @default Half of the member's memory. No limit without `tuning`, or with a `maxmemory-policy` that evicts keys.
   */
  maxMemory?: pulumi.Input<string>;
  /**
   * Persistence mode, which determines the writes that survive when all members of a shard lose power. It cannot change
   * after the cluster is created.
   *
   * @default `"every-second"`
   */
  persistence?: Persistence;
  /**
   * Password of the user `default` for clients, 8 to 200 characters, accepted over TLS only. After a change, new
   * connections cannot use the previous password unless `formerPasswords` lists it.
   *
   * @default A generated password, stored in Pulumi's state.
   */
  password?: pulumi.Input<string>;
  /**
   * Commands that clients may or may not use. Changes apply without a restart.
   *
   * `CONFIG` is not available, so libraries that call `CONFIG SET notify-keyspace-events`, such as Spring Session, need
   * that setting in `configuration`. `KEYS` blocks a server for about a second per million keys; refuse it if a server
   * has more than about ten million keys.
   *
   * @default Clients may use all commands on keys, and status commands such as `INFO`, `ROLE`, `CLIENT LIST` and
   * `SLOWLOG GET`. They may not stop, reconfigure or flush the cluster, or read its secrets.
   */
  clientCommands?: ClientCommandsArgs;
  /**
   * Up to 3 previous passwords of the user `default` that remain valid while clients switch to the new one. New
   * connections cannot use a password once it is removed from the list.
   *
   * @default `[]`
   */
  formerPasswords?: pulumi.Input<pulumi.Input<string>[]>;
}

/**
 * A Redis or Valkey cluster. Keys are divided among shards; each shard has one primary, which accepts writes, and
 * replicas of that primary. Replication, the cluster bus and client connections use TLS from the first start.
 *
 * @example
 * ```ts
 * const sessions = new RedisCluster("sessions", {
 *   shards: 3, replicasPerShard: 1, vendor: "redis", maxMemory: "1gb",
 *   flavor: "m1.small", image: "debian-12", network: "private", volume: { size: 10 },
 *   allowedCidrs: ["192.0.2.0/24"],
 *   configuration: { "maxmemory-policy": "allkeys-lru" },
 * });
 * export const { endpoints, password, caCertificate } = sessions;
 * ```
 */
export class RedisCluster extends pulumi.ComponentResource {
  /** Names of the members, `NAME-SHARD-NUMBER`; they never change. */
  declare readonly members: pulumi.Output<string[]>;
  /** IPv4 addresses of the members, in the order of `members`. */
  declare readonly addresses: pulumi.Output<string[]>;
  /** `address:port` of each member. A cluster-aware client can discover all members from any of them. */
  declare readonly endpoints: pulumi.Output<string[]>;
  /** A URL with the password and the first member, from which a client discovers the others. Secret. */
  declare readonly connectionString: pulumi.Output<string>;
  /** Current password of the user `default`, whether given or generated. Secret. */
  declare readonly password: pulumi.Output<string>;
  /** The login of each declared user, by name. Secret. */
  declare readonly users: pulumi.Output<Record<string, UserWithUrl>>;
  /** A Prometheus configuration that scrapes all members. Not set without `metrics`. Secret. */
  declare readonly scrapeConfig: pulumi.Output<string | undefined>;
  /** PEM bundle of the trusted CA certificates, with which clients verify the members. The signing CA comes first. */
  declare readonly caCertificate: pulumi.Output<string>;
  /** Members of each shard, by shard number. */
  declare readonly shards: pulumi.Output<Record<string, string[]>>;
  /** Role of each member as last observed: `primary` or `replica`. After a failover, `pulumi refresh` updates it. */
  declare readonly roles: pulumi.Output<Record<string, string>>;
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
  /** Cinder type of each member's volume, by member name. */
  declare readonly volumeTypes: pulumi.Output<Record<string, string>>;
  /** The cluster as a Mermaid diagram. */
  declare readonly topology: pulumi.Output<string>;
  /** Ids of the Nova server groups, one for each shard, that apply `locality` to the shard's members. */
  declare readonly serverGroupIds: pulumi.Output<string[]>;
  /** Id of the members' Neutron security group, to which you can add your own rules. */
  declare readonly securityGroupId: pulumi.Output<string>;

  /**
   * Registers the cluster with its servers, ports and volumes. Invalid arguments are refused before anything is
   * registered. Checks that need the cloud or the servers run later, in the preview or the update.
   *
   * @param name Name of the cluster: at most 51 lower-case letters, digits and dashes, starting with a letter. Member
   * names, such as `sessions-1-1`, are derived from it and never change.
   * @param args Desired configuration of the cluster.
   * @param opts Pulumi's component options, such as `provider` to select a cloud.
   * @throws `pulumi.RunError` if arguments are invalid. The message lists them, each with the rule that it breaks.
   */
  constructor(name: string, args: RedisClusterArgs, opts?: pulumi.ComponentResourceOptions) {
    const clusterName = permanentClusterNameOf(name, opts?.aliases);
    const deferredChecks = opts?.urn ? [] : validateClusterArguments(clusterName, args, validation);
    const securedArgs = opts?.urn
      ? args
      : { ...markCommonArgsAsSecret(args), password: args.password && pulumi.secret(args.password) };
    super(
      "pulumi-openstack-datastores:index:RedisCluster",
      name,
      securedArgs,
      withDynamicProvider(withInheritedAliases(opts)),
    );
    if (opts?.urn) return;
    const {
      vendor = RedisVendor.Redis,
      version,
      configuration = {},
      maxMemory,
      persistence,
      clientCommands,
    } = securedArgs;
    const places = memberPlacements(clusterName, args);
    const common = createCluster({
      name: clusterName,
      resource: name,
      component: this,
      places,
      args: securedArgs,
      port,
      typeSpecific: {
        datastore: "redis",
        options: { vendor, version, configuration, maxMemory, persistence, clientCommands },
        rootPassword: securedArgs.password,
      },
      deferredChecks,
    });
    const outputs = {
      ...common.outputs,
      users: common.usersOf(([first], login) => ({ connectionString: `rediss://${urlCredentialsOf(login)}@${first}` })),
      connectionString: common.urlOf(
        ([first], password) => `rediss://default:${encodeURIComponent(password)}@${first}`,
      ),
      password: common.password,
      shards: pulumi.output(membersByShard(clusterName, args.shards ?? defaultShardCount, places)),
      roles: common.cluster.seen.apply(skipIfInputUndefined(rolesByMember)),
      serverGroupIds: pulumi.all(common.serverGroupIds),
    };
    Object.assign(this, outputs);
    this.registerOutputs(outputs);
  }
}

/** Returns the members of each shard, by shard number. */
const membersByShard = (name: string, shards: number, places: MemberPlacement[]): Record<string, string[]> =>
  Object.fromEntries(
    Array.from({ length: shards }, (_, index) => {
      const members = places.filter(({ group }) => group === `${name}-${index + 1}`);
      return [`${index + 1}`, members.map((place) => place.name)];
    }),
  );

/** Returns the observed role of each member, omitting members whose role is unknown. */
const rolesByMember = (observed: Record<string, { role?: string }>): Record<string, string> =>
  Object.fromEntries(Object.entries(observed).flatMap(([member, { role }]) => (role ? [[member, role]] : [])));

/**
 * Returns the placement of each member. The members of a shard are assigned to zones round-robin. The starting zone
 * advances by one from each shard to the next.
 *
 * Members are named by shard number and not by role, so their names stay correct after a failover.
 */
function memberPlacements(cluster: string, args: RedisClusterArgs): MemberPlacement[] {
  const { shards = defaultShardCount, replicasPerShard = 1, without = [] } = args;
  return Array.from({ length: shards }, (_, index) => {
    const group = `${cluster}-${index + 1}`;
    const places = Array.from({ length: replicasPerShard + 1 + without.length }, (__, number) => ({
      name: `${group}-${number + 1}`,
      zoneIndex: index + number,
      group,
    }));
    return places.filter(({ name }) => !without.includes(name)).slice(0, replicasPerShard + 1);
  }).flat();
}

const validation: ClusterValidation<RedisClusterArgs> = {
  sizeArguments: ["shards", "replicasPerShard"],
  ownArguments: [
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
  combinationErrors: replicaCountErrors,
  membersOf: (cluster, args) => memberPlacements(cluster, args).map(({ name }) => name),
  namingOf: (cluster) => ({
    examples: `${cluster}-1-1, ${cluster}-1-2, ${cluster}-2-1 and so on`,
    pattern: new RegExp(`^${cluster}-[1-9][0-9]*-[1-9][0-9]*$`),
  }),
};

/** Returns an error for shards without replicas, unless `allowUnsafe` accepts that risk. */
function replicaCountErrors({ replicasPerShard = 1, allowUnsafe = [] }: RedisClusterArgs): string[] {
  if (replicasPerShard > 0 || allowUnsafe.includes(Unsafe.NoReplicas)) return [];
  return [
    `replicasPerShard must be at least 1; it is 0, so a shard is unavailable while its only server is down, and its keys are lost if its volume is lost. To accept this risk, set allowUnsafe: ["${Unsafe.NoReplicas}"]`,
  ];
}
