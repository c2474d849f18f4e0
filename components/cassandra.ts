import * as pulumi from "@pulumi/pulumi";
import type { UserLogin } from "./accounts";
import { withInheritedAliases } from "./aliases";
import { withDynamicProvider } from "./dynamicProvider";
import { Unsafe, type ClusterArgs } from "./arguments";
import type { RegionOutputs } from "./regions";
import { createCluster, markCommonArgsAsSecret } from "./cluster";
import { permanentClusterNameOf } from "./name";
import { defaultMemberCount, numberedMemberValidation, placeNumberedMembers } from "./numbered";
import { validateClusterArguments, type ClusterValidation } from "./validation";

const port = 9042;

/**
 * Arguments of a Cassandra cluster. `availabilityZones`, `dataCenter` and `numTokens` cannot change after the cluster
 * is created, because they determine where each row is stored.
 */
export interface CassandraClusterArgs extends ClusterArgs {
  /**
   * Number of members, at least 3. They are assigned round-robin to racks, one rack for each of `regions` or else of
   * `availabilityZones`. All racks must have the same number of members, so that the data are spread evenly.
   *
   * @default `3`
   */
  members?: number;
  /**
   * Major version, such as `"5.0"`.
   *
   * @default The version that the image's package sources offer, or else 5.0 from Apache's repository.
   */
  version?: pulumi.Input<string>;
  /**
   * Name of the data center, which clients and the replication settings of keyspaces use. It cannot change.
   *
   * @default `"dc1"`
   */
  dataCenter?: string;
  /**
   * Number of token ranges (virtual nodes) per member, 1 to 256. It cannot change.
   *
   * @default `16`
   */
  numTokens?: number;
  /**
   * JVM heap size, such as `"8G"`.
   *
   * @default Calculated by Cassandra from the server's memory.
   */
  heap?: pulumi.Input<string>;
  /**
   * Keyspaces and tables, such as `"reaper_db"` or `"shop.sessions"`, whose `gc_grace_seconds` do not keep a member
   * from starting after a longer downtime. Deleted rows can return in them. A change needs no restart.
   *
   * @default `[]`
   */
  gcGraceExemptions?: string[];
  /**
   * Whether the members repair each keyspace by themselves, twice within its `gc_grace_seconds`. Without regular
   * repairs, deleted rows can return. Leave it off only if another tool runs them.
   *
   * @default `false`
   */
  repairs?: boolean;
  /**
   * Settings as in `cassandra.yaml`: `{ compaction_throughput: "64MiB/s" }`. Settings that the package manages are
   * refused. The preview shows which changes need a rolling restart.
   *
   * @default `{}`
   */
  // eslint-disable-next-line @typescript-eslint/no-explicit-any -- Pulumi's analyzer does not support union types; invalid values are refused at run time
  configuration?: Record<string, any>;
  /**
   * Password of the superuser `admin`, 8 to 200 characters, accepted over TLS only. After a change, new connections
   * cannot use the previous password, so give applications their own roles.
   *
   * @default A generated password, stored in Pulumi's state.
   */
  password?: pulumi.Input<string>;
}

/**
 * An Apache Cassandra cluster. Rows are distributed among the members and replicated to members in other racks. All
 * connections use TLS, and clients need a password, from the first start.
 *
 * @example
 * ```ts
 * const events = new CassandraCluster("events", {
 *   members: 3, availabilityZones: ["az1", "az2", "az3"],
 *   flavor: "m1.medium", image: "debian-12", network: "private", volume: { size: 100 },
 *   allowedCidrs: ["192.0.2.0/24"],
 * });
 * export const { addresses, password, caCertificate } = events;
 * ```
 */
