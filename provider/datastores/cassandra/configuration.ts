import { createHash, hkdfSync } from "node:crypto";
import type { CertificateAuthority } from "../../document/inputs";
import { mountPoint } from "../../guest/volume";
import type { Member, ClusterSpec } from "../../planning/spec";
import { trustBundleOf, listAuthorities } from "../../security/bundle";
import { nodetoolArgsForSetting } from "./liveSettings";
import type { Options } from "./options";
import { rackOfMember } from "./replicas";

/** The server's Debian package name and display name. The installed version is read from this package. */
export const serverPackage = { name: "cassandra", title: "Cassandra" };
export const requiredAptPackages = [serverPackage.name, "xfsprogs"];
export const clientPort = 9042;
/** The port for traffic between members. It accepts only TLS. */
export const internodePort = 7000;
/** The name of Cassandra's data directory, which is at the root of the data volume. */
export const dataDirectoryName = "cassandra";
export const dataPath = `${mountPoint}/${dataDirectoryName}`;
export const configDirectory = "/etc/datastores/cassandra";
export const cassandraYamlPath = `${configDirectory}/cassandra.yaml`;
export const rackPropertiesFile = `${configDirectory}/rack.properties`;
export const caCertificateFile = `${configDirectory}/ca.pem`;
/** The member's private key and certificate in one PEM file, which is the form that Cassandra reads. */
export const keystoreFile = `${configDirectory}/identity.pem`;
/** The heartbeat file, in which Cassandra records when it last ran. It is stored with the data that it describes. */
export const heartbeatFile = `${dataPath}/heartbeat`;
/** A copy of cassandra.yaml as it was when the server last started. It shows whether a restart is pending. */
export const runningConfigSnapshotPath = "/run/datastores/options";

export const sha256 = (text: string): string => createHash("sha256").update(text).digest("hex");

/**
 * Returns the possible credentials of `datastores`, the Cassandra role with which this Pulumi provider logs in.
 *
 * The role's password is derived from a CA's private key, which no member has. During a CA rotation the password may
 * come from any trusted CA, so the result has one entry for each. The signing CA's entry comes first.
 */
export const deriveProviderRoleLogins = (authority: CertificateAuthority): { name: string; password: string }[] =>
  listAuthorities(authority)
    .filter(({ key }) => key !== "")
    .map(({ key }) => ({
      name: "datastores",
      password: Buffer.from(hkdfSync("sha256", key, "", "administrator", 24)).toString("base64url"),
    }));

/**
 * Returns a hash of the options that take effect only after a restart. It includes `restartTrigger` and
 * `upgradeTrigger`.
 */
function hashStartupSettings(options: Options): string {
  const { configuration, heap, numTokens, dataCenter, restartTrigger = "", upgradeTrigger, tuning } = options;
  const startupSettings = Object.entries(configuration).filter(([key, value]) => !nodetoolArgsForSetting(key, value));
  const triggers = [restartTrigger, upgradeTrigger || undefined, tuning && `tuning ${tuning}`].filter(
    (each) => each !== undefined,
  );
  return sha256(JSON.stringify([startupSettings.sort(), heap, numTokens, dataCenter, ...triggers]));
}

/**
 * Returns the first line of cassandra.yaml: a comment with a hash of the settings that apply only at startup. A server
 * needs a restart if it was started with a different hash.
 */
export const renderConfigHashLine = (options: Options): string => `# settings ${hashStartupSettings(options)}`;

/** The TLS files for both internode and client connections. */
const tls = {
  ssl_context_factory: { class_name: "org.apache.cassandra.security.PEMBasedSslContextFactory" },
  keystore: keystoreFile,
  truststore: caCertificateFile,
};

/** Returns `gcGraceExemptions` as options of Cassandra's startup check. */
function exclusionsOf({ gcGraceExemptions = [] }: Options): Record<string, string> {
  const exclusions = {
    excluded_keyspaces: gcGraceExemptions.filter((name) => !name.includes(".")).join(),
    excluded_tables: gcGraceExemptions.filter((name) => name.includes(".")).join(),
  };
  return Object.fromEntries(Object.entries(exclusions).filter(([, names]) => names !== ""));
}

/** Returns the contents of cassandra.yaml for one member. */
export function renderCassandraYaml(
  spec: ClusterSpec<Options>,
  self: Member,
  authority: Pick<CertificateAuthority, "certificate" | "trusted">,
  seeds: Member[],
): string {
  const { owner, options } = spec;
  const settings = {
    cluster_name: owner.cluster,
    num_tokens: options.numTokens,
    allocate_tokens_for_local_replication_factor: 3,
    partitioner: "org.apache.cassandra.dht.Murmur3Partitioner",
    endpoint_snitch: "GossipingPropertyFileSnitch",
    seed_provider: [
      {
        class_name: "org.apache.cassandra.locator.SimpleSeedProvider",
        parameters: [{ seeds: seeds.map(({ address }) => `${address}:${internodePort}`).join(",") }],
      },
    ],
    listen_address: self.address,
    rpc_address: self.address,
    data_file_directories: [`${dataPath}/data`],
    commitlog_directory: `${dataPath}/commitlog`,
    hints_directory: `${dataPath}/hints`,
    saved_caches_directory: `${dataPath}/saved_caches`,
    cdc_raw_directory: `${dataPath}/cdc_raw`,
    authenticator: "PasswordAuthenticator",
    authorizer: "CassandraAuthorizer",
    role_manager: "CassandraRoleManager",
    server_encryption_options: {
      ...tls,
      internode_encryption: "all",
      require_client_auth: true,
      require_endpoint_verification: true,
    },
    client_encryption_options: { ...tls, enabled: true, optional: false },
    // Acknowledge a write only after it is synced to disk. Concurrent writes share one sync.
    commitlog_sync: "group",
    commitlog_sync_group_window: "5ms",
    // This matches Apache's default file. Without it, a member whose disk fails keeps running and returns stale rows.
    disk_failure_policy: "stop",
    // Refuse to start after being down for longer than `gc_grace_seconds`, because deleted rows would reappear.
    startup_checks: {
      check_data_resurrection: { enabled: true, heartbeat_file: heartbeatFile, ...exclusionsOf(options) },
    },
    ...options.configuration,
  };
  const lines = Object.entries(settings).map(([key, value]) => `${key}: ${JSON.stringify(value)}\n`);
  return [
    `${renderConfigHashLine(options)}\n# Certificates of the authority ${sha256(trustBundleOf(authority))}\n`,
    ...lines,
  ].join("");
}

/**
 * Parses the single-line settings of a cassandra.yaml. Values may be unquoted, because users may have edited the file.
 */
export const parseCassandraYaml = (text: string): Record<string, string> =>
  Object.fromEntries(
    [...text.matchAll(/^(\w+): *(.*?) *$/gm)].map(([, key = "", value = ""]) => [key, value.replace(/^"(.*)"$/, "$1")]),
  );

/** Returns the file that sets a member's data center and rack. Cassandra places a row's replicas in different racks. */
export const renderRackProperties = (options: Options, name: string): string =>
  `dc=${options.dataCenter}\nrack=${rackOfMember(options, name)}\n`;
