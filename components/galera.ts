import * as pulumi from "@pulumi/pulumi";
import { urlCredentialsOf, type Login } from "./accounts";
import { withInheritedAliases } from "./aliases";
import { withDynamicProvider } from "./dynamicProvider";
import { Unsafe, type ClusterArgs } from "./arguments";
import type { RegionOutputs } from "./regions";
import { createCluster, markCommonArgsAsSecret } from "./cluster";
import type { EndpointArgs } from "./endpoint";
import { permanentClusterNameOf } from "./name";
import { defaultMemberCount, numberedMemberValidation, placeNumberedMembers } from "./numbered";
import { validateClusterArguments, type ClusterValidation } from "./validation";
import { throwIfErrors } from "./rules";

const port = 3306;

/** The supported Galera distributions. */
export const GaleraVendor = {
  /** MariaDB with its Galera library, from Debian's packages. */
  MariaDB: "mariadb",
  /** Percona XtraDB Cluster, from Percona's repository or `packages`. Tested only against a stand-in for Percona. */
  Percona: "percona",
} as const;
export type GaleraVendor = (typeof GaleraVendor)[keyof typeof GaleraVendor];

/**
 * Your decision on how to recover a cluster that is down. When the package cannot decide safely, `pulumi up` fails with
 * an error that prints the values for `from` and `evidence`.
 */
export interface RecoveryArgs {
  /**
   * Name of the member from whose data the cluster is recovered, such as `orders-2`. This may be a member that is being
   * removed.
   */
  from: string;
  /**
   * A fingerprint of the members' state: the 12 hex digits printed in the error that asked for `recovery`. If the state
   * has changed since then, the recovery is refused and a new fingerprint is printed.
   */
  evidence: string;
}

/**
 * Connection strings for common clients. You can append a database name to each. Clients also need `caCertificate` to
 * verify the server. Every string has the one endpoint or prefers the first member, so that all clients write to the same member.
 */
export interface ConnectionStrings {
  /** URL for the npm package `mysql2`, and for most other clients that accept a MySQL URL. */
  mysql2: string;
  /** URL for the npm package `mariadb`, which requires a database name to be appended. */
  mariadb: string;
  /** URL for SQLAlchemy with PyMySQL. */
  sqlalchemy: string;
  /** URL for MariaDB Connector/J. It lists all members and has no password; pass the password to JDBC separately. */
  jdbc: string;
}

/** The login of a declared user of a Galera cluster. */
export interface GaleraUser {
  /** The given or generated password. */
  password: string;
  /** A URL for each kind of client. It names the first of the user's databases in alphabetical order. */
  connectionStrings: ConnectionStrings;
}

