import * as pulumi from "@pulumi/pulumi";
import { movable } from "./aliases";
import { Unsafe, type ClusterArgs } from "./arguments";
import { createCluster, sealed } from "./cluster";
import { clusterNameOf } from "./name";
import { numbered, placesOf } from "./numbered";
import { refuseArguments, type Kind } from "./refusals";

const port = 9042;

/**
 * Arguments of a Cassandra cluster. Of one that exists a change of `availabilityZones`, `dataCenter` and `numTokens` is
 * refused, too: they decide where each row lies.
 */
export interface CassandraClusterArgs extends ClusterArgs {
  /**
   * How many members, at least 3. They are dealt to racks, one for each of `availabilityZones`: give as many for each
   * rack, so that each holds as much.
   */
  members: number;
  /**
   * Major version, such as `5.0`. Default: what the image's package sources offer, or Apache's repository for 5.0.
   */
  version?: pulumi.Input<string>;
  /** The name of the data center, by which keyspaces say how many copies there are. Default: `dc1`. */
  dataCenter?: string;
  /** Into how many ranges the rows of a member are dealt. Default: 16. */
  numTokens?: number;
  /** How much memory the server's JVM takes: `8G`. Default: Cassandra's own, by the memory of the flavor. */
  heap?: pulumi.Input<string>;
  /**
   * Settings as they stand in cassandra.yaml: `{ compaction_throughput: "64MiB/s" }`. Those that the package sets itself
   * are refused. The preview says which change restarts the members, one at a time.
   */
  // eslint-disable-next-line @typescript-eslint/no-explicit-any -- Pulumi's analyzer reads no union of types; what is no setting's value is refused by name
  configuration?: Record<string, any>;
  /**
   * Password of the superuser `admin`, over TLS: 8 to 200 characters. With another one the former ends for new
   * connections: give applications roles of their own. Default: generated, and kept in the state.
   */
  password?: pulumi.Input<string>;
}

/**
 * An Apache Cassandra cluster: rows are dealt to members, and copied to others in other racks. Members and clients use
 * TLS, and clients a password, from the first start.
 *
 * @example
 * ```ts
 * const events = new CassandraCluster("events", {
 *   members: 3, availabilityZones: ["az1", "az2", "az3"],
 *   flavor: "m1.medium", image: "debian-12", network: "private", volume: { size: 100 },
 *   access: { user: "debian", privateKey: new pulumi.Config().requireSecret("privateKey") },
 *   allowedCidrs: ["192.0.2.0/24"],
 * });
 * export const { addresses, password, caCertificate } = events;
 * ```
 */
export class CassandraCluster extends pulumi.ComponentResource {
  /** Names of the members; they never change. */
  declare readonly members: pulumi.Output<string[]>;
  /** Addresses of the members, in the same order: clients' contact points. */
  declare readonly addresses: pulumi.Output<string[]>;
  /** `address:port` of each member, for clients. */
  declare readonly endpoints: pulumi.Output<string[]>;
  /** The name of the data center, which clients name as their local one. */
  declare readonly dataCenter: pulumi.Output<string>;
  /** Password of the superuser `admin`: as it was given, or generated. Secret. */
  declare readonly password: pulumi.Output<string>;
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
   * @param name Of the cluster. Its members are named after it, `events-1` and so on, for ever: lower-case letters,
   * digits and dashes, a letter first, 51 at most.
   * @param args What the cluster should be.
   * @param opts Pulumi's own options of a component, such as `provider`, for a certain cloud.
   * @throws `pulumi.RunError` that names each wrong argument of one kind, its rule, what was given and the way forward.
   */
  constructor(name: string, args: CassandraClusterArgs, opts?: pulumi.ComponentResourceOptions) {
    const clusterName = clusterNameOf(name, opts?.aliases);
    const late = opts?.urn ? [] : refuseArguments(clusterName, args, kind);
    const given = opts?.urn ? args : { ...sealed(args), password: args.password && pulumi.secret(args.password) };
    super("pulumi-openstack-datastores:index:CassandraCluster", name, given, movable(opts));
    if (opts?.urn) return;
    const { version, heap, numTokens, configuration = {}, dataCenter = "dc1" } = given;
    const common = createCluster({
      name: clusterName,
      resource: name,
      component: this,
      places: placesOf(clusterName, args),
      args: given,
      port,
      own: {
        datastore: "cassandra",
        options: {
          version,
          dataCenter,
          racks: racksOf(args),
          numTokens,
          heap,
          configuration,
        },
        rootPassword: given.password,
      },
      late,
    });
    const outputs = {
      ...common.outputs,
      dataCenter: pulumi.output(dataCenter),
      password: common.password,
      serverGroupId: common.serverGroupIds[0]!,
    };
    Object.assign(this, outputs);
    this.registerOutputs(outputs);
  }
}

/** The racks, in the order in which members are dealt to them: a rack is an availability zone. */
const racksOf = ({ availabilityZones = ["rack1"] }: ClusterArgs): string[] => availabilityZones;

const kind: Kind<CassandraClusterArgs> = {
  ...numbered,
  own: ["version", "dataCenter", "numTokens", "heap", "configuration", "password", "packages"],
  wrongTogether: (args, cluster) => [...wrongCount(args), ...wrongRacks(args, cluster)],
};

/** Refuses a number of members that is a risk, unless `allowUnsafe` names that. */
function wrongCount({ members, allowUnsafe = [] }: CassandraClusterArgs): string[] {
  if (members >= 3 || allowUnsafe.includes(Unsafe.UnderThreeMembers)) return [];
  return [
    `members must be at least 3; it is ${members}, so no majority of a row's copies is left when one fails. To take that risk, name it: allowUnsafe: ["${Unsafe.UnderThreeMembers}"]`,
  ];
}

/** Refuses racks that differ in size: each holds a copy of all rows, so members of the smaller ones hold more. */
function wrongRacks(args: CassandraClusterArgs, cluster: string): string[] {
  const { allowUnsafe = [], memberOverrides = {} } = args;
  const racks = racksOf(args);
  const moved = Object.entries(memberOverrides).filter(([, { zone }]) => zone !== undefined);
  const wrong = moved.map(
    ([member]) =>
      `memberOverrides.${member}.zone cannot be: a member's zone is its rack, as availabilityZones deal them`,
  );
  const sizes = [...new Set(racks)].map(
    (rack) => placesOf(cluster, args).filter(({ turn }) => racks[turn % racks.length] === rack).length,
  );
  if (new Set(sizes).size > 1 && !allowUnsafe.includes(Unsafe.UnevenRacks))
    wrong.push(
      `members must be as many in each rack, which is an availability zone; they are ${sizes.join(", ")}, so members of the smaller racks hold more than others. To take that, name it: allowUnsafe: ["${Unsafe.UnevenRacks}"]`,
    );
  return wrong;
}