export class CassandraCluster extends pulumi.ComponentResource {
  /** Names of the members. A member's name never changes. */
  declare readonly members: pulumi.Output<string[]>;
  /** IPv4 addresses of the members, in the order of `members`. Clients use them as contact points. */
  declare readonly addresses: pulumi.Output<string[]>;
  /** `address:port` of each member, for clients. */
  declare readonly endpoints: pulumi.Output<string[]>;
  /** Name of the data center. Clients configure it as their local data center. */
  declare readonly dataCenter: pulumi.Output<string>;
  /** Current password of the superuser `admin`, whether given or generated. Secret. */
  declare readonly password: pulumi.Output<string>;
  /** The login of each declared user, by name. Secret. */
  declare readonly users: pulumi.Output<Record<string, UserLogin>>;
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
   * names, such as `events-1`, are derived from it and never change.
   * @param args Desired configuration of the cluster.
   * @param opts Pulumi's component options, such as `provider` to select a cloud.
   * @throws `pulumi.RunError` if arguments are invalid. The message lists them, each with the rule that it breaks.
   */
  constructor(name: string, args: CassandraClusterArgs, opts?: pulumi.ComponentResourceOptions) {
    const clusterName = permanentClusterNameOf(name, opts?.aliases);
    const deferredChecks = opts?.urn ? [] : validateClusterArguments(clusterName, args, validation);
    const securedArgs = opts?.urn
      ? args
      : { ...markCommonArgsAsSecret(args), password: args.password && pulumi.secret(args.password) };
    super(
      "pulumi-openstack-datastores:index:CassandraCluster",
      name,
      securedArgs,
      withDynamicProvider(withInheritedAliases(opts)),
    );
    if (opts?.urn) return;
    const { version, heap, numTokens, gcGraceExemptions, configuration = {}, dataCenter = "dc1" } = securedArgs;
    const common = createCluster({
      name: clusterName,
      resource: name,
      component: this,
      places: placeNumberedMembers(clusterName, args),
      args: securedArgs,
      port,
      typeSpecific: {
        datastore: "cassandra",
        options: {
          version,
          dataCenter,
          racks: racksOf(args),
          numTokens,
          heap,
          gcGraceExemptions,
          configuration,
        },
        rootPassword: securedArgs.password,
        repairs: args.repairs || undefined,
      },
      deferredChecks,
    });
    const outputs = {
      ...common.outputs,
      users: common.usersOf(() => ({})),
      dataCenter: pulumi.output(dataCenter),
      password: common.password,
      serverGroupId: common.serverGroupIds[0]!,
    };
    Object.assign(this, outputs);
    this.registerOutputs(outputs);
  }
}

/**
 * Returns the racks, in the order in which members are assigned to them. Each region is a rack, or else each availability
 * zone. The values of Outputs are not known yet, so each distinct Output counts as one rack.
 */
const racksOf = ({ regions, availabilityZones = ["rack1"] }: ClusterArgs): pulumi.Input<string>[] =>
  regions?.map(({ name }) => name) ?? availabilityZones;

const validation: ClusterValidation<CassandraClusterArgs> = {
  ...numberedMemberValidation,
  ownArguments: [
    "version",
    "dataCenter",
    "numTokens",
    "heap",
    "gcGraceExemptions",
    "repairs",
    "configuration",
    "password",
    "packages",
  ],
  combinationErrors: (args, cluster) => [...memberCountErrors(args), ...rackErrors(args, cluster)],
};

/** Returns an error for fewer than 3 members, unless `allowUnsafe` accepts that risk. */
function memberCountErrors({ members = defaultMemberCount, allowUnsafe = [] }: CassandraClusterArgs): string[] {
  if (members >= 3 || allowUnsafe.includes(Unsafe.UnderThreeMembers)) return [];
  return [
    `members must be at least 3; it is ${members}, so a row loses the majority of its replicas when one member fails. To accept this risk, set allowUnsafe: ["${Unsafe.UnderThreeMembers}"]`,
  ];
}

/**
 * Returns errors for zone overrides and for racks that differ in size. Each rack holds a replica of every row, so
 * members of smaller racks would hold more rows.
 */
function rackErrors(args: CassandraClusterArgs, cluster: string): string[] {
  const { allowUnsafe = [], memberOverrides = {} } = args;
  const racks = racksOf(args);
  const [key, argument, plural] = args.regions
    ? (["region", "regions", "regions"] as const)
    : (["zone", "availabilityZones", "availability zones"] as const);
  const errors = Object.keys(memberOverrides)
    .filter((member) => memberOverrides[member]![key] !== undefined)
    .map(
      (member) =>
        `memberOverrides.${member}.${key} cannot be set, because a member's ${key} is its rack. Racks are assigned from ${argument}`,
    );
  const sizes = [...new Set(racks)].map(
    (rack) =>
      placeNumberedMembers(cluster, args).filter(({ zoneIndex }) => racks[zoneIndex % racks.length] === rack).length,
  );
  if (new Set(sizes).size > 1 && !allowUnsafe.includes(Unsafe.UnevenRacks))
    errors.push(
      `members must be spread evenly over the racks (${plural}); the racks have ${sizes.join(", ")} members, so members of the smaller racks hold more rows. To accept this risk, set allowUnsafe: ["${Unsafe.UnevenRacks}"]`,
    );
  return errors;
}