/** Arguments of a Galera cluster. */
export interface GaleraClusterArgs extends ClusterArgs {
  /**
   * Number of members: odd and at least 3, so that one can fail. For any other number, accept the risk in
   * `allowUnsafe`.
   *
   * @default `3`
   */
  members?: number;
  /**
   * The Galera distribution to install. It cannot change after the cluster is created.
   *
   * @default `"mariadb"`
   */
  vendor?: GaleraVendor;
  /**
   * Major version, such as `"10.11"`. To upgrade MariaDB to `"11.4"` or `"11.8"`, or Percona to `"8.4"`, change
   * `version` and `image` in the same update. Members are upgraded one at a time, as described in
   * https://mariadb.com/docs/galera-cluster/galera-management/upgrading-galera-cluster. Downgrades and unsupported
   * upgrade paths are refused.
   *
   * @default The version that the image's package sources offer. For Percona, 8.4 if those sources lack it.
   */
  version?: pulumi.Input<string>;
  /**
   * Server options, as in the `[mysqld]` section of an option file:
   * `{ max_connections: 500, slow_query_log: true }`. Use an empty string for a flag without a value.
   * Galera's options go in one string: `{ wsrep_provider_options: "gcs.fc_limit=256; gcs.fc_factor=0.8" }`.
   * Options that the package manages, such as `datadir`, are refused with the reason.
   *
   * A change to a dynamic option applies to new connections without a restart. Other changes restart the members one at
   * a time. The preview shows which applies. `innodb_page_size` and `lower_case_table_names` cannot change after the
   * cluster is created.
   *
   * @default `{}`
   */
  // eslint-disable-next-line @typescript-eslint/no-explicit-any -- Pulumi's analyzer does not support union types; invalid values are refused at run time
  configuration?: Record<string, any>;
  /**
   * Space on each volume for recent writes (Galera's `gcache.size`), such as `"512M"` or `"2G"`; at most half of the
   * volume. A member that was down receives the writes it missed from this cache instead of a full state transfer.
   * Changing it restarts the members, one at a time.
   *
   * @default A twentieth of the volume, from 128 MiB to 4 GiB. Without `tuning`, 128 MiB.
   */
  gcacheSize?: pulumi.Input<string>;
  /**
   * The member from which to bootstrap a cluster that is down. Set it only when `pulumi up` refuses to choose a member,
   * and copy the value from that error.
   *
   * The recovery may have to set other members' data aside. Their data directories are then renamed and stay on their
   * volumes. The preview lists those members.
   *
   * The value is valid only while the members are in the state that the error described. It has no effect once the
   * cluster is running.
   *
   * @default Not set.
   */
  recovery?: RecoveryArgs;
  /**
   * Password of `root` for clients, 8 to 200 characters, accepted over TLS only. After a change, new connections cannot
   * use the previous password unless `formerPasswords` lists it.
   *
   * @default A generated password, stored in Pulumi's state.
   */
  rootPassword?: pulumi.Input<string>;
  /**
   * Up to 3 previous passwords of `root` (1 with Percona) that remain valid while clients switch to the new one. New
   * connections cannot use a password once it is removed from the list.
   *
   * @default `[]`
   */
  formerPasswords?: pulumi.Input<pulumi.Input<string>[]>;
  /**
   * One address for all clients, which moves to another member when its member stops or fails. The connection strings
   * then use it. The network must permit Neutron's allowed address pairs.
   *
   * @default No endpoint.
   */
  endpoint?: EndpointArgs;
}

/**
 * A MariaDB or Percona XtraDB cluster with synchronous replication. Each member holds all data and accepts reads and
 * writes. Replication, state transfers and client connections use TLS from the first start.
 *
 * @example
 * ```ts
 * const orders = new GaleraCluster("orders", {
 *   members: 3, vendor: "mariadb",
 *   flavor: "m1.small", image: "debian-12", network: "private", volume: { size: 100 },
 *   allowedCidrs: ["192.0.2.0/24"],
 *   configuration: { max_connections: 500 },
 * });
 * export const { endpoints, rootPassword, caCertificate } = orders;
 * ```
 */
export class GaleraCluster extends pulumi.ComponentResource {
  /** Names of the members. A member's name never changes. */
  declare readonly members: pulumi.Output<string[]>;
  /** IPv4 addresses of the members, in the order of `members`. */
  declare readonly addresses: pulumi.Output<string[]>;
  /** `address:port` of each member, for clients. */
  declare readonly endpoints: pulumi.Output<string[]>;
  /** `address:port` of the one endpoint. Not set without the argument `endpoint`. */
  declare readonly endpoint: pulumi.Output<string | undefined>;
  /**
   * A URL with all endpoints and the password of `root`. Few clients accept several hosts in a URL, so prefer
   * `connectionStrings`. Secret.
   */
  declare readonly connectionString: pulumi.Output<string>;
  /** A URL for each kind of client, such as `connectionStrings.mysql2`. Secret. */
  declare readonly connectionStrings: pulumi.Output<ConnectionStrings>;
  /** Current password of `root` for clients, whether given or generated. Secret. */
  declare readonly rootPassword: pulumi.Output<string>;
  /** The login of each declared user, by name. Secret. */
  declare readonly users: pulumi.Output<Record<string, GaleraUser>>;
  /** A Prometheus configuration that scrapes all members. Not set without `metrics`. Secret. */
  declare readonly scrapeConfig: pulumi.Output<string | undefined>;
  /** PEM bundle of the trusted CA certificates, with which clients verify the members. The signing CA comes first. */
  declare readonly caCertificate: pulumi.Output<string>;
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
  /** Id of the Nova server group that applies `locality` to the members. */
  declare readonly serverGroupId: pulumi.Output<string>;
  /** Id of the members' Neutron security group, to which you can add your own rules. */
  declare readonly securityGroupId: pulumi.Output<string>;

