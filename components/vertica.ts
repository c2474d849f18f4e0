import * as pulumi from "@pulumi/pulumi";
import { urlCredentialsOf, type UserWithUrl } from "./accounts";
import { withInheritedAliases } from "./aliases";
import { withDynamicProvider } from "./dynamicProvider";
import { Unsafe, type BasicClusterArgs, type ClusterArgs } from "./arguments";
import { createCluster, markCommonArgsAsSecret } from "./cluster";
import type { RecoveryArgs } from "./galera";
import { permanentClusterNameOf } from "./name";
import { defaultMemberCount, numberedMemberNames, numberedMemberValidation, placeNumberedMembers } from "./numbered";
import { validateClusterArguments, type ClusterValidation } from "./validation";

const port = 5433;

/** Your own copy of the Vertica package. Its licence does not allow redistribution. */
export interface VerticaPackagesArgs {
  /** Path of the `.deb` file on the image, or an http(s) URL from which each member downloads it. */
  deb: pulumi.Input<string>;
  /**
   * SHA-256 checksum of the file, as `sha256sum` prints it. A file with a different checksum is not installed.
   *
   * @default The checksum is not verified.
   */
  sha256?: pulumi.Input<string>;
}

/** Arguments of a Vertica cluster in Enterprise mode. */
export interface VerticaClusterArgs extends BasicClusterArgs {
  /**
   * Number of members, at least 3. Each runs one Vertica node. More than 3 require a `license`.
   *
   * @default `3`
   */
  members?: number;
  /** Location of the Vertica package that the members install. */
  packages: VerticaPackagesArgs;
  /**
   * Release of that package, such as `"24.4.0-0"`. Changing it causes an outage, because all nodes stop for the
   * upgrade.
   */
  version: pulumi.Input<string>;
  /**
   * Number of nodes that may fail: 0, 1 or 2. Each row is stored on `kSafety + 1` nodes. A K-safety of 1 requires three
   * members, and a K-safety of 2 requires five. To use 0, accept the risk in `allowUnsafe`.
   *
   * @default The highest value that `members` allows.
   */
  kSafety?: number;
  /**
   * Contents of your licence file. Required for more than 3 members.
   *
   * @default The Community Edition licence, which allows three nodes.
   */
  license?: pulumi.Input<string>;
  /**
   * Configuration parameters of the database: `{ MaxClientSessions: 100 }`. Removing a parameter resets it.
   *
   * @default `{}`
   */
  // eslint-disable-next-line @typescript-eslint/no-explicit-any -- Pulumi's analyzer does not support union types; invalid values are refused at run time
  configuration?: Record<string, any>;
  /**
   * Configuration parameters of individual nodes, by member name. They take precedence over `configuration`.
   *
   * @default `{}`
   */
  // eslint-disable-next-line @typescript-eslint/no-explicit-any -- Pulumi's analyzer does not support union types
  memberConfiguration?: Record<string, Record<string, any>>;
  /**
   * Password of the superuser `dbadmin`, 8 to 100 printable ASCII characters, accepted over TLS only. After a change,
   * new connections cannot use the previous password.
   *
   * @default A generated password, stored in Pulumi's state.
   */
  dbadminPassword?: pulumi.Input<string>;
  /**
   * Your approval to start the database from its Last Good Epoch after an unclean shutdown. Copy the value from the
   * error that `pulumi up` prints. The approval applies to that epoch only.
   *
   * @default Not set.
   */
  recovery?: RecoveryArgs;
}

/**
 * A Vertica database in Enterprise mode. Rows are distributed among the members and replicated to buddy nodes. Clients
 * use TLS and a password. This class was tested only against a stand-in, never against Vertica itself, so do not use
 * it for data that you cannot afford to lose.
 *
 * @example
 * ```ts
 * const warehouse = new VerticaCluster("warehouse", {
 *   members: 3, version: "24.4.0-0", packages: { deb: "https://files.example.org/vertica_24.4.0-0_amd64.deb" },
 *   flavor: "m1.large", image: "debian-12", network: "private", volume: { size: 100 },
 *   allowedCidrs: ["192.0.2.0/24"],
 * });
 * export const { endpoints, dbadminPassword, caCertificate } = warehouse;
 * ```
 */
