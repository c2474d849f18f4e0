import * as pulumi from "@pulumi/pulumi";
import { movable } from "./aliases";
import { Unsafe, type BasicClusterArgs, type ClusterArgs } from "./arguments";
import { createCluster, sealed } from "./cluster";
import type { RecoveryArgs } from "./galera";
import { clusterNameOf } from "./name";
import { memberNames, numbered, placesOf } from "./numbered";
import { refuseArguments, type Kind } from "./refusals";

const port = 5433;

/** Your own copy of Vertica's package: its licence lets nobody else hand it out. */
export interface VerticaPackagesArgs {
  /** The path of the `.deb` on the image, or an http(s) address from which each member fetches it. */
  deb: pulumi.Input<string>;
  /** What `sha256sum` prints of it: no other file is installed. Default: it is not checked. */
  sha256?: pulumi.Input<string>;
}

/** Arguments of a Vertica cluster in Enterprise mode. */
export interface VerticaClusterArgs extends BasicClusterArgs {
  /** How many members, each with one node: at least 3. More than 3 need a `license`. */
  members: number;
  /** Where the members get Vertica. */
  packages: VerticaPackagesArgs;
  /** The release of that package, such as `24.4.0-0`. Another one is an outage: all nodes stop for it together. */
  version: pulumi.Input<string>;
  /**
   * How many nodes may fail: each row is on one more than that. 1 needs three members, and 2 needs five. Default: the
   * most that `members` allows.
   */
  kSafety?: number;
  /** The text of your licence file. Default: the Community Edition's, for three nodes. */
  license?: pulumi.Input<string>;
  /** Configuration parameters of the database: `{ MaxClientSessions: 100 }`. One that you take out is cleared. */
  // eslint-disable-next-line @typescript-eslint/no-explicit-any -- Pulumi's analyzer reads no union of types; what is no parameter's value is refused by name
  configuration?: Record<string, any>;
  /** By member name, parameters of its node alone. They count before those of the database. Default: none. */
  // eslint-disable-next-line @typescript-eslint/no-explicit-any -- Pulumi's analyzer reads no union of types
  memberConfiguration?: Record<string, Record<string, any>>;
  /**
   * Password of the superuser `dbadmin`, over TLS: 8 to 100 printable ASCII characters. With another one the former ends
   * for new connections. Default: generated, and kept in the state.
   */
  dbadminPassword?: pulumi.Input<string>;
  /**
   * Your decision that a database which was not stopped in order starts from its last good epoch. Write it as the refusal
   * prints it: it counts for that epoch alone. Default: none.
   */
  recovery?: RecoveryArgs;
}

/**
 * A Vertica database in Enterprise mode: rows are dealt to members, and copied to their buddies. Clients use TLS and a
 * password. It was tested with a stand-in only, never with Vertica itself: keep no data in it that must last.
 *
 * @example
 * ```ts
 * const warehouse = new VerticaCluster("warehouse", {
 *   members: 3, version: "24.4.0-0", packages: { deb: "https://files.example.org/vertica_24.4.0-0_amd64.deb" },
 *   flavor: "m1.large", image: "debian-12", network: "private", volume: { size: 100 },
 *   access: { user: "debian", privateKey: new pulumi.Config().requireSecret("privateKey") },
 *   allowedCidrs: ["192.0.2.0/24"],
 * });
 * export const { endpoints, dbadminPassword, caCertificate } = warehouse;
 * ```
 */
