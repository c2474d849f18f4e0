import * as pulumi from "@pulumi/pulumi";
import { movable } from "./aliases";
import { Unsafe, type ClusterArgs } from "./arguments";
import { createCluster, sealed } from "./cluster";
import { clusterNameOf } from "./name";
import { numbered, placesOf } from "./numbered";
import { refuseArguments, type Kind } from "./refusals";
import { refuseAll } from "./rules";

const port = 3306;

/** Builds of Galera. */
export const GaleraVendor = {
  /** MariaDB and its own Galera library, from Debian's packages. */
  MariaDB: "mariadb",
  /** Percona XtraDB Cluster, from Percona's own repository or `packages`. It was tested with a stand-in only. */
  Percona: "percona",
} as const;
export type GaleraVendor = (typeof GaleraVendor)[keyof typeof GaleraVendor];

/** A person's decision on how a cluster that is down goes on. */
export interface RecoveryArgs {
  /** The member from whose data it goes on, such as `orders-2`: a wanted one, or one that has still to leave. */
  from: string;
  /**
   * What the refusal calls that which was seen: 12 hex digits. Of anything else that is seen the decision is refused.
   */
  evidence: string;
}

/**
 * For each kind of client the string that it takes. Where a string ends, the name of a database may follow. Each needs
 * `caCertificate` beside it, to verify who answers. They begin with the first member, so that all write to the same
 * one.
 */
export interface ConnectionStrings {
  /** A URL as `mysql2` of npm takes it, and most that ask for a MySQL URL. */
  mysql2: string;
  /** A URL as `mariadb` of npm takes it, which wants the name of a database. */
  mariadb: string;
  /** A URL as SQLAlchemy takes it, with PyMySQL. */
  sqlalchemy: string;
  /** A URL as MariaDB Connector/J takes it: it has all members, and no password, which JDBC is given by itself. */
  jdbc: string;
}

/** Arguments of a Galera cluster. Of one that exists a change of `vendor` is refused, too. */
export interface GaleraClusterArgs extends ClusterArgs {
  /**
   * How many servers: odd and at least three, so that one may fail; another number is a risk to name in `allowUnsafe`.
   */
  members: number;
  /** Which build of Galera. */
  vendor: GaleraVendor;
  /**
   * Major version, such as `10.11`. Default: what the image's package sources offer. Of a cluster that exists it
   * becomes `11.4` or `11.8`, with an `image` that has it in the same change: one member at a time, as
   * https://mariadb.com/docs/galera-cluster/galera-management/upgrading-galera-cluster says. Another way, and any to an
   * older version, is refused.
   */
  version?: pulumi.Input<string>;
  /**
   * Options of the `[mysqld]` section, as they stand in an option file: `{ max_connections: 500, slow_query_log: true
   * }`; an empty text for a flag without a value. Galera's own are parts of one text: `{ wsrep_provider_options:
   * "gcs.fc_limit=256; gcs.fc_factor=0.8" }`. Those that the package decides (`datadir`, …) are refused, each with the
   * reason. Of a cluster that runs a change is made live where MariaDB takes it so, for connections from then on; for
   * others the members are restarted, one at a time. The preview says of each which it is. `innodb_page_size` and
   * `lower_case_table_names` count when the cluster is made, and stay.
   */
  // eslint-disable-next-line @typescript-eslint/no-explicit-any -- Pulumi's analyzer reads no union of types; what is no setting's value is refused by name
  configuration?: Record<string, any>;
  /**
   * How much room each member's volume has for the last writes, which a member that was away gets instead of all data:
   * `512M`, `2G`; Galera's `gcache.size`. Another one restarts the members, one at a time. At most half of the volume.
   * Default: Galera's own, 128 MiB.
   */
  gcacheSize?: pulumi.Input<string>;
  /**
   * From whose data a cluster that is down is started, where it refuses to choose: a refusal prints what to write, and
   * the preview says what is set aside of the others' data, which stay on their volumes. It counts only for what was
   * seen then, and not once the cluster runs. Default: none.
   */
  recovery?: RecoveryArgs;
  /**
   * Password of `root` for clients, over TLS: 8 to 200 characters. With another one the former ends for new
   * connections, unless `formerPasswords` has it. Default: generated, and kept in the state.
   */
  rootPassword?: pulumi.Input<string>;
  /**
   * Up to 3 passwords of `root` that work beside the present one, while clients change over; taken out, they end for
   * new connections. Default: none.
   */
  formerPasswords?: pulumi.Input<pulumi.Input<string>[]>;
}