export class VerticaCluster extends pulumi.ComponentResource {
  /** Names of the members. A member's name never changes. */
  declare readonly members: pulumi.Output<string[]>;
  /** IPv4 addresses of the members, in the order of `members`. */
  declare readonly addresses: pulumi.Output<string[]>;
  /** `address:port` of each member, for clients. The database is called `db`. */
  declare readonly endpoints: pulumi.Output<string[]>;
  /** Current password of the superuser `dbadmin`, whether given or generated. Secret. */
  declare readonly dbadminPassword: pulumi.Output<string>;
  /** The login of each declared user, by name. Secret. */
  declare readonly users: pulumi.Output<Record<string, UserWithUrl>>;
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
   * names, such as `warehouse-1`, are derived from it and never change.
   * @param args Desired configuration of the cluster.
   * @param opts Pulumi's component options, such as `provider` to select a cloud.
   * @throws `pulumi.RunError` if arguments are invalid. The message lists them, each with the rule that it breaks.
   */
  constructor(name: string, args: VerticaClusterArgs, opts?: pulumi.ComponentResourceOptions) {
    const clusterName = permanentClusterNameOf(name, opts?.aliases);
    const deferredChecks = opts?.urn ? [] : validateClusterArguments(clusterName, args as ValidatedArgs, validation);
    const securedArgs = opts?.urn ? args : withSecrets(args);
    super(
      "pulumi-openstack-datastores:index:VerticaCluster",
      name,
      securedArgs,
      withDynamicProvider(withInheritedAliases(opts)),
    );
    if (opts?.urn) return;
    const { packages, ...shared } = securedArgs;
    const { version, license, configuration = {}, memberConfiguration = {}, recovery } = securedArgs;
    const kSafety = securedArgs.kSafety ?? maxKSafety(securedArgs.members ?? defaultMemberCount);
    const common = createCluster({
      name: clusterName,
      resource: name,
      component: this,
      places: placeNumberedMembers(clusterName, shared),
      args: shared,
      port,
      typeSpecific: {
        datastore: "vertica",
        options: { version, ...packages, license, kSafety, configuration, memberConfiguration },
        rootPassword: securedArgs.dbadminPassword,
        recovery,
      },
      deferredChecks,
    });
    const outputs = {
      ...common.outputs,
      users: common.usersOf(([first], login) => ({
        connectionString: `vertica://${urlCredentialsOf(login)}@${first}/db`,
      })),
      dbadminPassword: common.password,
      serverGroupId: common.serverGroupIds[0]!,
    };
    Object.assign(this, outputs);
    this.registerOutputs(outputs);
  }
}

/**
 * Vertica's arguments, in the type that the shared validation code expects. Vertica's `packages` has a different shape
 * from the common one. Casting to this type is still safe, because the shared code ignores `packages`.
 */
type ValidatedArgs = VerticaClusterArgs & ClusterArgs;

const withSecrets = (args: VerticaClusterArgs): VerticaClusterArgs => ({
  ...markCommonArgsAsSecret(args as ValidatedArgs),
  dbadminPassword: args.dbadminPassword && pulumi.secret(args.dbadminPassword),
  license: args.license && pulumi.secret(args.license),
});

/** Returns the highest K-safety that this number of members allows. */
const maxKSafety = (members: number): number => Math.min(2, Math.floor((members - 1) / 2));

const validation: ClusterValidation<ValidatedArgs> = {
  ...numberedMemberValidation,
  ownArguments: [
    "packages",
    "version",
    "kSafety",
    "license",
    "configuration",
    "memberConfiguration",
    "dbadminPassword",
    "recovery",
  ],
  combinationErrors: (args, cluster) => [
    ...regionErrors(args),
    ...kSafetyErrors(args),
    ...packageAndLicenseErrors(args),
    ...configurationErrors(args, cluster),
  ],
};

const regionErrors = ({ regions }: { regions?: unknown }): string[] =>
  regions === undefined
    ? []
    : ["regions cannot be used with Vertica, because its nodes must share one low-latency network. Remove it"];

/**
 * Returns an error if there are too few members for the K-safety. A K-safety of 0 is an error too, unless `allowUnsafe`
 * accepts that risk.
 */
function kSafetyErrors(args: ValidatedArgs): string[] {
  const { members = defaultMemberCount, kSafety = maxKSafety(members), allowUnsafe = [] } = args;
  if ([1, 2].includes(kSafety) && kSafety > maxKSafety(members))
    return [
      `kSafety cannot be ${kSafety} with fewer than ${2 * kSafety + 1} members; the cluster has ${members}. Add members, or omit kSafety`,
    ];
  if (kSafety !== 0 || allowUnsafe.includes(Unsafe.UnderThreeMembers)) return [];
  const rule = members < 3 ? `members must be at least 3; it is ${members}` : "kSafety must be at least 1; it is 0";
  return [
    `${rule}, so the database stops when one member fails, and that member's rows are lost if its volume is lost. To accept this risk, set allowUnsafe: ["${Unsafe.UnderThreeMembers}"]`,
  ];
}

const packageAndLicenseErrors = ({
  packages,
  members = defaultMemberCount,
  license,
  upgradeTrigger,
}: ValidatedArgs): string[] =>
  [
    packages?.deb === undefined &&
      "packages.deb must be the path of Vertica's .deb on the image, or its URL; it is missing. Get the package from the vendor, because it cannot be redistributed",
    members > 3 &&
      license === undefined &&
      `license must be given for more than 3 members; the cluster has ${members}, and the Community Edition allows 3`,
    upgradeTrigger !== undefined &&
      "upgradeTrigger cannot be used with Vertica, which has no apt repository. To upgrade, change `version` and `packages`",
  ].filter((error) => error !== false);

function configurationErrors(
  { members = defaultMemberCount, without, memberConfiguration = {}, dbadminPassword }: ValidatedArgs,
  cluster: string,
): string[] {
  const names = numberedMemberNames(cluster, members, without);
  const unknownMembers = Object.keys(memberConfiguration).filter((name) => !names.includes(name));
  return [
    unknownMembers.length > 0 &&
      `memberConfiguration must refer to current members; it lists ${unknownMembers.join(", ")}, but the members are ${names.join(", ")}`,
    typeof dbadminPassword === "string" &&
      !/^[ -~]{8,100}$/.test(dbadminPassword) &&
      "dbadminPassword must have 8 to 100 printable ASCII characters",
  ].filter((error) => error !== false);
}