export class VerticaCluster extends pulumi.ComponentResource {
  /** Names of the members; they never change. */
  declare readonly members: pulumi.Output<string[]>;
  /** Addresses of the members, in the same order. */
  declare readonly addresses: pulumi.Output<string[]>;
  /** `address:port` of each member, for clients. The database is called `db`. */
  declare readonly endpoints: pulumi.Output<string[]>;
  /** Password of the superuser `dbadmin`: as it was given, or generated. Secret. */
  declare readonly dbadminPassword: pulumi.Output<string>;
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
  /** What the cloud has not kept of `locality` and `availabilityZones`, as Nova last told where the servers are. */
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
   * before anything is registered.
   * @param name Of the cluster. Its members are named after it, `warehouse-1` and so on, for ever: lower-case letters,
   * digits and dashes, a letter first, 51 at most.
   * @param args What the cluster should be.
   * @param opts Pulumi's own options of a component, such as `provider`, for a certain cloud.
   * @throws `pulumi.RunError` that names each wrong argument of one kind, its rule, what was given and the way forward.
   */
  constructor(name: string, args: VerticaClusterArgs, opts?: pulumi.ComponentResourceOptions) {
    const clusterName = clusterNameOf(name, opts?.aliases);
    const late = opts?.urn ? [] : refuseArguments(clusterName, args as Checked, kind);
    const given = opts?.urn ? args : withSecrets(args);
    super("pulumi-openstack-datastores:index:VerticaCluster", name, given, movable(opts));
    if (opts?.urn) return;
    const { packages, ...shared } = given;
    const { version, license, configuration = {}, memberConfiguration = {}, recovery } = given;
    const kSafety = given.kSafety ?? mostSafety(given.members);
    const common = createCluster({
      name: clusterName,
      resource: name,
      component: this,
      places: placesOf(clusterName, shared),
      args: shared,
      port,
      own: {
        datastore: "vertica",
        options: { version, ...packages, license, kSafety, configuration, memberConfiguration },
        rootPassword: given.dbadminPassword,
        recovery,
      },
      late,
    });
    const outputs = { ...common.outputs, dbadminPassword: common.password, serverGroupId: common.serverGroupIds[0]! };
    Object.assign(this, outputs);
    this.registerOutputs(outputs);
  }
}

/** The arguments as shared checks see them: they read no `packages`. */
type Checked = VerticaClusterArgs & ClusterArgs;

const withSecrets = (args: VerticaClusterArgs): VerticaClusterArgs => ({
  ...sealed(args as Checked),
  dbadminPassword: args.dbadminPassword && pulumi.secret(args.dbadminPassword),
  license: args.license && pulumi.secret(args.license),
});

/** The highest K-safety that so many members allow. */
const mostSafety = (members: number): number => Math.min(2, Math.floor((members - 1) / 2));

const kind: Kind<Checked> = {
  ...numbered,
  own: [
    "packages",
    "version",
    "kSafety",
    "license",
    "configuration",
    "memberConfiguration",
    "dbadminPassword",
    "recovery",
  ],
  wrongTogether: (args, cluster) => [...wrongSafety(args), ...wrongSoftware(args), ...wrongSettings(args, cluster)],
};

/** Refuses a K-safety that the members cannot give, and none at all unless `allowUnsafe` names that risk. */
function wrongSafety({ members, kSafety = mostSafety(members), allowUnsafe = [] }: Checked): string[] {
  if ([1, 2].includes(kSafety) && kSafety > mostSafety(members))
    return [
      `kSafety of ${kSafety} needs at least ${2 * kSafety + 1} members; they are ${members}. Give more members, or leave kSafety out`,
    ];
  if (kSafety !== 0 || allowUnsafe.includes(Unsafe.UnderThreeMembers)) return [];
  const rule = members < 3 ? `members must be at least 3; it is ${members}` : "kSafety must be at least 1; it is 0";
  return [
    `${rule}, so the database stops when one member fails, and its rows go with its volume. To take that risk, name it: allowUnsafe: ["${Unsafe.UnderThreeMembers}"]`,
  ];
}

const wrongSoftware = ({ packages, members, license, upgradeTrigger }: Checked): string[] =>
  [
    packages?.deb === undefined &&
      "packages.deb must be the path of Vertica's .deb on the image, or its address; it is missing. No package source may hand it out: get it from its vendor",
    members > 3 &&
      license === undefined &&
      `license must be given for more than 3 members; they are ${members}, and the Community Edition allows 3`,
    upgradeTrigger !== undefined &&
      "upgradeTrigger is not for Vertica, which has no package source: give another `version` and `packages`",
  ].filter((wrong) => wrong !== false);

function wrongSettings(
  { members, without, memberConfiguration = {}, dbadminPassword }: Checked,
  cluster: string,
): string[] {
  const names = memberNames(cluster, members, without);
  const strangers = Object.keys(memberConfiguration).filter((name) => !names.includes(name));
  return [
    strangers.length > 0 &&
      `memberConfiguration names ${strangers.join(", ")}, but the members are ${names.join(", ")}`,
    typeof dbadminPassword === "string" &&
      !/^[ -~]{8,100}$/.test(dbadminPassword) &&
      "dbadminPassword must have 8 to 100 printable ASCII characters",
  ].filter((wrong) => wrong !== false);
}