  /**
   * Registers the cluster with its servers, ports and volumes. Invalid arguments are refused before anything is
   * registered. Checks that need the cloud or the servers run later, in the preview or the update.
   *
   * @param name Name of the cluster: at most 51 lower-case letters, digits and dashes, starting with a letter. Member
   * names, such as `orders-1`, are derived from it and never change.
   * @param args Desired configuration of the cluster.
   * @param opts Pulumi's component options, such as `provider` to select a cloud.
   * @throws `pulumi.RunError` if arguments are invalid. The message lists them, each with the rule that it breaks.
   */
  constructor(name: string, args: GaleraClusterArgs, opts?: pulumi.ComponentResourceOptions) {
    const clusterName = permanentClusterNameOf(name, opts?.aliases);
    const deferredChecks = opts?.urn ? [] : validateGaleraArguments(clusterName, args);
    const securedArgs = opts?.urn
      ? args
      : { ...markCommonArgsAsSecret(args), rootPassword: args.rootPassword && pulumi.secret(args.rootPassword) };
    super(
      "pulumi-openstack-datastores:index:GaleraCluster",
      name,
      securedArgs,
      withDynamicProvider(withInheritedAliases(opts)),
    );
    if (opts?.urn) return;
    const { vendor = GaleraVendor.MariaDB, version, configuration = {}, gcacheSize, recovery } = securedArgs;
    const common = createCluster({
      name: clusterName,
      resource: name,
      component: this,
      places: placeNumberedMembers(clusterName, args),
      args: securedArgs,
      port,
      typeSpecific: {
        datastore: "galera",
        options: { vendor, version, configuration, gcacheSize, ...impliedOptionsOf(args) },
        rootPassword: securedArgs.rootPassword,
        recovery: recovery && { from: recovery.from, evidence: recovery.evidence },
      },
      deferredChecks,
    });
    const outputs = {
      ...common.outputs,
      users: common.usersOf((endpoints, login) => ({
        connectionStrings: buildUserConnectionStrings(endpoints, login),
      })),
      connectionString: common.urlOf(
        (endpoints, password) =>
          `mysql://root:${encodeURIComponent(password)}@${endpoints.join(",")}/?ssl-mode=REQUIRED`,
      ),
      connectionStrings: common.urlOf(buildConnectionStrings),
      endpoint: common.endpoint,
      rootPassword: common.password,
      serverGroupId: common.serverGroupIds[0]!,
    };
    Object.assign(this, outputs);
    this.registerOutputs(outputs);
  }
}

/** Each option is absent unless it is needed, so clusters without these features keep their stored inputs. */
const impliedOptionsOf = ({ backup, vendor, endpoint, regions }: GaleraClusterArgs) => ({
  binaryLog: (backup !== undefined && backup.pointInTimeDays !== 0 && vendor !== GaleraVendor.Percona) || undefined,
  hasEndpoint: endpoint && true,
  spansRegions: regions && true,
});

/** Returns a connection string of `root` for each kind of client. */
export const buildConnectionStrings = (endpoints: string[], password: string): ConnectionStrings =>
  buildUserConnectionStrings(endpoints, { user: "root", password, database: "" });

function buildUserConnectionStrings(endpoints: string[], { user, password, database }: Login): ConnectionStrings {
  const url = (scheme: string, secret: string) =>
    `${scheme}://${urlCredentialsOf({ user, password: secret })}@${endpoints[0]}/${encodeURIComponent(database)}`;
  return {
    mysql2: url("mysql", password),
    mariadb: url("mariadb", password),
    // PyMySQL encodes a password as Latin-1, but MariaDB stored it as UTF-8. So write each UTF-8 byte as one Latin-1
    // character.
    sqlalchemy: url("mysql+pymysql", Buffer.from(password).toString("latin1")),
    // Omit the password: Connector/J does not URL-decode, so it would truncate a password that contains `&`.
    jdbc: `jdbc:mariadb:sequential://${endpoints.join(",")}/${database}`,
  };
}