/**
 * A synchronous multi-master MariaDB cluster: each member holds all data and takes reads and writes.
 * Replication, state transfer and clients use TLS from the first start.
 *
 * @example
 * ```ts
 * const orders = new GaleraCluster("orders", {
 *   members: 3, vendor: "mariadb",
 *   flavor: "m1.small", image: "debian-12", network: "private", volume: { size: 100 },
 *   access: { user: "debian", privateKey: new pulumi.Config().requireSecret("privateKey") },
 *   allowedCidrs: ["192.0.2.0/24"],
 *   configuration: { max_connections: 500 },
 * });
 * export const { endpoints, rootPassword, caCertificate } = orders;
 * ```
 */
export class GaleraCluster extends pulumi.ComponentResource {
  /** Names of the members; they never change. */
  declare readonly members: pulumi.Output<string[]>;
  /** Addresses of the members, in the same order. */
  declare readonly addresses: pulumi.Output<string[]>;
  /** `address:port` of each member, for clients. */
  declare readonly endpoints: pulumi.Output<string[]>;
  /**
   * A URL with all endpoints and the administrator's password. Few clients take several: see `connectionStrings`.
   * Secret.
   */
  declare readonly connectionString: pulumi.Output<string>;
  /** For each kind of client the string that it takes, such as `connectionStrings.mysql2`. Secret. */
  declare readonly connectionStrings: pulumi.Output<ConnectionStrings>;
  /** Password of `root` for clients, the present one: as it was given, or generated. Secret. */
  declare readonly rootPassword: pulumi.Output<string>;
  /**
   * The authorities that are trusted, in PEM, first the one that signs the members' certificates: with them clients
   * verify whom they talk to.
   */
  declare readonly caCertificate: pulumi.Output<string>;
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
  /** Id of the Nova server group that spreads the members over hosts. */
  declare readonly serverGroupId: pulumi.Output<string>;
  /** Id of the Neutron security group of the members, for rules of your own. */
  declare readonly securityGroupId: pulumi.Output<string>;

  /**
   * Registers the servers, ports and volumes of a cluster, and the cluster itself. Arguments that are wrong are refused
   * before anything is registered, all of one kind at once: first what each must be, then what does not go together,
   * then the key. What only the provider or the guests can tell is refused in a preview, or when `pulumi up` looks at
   * the guests.
   * @param name Of the cluster. Its members are named after it, `orders-1` and so on, for ever: lower-case letters,
   * digits and dashes, a letter first, 51 at most.
   * @param args What the cluster should be.
   * @param opts Pulumi's own options of a component, such as `provider`, for a certain cloud.
   * @throws `pulumi.RunError` that names each wrong argument of one kind, its rule, what was given and the way forward.
   */
  constructor(name: string, args: GaleraClusterArgs, opts?: pulumi.ComponentResourceOptions) {
    const clusterName = clusterNameOf(name, opts?.aliases);
    const late = opts?.urn ? [] : refuseWrong(clusterName, args);
    const given = opts?.urn
      ? args
      : { ...sealed(args), rootPassword: args.rootPassword && pulumi.secret(args.rootPassword) };
    super("pulumi-openstack-datastores:index:GaleraCluster", name, given, movable(opts));
    if (opts?.urn) return;
    const { vendor, version, configuration = {}, gcacheSize, rootPassword, recovery } = given;
    const common = createCluster({
      name: clusterName,
      resource: name,
      component: this,
      places: placesOf(clusterName, args),
      args: given,
      port,
      own: {
        datastore: "galera",
        options: { vendor, version, configuration, gcacheSize },
        rootPassword,
        recovery: recovery && { from: recovery.from, evidence: recovery.evidence },
      },
      late,
    });
    const outputs = {
      ...common.outputs,
      connectionString: common.urlOf(
        (all, password) => `mysql://root:${encodeURIComponent(password)}@${all.join(",")}/?ssl-mode=REQUIRED`,
      ),
      connectionStrings: common.urlOf(connectionStrings),
      rootPassword: common.password,
      serverGroupId: common.serverGroupIds[0]!,
    };
    Object.assign(this, outputs);
    this.registerOutputs(outputs);
  }
}

