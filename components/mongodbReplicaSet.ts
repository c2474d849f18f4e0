import * as pulumi from "@pulumi/pulumi";
import { mongoDbUrlOf, type UserWithUrl } from "./accounts";
import { withInheritedAliases } from "./aliases";
import type { ClusterArgs } from "./arguments";
import type { RegionOutputs } from "./regions";
import { createCluster, markCommonArgsAsSecret } from "./cluster";
import { withDynamicProvider } from "./dynamicProvider";
import type { RecoveryArgs } from "./galera";
import { MongoDbVendor, replicaSetSizeErrors } from "./mongodb";
import { permanentClusterNameOf } from "./name";
import { numberedMemberValidation, placeNumberedMembers } from "./numbered";
import { validateClusterArguments, type ClusterValidation } from "./validation";

/** Arguments of a MongoDB replica set. */
export interface MongoDbReplicaSetArgs extends ClusterArgs {
  /**
   * Number of members: 3, 5 or 7. All of them vote.
   *
   * @default `3`
   */
  members?: number;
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
   * Options of `mongod.conf` in dotted form: `{ "net.maxIncomingConnections": 500 }`. A change restarts the members,
   * one at a time. Settings that the package manages are refused.
   *
   * @default `{}`
   */
  // eslint-disable-next-line @typescript-eslint/no-explicit-any -- Pulumi's analyzer does not support union types
  configuration?: Record<string, any>;
  /**
   * Password of the user `admin`, 8 to 200 characters, accepted over TLS only. After a change, new connections cannot
   * use the previous password, so give applications their own users.
   *
   * @default A generated password, stored in Pulumi's state.
   */
  password?: pulumi.Input<string>;
  /**
   * The member to recover from when the replica set has lost the majority of its voting members. Copy the value from
   * the error that `pulumi up` prints. It has no effect once the replica set has a primary.
   *
   * @default Not set.
   */
  recovery?: RecoveryArgs;
}

/**
 * A MongoDB replica set without shards: one primary, and secondaries that take over when it fails. All connections use
 * TLS and authentication from the first start.
 *
 * @example
 * ```ts
 * const profiles = new MongoDbReplicaSet("profiles", {
 *   flavor: "m1.medium", image: "debian-12", network: "private", volume: { size: 100 },
 *   allowedCidrs: ["192.0.2.0/24"],
 * });
 * export const { connectionString, caCertificate } = profiles;
 * ```
 */
export class MongoDbReplicaSet extends pulumi.ComponentResource {
  /** Names of the members: `NAME-rs-NUMBER`. They never change. */
  declare readonly members: pulumi.Output<string[]>;
  /** IPv4 addresses of the members, in the order of `members`. */
  declare readonly addresses: pulumi.Output<string[]>;
  /** `address:port` of each member, for clients. */
  declare readonly endpoints: pulumi.Output<string[]>;
  /** Name of the replica set in MongoDB: `NAME-rs`. */
  declare readonly replicaSet: pulumi.Output<string>;
  /** A URL for MongoDB drivers, with all members and the password. Clients also need `caCertificate`. Secret. */
  declare readonly connectionString: pulumi.Output<string>;
  /** Current password of the user `admin`, whether given or generated. Secret. */
  declare readonly password: pulumi.Output<string>;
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
  /** The members and the security group in each region, by region name. Undefined without the argument `regions`. */
  declare readonly regions: pulumi.Output<Record<string, RegionOutputs> | undefined>;
  /** Cinder type of each member's volume, by member name. */
  declare readonly volumeTypes: pulumi.Output<Record<string, string>>;
  /** The cluster as a Mermaid diagram. */
  declare readonly topology: pulumi.Output<string>;
  /** Id of the members' Nova server group. */
  declare readonly serverGroupId: pulumi.Output<string>;
  /** Id of the members' Neutron security group, to which you can add your own rules. */
  declare readonly securityGroupId: pulumi.Output<string>;

  /**
   * Registers the replica set with its servers, ports and volumes. Invalid arguments are refused before anything is
   * registered. Checks that need the cloud or the servers run later, in the preview or the update.
   *
   * @param name Name of the cluster: at most 51 lower-case letters, digits and dashes, starting with a letter. Member
   * names, such as `profiles-rs-1`, are derived from it and never change.
   * @param args Desired configuration of the replica set.
   * @param opts Pulumi's component options, such as `provider` to select a cloud.
   * @throws `pulumi.RunError` if arguments are invalid. The message lists them, each with the rule that it breaks.
   */
  constructor(name: string, args: MongoDbReplicaSetArgs, opts?: pulumi.ComponentResourceOptions) {
    const clusterName = permanentClusterNameOf(name, opts?.aliases);
    const deferredChecks = opts?.urn ? [] : validateClusterArguments(clusterName, args, validation);
    const securedArgs = opts?.urn
      ? args
      : { ...markCommonArgsAsSecret(args), password: args.password && pulumi.secret(args.password) };
    super(
      "pulumi-openstack-datastores:index:MongoDbReplicaSet",
      name,
      securedArgs,
      withDynamicProvider(withInheritedAliases(opts)),
    );
    if (opts?.urn) return;
    const { vendor = MongoDbVendor.MongoDb, version, configuration, recovery } = securedArgs;
    const replicaSet = replicaSetNameOf(clusterName);
    const common = createCluster({
      name: clusterName,
      resource: name,
      component: this,
      places: placeNumberedMembers(replicaSet, args),
      args: securedArgs,
      port: 27017,
      typeSpecific: {
        datastore: "mongodb-replica-set",
        options: { vendor, version, configuration },
        rootPassword: securedArgs.password,
        recovery: recovery && { from: recovery.from, evidence: recovery.evidence },
      },
      deferredChecks,
    });
    const outputs = {
      ...common.outputs,
      users: common.usersOf((hosts, login) => ({
        connectionString: `${mongoDbUrlOf(hosts, login)}&replicaSet=${replicaSet}`,
      })),
      replicaSet: pulumi.output(replicaSet),
      connectionString: common.urlOf(
        (hosts, password) =>
          `mongodb://admin:${encodeURIComponent(password)}@${hosts.join()}/?tls=true&replicaSet=${replicaSet}`,
      ),
      password: common.password,
      serverGroupId: common.serverGroupIds[0]!,
    };
    Object.assign(this, outputs);
    this.registerOutputs(outputs);
  }
}

/** The provider derives a member's role from this suffix in its name. */
const replicaSetNameOf = (cluster: string): string => `${cluster}-rs`;

const validation: ClusterValidation<MongoDbReplicaSetArgs> = {
  sizeArguments: ["mongodb.members"],
  ownArguments: ["vendor", "version", "configuration", "password", "packages", "recovery"],
  combinationErrors: (args) => replicaSetSizeErrors("members", args.members, args),
  membersOf: (cluster, args) => numberedMemberValidation.membersOf(replicaSetNameOf(cluster), args),
  namingOf: (cluster) => numberedMemberValidation.namingOf(replicaSetNameOf(cluster)),
};