const validation: ClusterValidation<GaleraClusterArgs> = {
  ...numberedMemberValidation,
  ownArguments: [
    "vendor",
    "version",
    "configuration",
    "gcacheSize",
    "recovery",
    "rootPassword",
    "formerPasswords",
    "endpoint",
    "packages",
  ],
  combinationErrors: (args) => [...memberCountErrors(args), ...gcacheSizeErrors(args), ...formerPasswordErrors(args)],
};

/**
 * Validates a Galera cluster's arguments, and throws an error that lists the invalid ones. Arguments that are
 * unresolved Outputs are validated later, by the Outputs that this function returns.
 */
export function validateGaleraArguments(cluster: string, args: GaleraClusterArgs): pulumi.Output<void>[] {
  const deferredChecks = validateClusterArguments(cluster, args, validation);
  const gcacheCheck = pulumi
    .all([args.gcacheSize, args.volume.size])
    .apply(([size, volume]) =>
      throwIfErrors(
        cluster,
        gcacheFitsVolume(size, volume) ? [] : [`${gcacheSizeRule}. Lower it, or raise volume.size`],
      ),
    );
  return [...deferredChecks, gcacheCheck];
}

/** Returns an error if `formerPasswords` lists more passwords than Percona can keep for an account. */
function formerPasswordErrors({ vendor, formerPasswords }: GaleraClusterArgs): string[] {
  const count = Array.isArray(formerPasswords) ? formerPasswords.length : 0;
  return vendor === GaleraVendor.Percona && count > 1
    ? [
        `formerPasswords must have at most 1 password, because Percona keeps only two per account; it has ${count}. Remove the oldest`,
      ]
    : [];
}

/** Returns an error for an unsafe number of members, unless `allowUnsafe` accepts that risk. */
function memberCountErrors({ members = defaultMemberCount, allowUnsafe = [] }: GaleraClusterArgs): string[] {
  const risk = riskOf(members);
  if (risk === undefined || allowUnsafe.includes(risk)) return [];
  return [
    `members must be odd and at least 3; it is ${members}, so ${describeRisk(members)}. To accept this risk, set allowUnsafe: ["${risk}"]`,
  ];
}

/** Returns the `allowUnsafe` value that this number of members requires, if any. */
function riskOf(members: number): Unsafe | undefined {
  if (members < 3) return Unsafe.UnderThreeMembers;
  return members % 2 === 0 ? Unsafe.EvenMembers : undefined;
}

/** Describes the risk of running this number of members. */
function describeRisk(members: number): string {
  if (members === 1) return "losing the only server loses the whole cluster";
  if (members === 2) return "if one member fails, the other loses quorum and stops too";
  return `the cluster tolerates no more failures than with ${members - 1}, and an even network split stops both halves`;
}

const gcacheSizeRule = "gcacheSize must be at most half of the volume, which also holds the data";

const gcacheSizeErrors = ({ gcacheSize, volume }: GaleraClusterArgs): string[] =>
  gcacheFitsVolume(gcacheSize, volume.size)
    ? []
    : [`${gcacheSizeRule}; it is ${String(gcacheSize)} of ${String(volume.size)} GiB. Lower it, or raise volume.size`];

/**
 * Checks whether a gcache of this size leaves at least half of the volume for data. Returns true if the gcache size or
 * the volume size is not yet known. A malformed gcache size passes too, because the provider refuses it later.
 */
const gcacheFitsVolume = (size: unknown, volume: unknown): boolean =>
  typeof size !== "string" ||
  !/^\d+[MG]$/.test(size) ||
  typeof volume !== "number" ||
  parseInt(size, 10) / (size.endsWith("M") ? 1024 : 1) <= volume / 2;