/** For each kind of client the string that it takes. */
export function connectionStrings(endpoints: string[], password: string): ConnectionStrings {
  const [first] = endpoints;
  const url = (scheme: string, encoded: string) => `${scheme}://root:${encoded}@${first}/`;
  const plain = encodeURIComponent(password);
  return {
    mysql2: url("mysql", plain),
    mariadb: url("mariadb", plain),
    // PyMySQL sends a password's characters as Latin-1, and MariaDB knows it as UTF-8: so each byte of that is a
    // character here.
    sqlalchemy: url("mysql+pymysql", encodeURIComponent(Buffer.from(password).toString("latin1"))),
    // Connector/J decodes nothing: a password with `&` would end in the middle.
    jdbc: `jdbc:mariadb:sequential://${endpoints.join(",")}/`,
  };
}

const kind: Kind<GaleraClusterArgs> = {
  ...numbered,
  own: ["vendor", "version", "configuration", "gcacheSize", "recovery", "rootPassword", "formerPasswords", "packages"],
  wrongTogether: (args) => [...wrongCount(args), ...wrongCacheSize(args), ...wrongFormerPasswords(args)],
};

/** Throws, with every argument that is wrong. What is known only later is checked then, by what is returned. */
export function refuseWrong(cluster: string, args: GaleraClusterArgs): pulumi.Output<void>[] {
  const late = refuseArguments(cluster, args, kind);
  const cacheFits = pulumi
    .all([args.gcacheSize, args.volume.size])
    .apply(([size, volume]) =>
      refuseAll(cluster, leavesRoom(size, volume) ? [] : [`${halfOfVolume}: lower it, or raise volume.size`]),
    );
  return [...late, cacheFits];
}

/** Refuses more passwords than Percona's server keeps of an account. */
function wrongFormerPasswords({ vendor, formerPasswords }: GaleraClusterArgs): string[] {
  const count = Array.isArray(formerPasswords) ? formerPasswords.length : 0;
  return vendor === GaleraVendor.Percona && count > 1
    ? [
        `formerPasswords has one password at most with Percona, whose server keeps two; it has ${count}: drop the oldest`,
      ]
    : [];
}

/** Refuses a number of members that is a risk, unless `allowUnsafe` names that risk. */
function wrongCount({ members, allowUnsafe = [] }: GaleraClusterArgs): string[] {
  const risk = riskOf(members);
  if (risk === undefined || allowUnsafe.includes(risk)) return [];
  return [
    `members must be odd and at least 3; it is ${members}, so ${lossOf(members)}. To take that risk, name it: allowUnsafe: ["${risk}"]`,
  ];
}

/** The word in `allowUnsafe` for the risk of this number of members. */
function riskOf(members: number): Unsafe | undefined {
  if (members < 3) return Unsafe.UnderThreeMembers;
  return members % 2 === 0 ? Unsafe.EvenMembers : undefined;
}

/** What this number of members cannot bear. */
function lossOf(members: number): string {
  if (members === 1) return "all is lost with its one server";
  if (members === 2) return "when one fails the other stops too, for one of two is no majority";
  return `no more failures are survived than with ${members - 1}, and a network cut in the middle stops both halves`;
}

const halfOfVolume = "gcacheSize is at most half of the volume, for the data lie beside it";

const wrongCacheSize = ({ gcacheSize, volume }: GaleraClusterArgs): string[] =>
  leavesRoom(gcacheSize, volume.size)
    ? []
    : [`${halfOfVolume}; it is ${String(gcacheSize)} of ${String(volume.size)} GiB: lower it, or raise volume.size`];

/**
 * Whether a cache of this size leaves half of a volume to the data. True also where one of the two is not known yet, or
 * where the size is not in Galera's words, which the provider refuses.
 */
const leavesRoom = (size: unknown, volume: unknown): boolean =>
  typeof size !== "string" ||
  !/^\d+[MG]$/.test(size) ||
  typeof volume !== "number" ||
  parseInt(size, 10) / (size.endsWith("M") ? 1024 : 1) <= volume / 2;
