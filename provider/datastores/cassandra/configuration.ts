import { createHash, hkdfSync } from "node:crypto";
import type { Authority } from "../../document/inputs";
import { mountPoint } from "../../guest/volume";
import type { Member, ClusterSpec } from "../../planning/spec";
import { bundle, each } from "../../security/bundle";
import { liveWords } from "./live";
import type { Options } from "./options";

/** The package gives the version. */
export const server = { name: "cassandra", title: "Cassandra" };
export const packages = [server.name, "xfsprogs"];
export const port = 9042;
/** Where members talk to each other, with TLS alone. */
export const memberPort = 7000;
/** Below the volume's root, beside the marker. */
export const dataDirectory = "cassandra";
export const dataPath = `${mountPoint}/${dataDirectory}`;
export const folder = "/etc/datastores/cassandra";
export const optionsFile = `${folder}/cassandra.yaml`;
export const rackFile = `${folder}/rack.properties`;
export const authorityFile = `${folder}/ca.pem`;
/** The member's key and certificate in one file, as Cassandra reads them. */
export const identityFile = `${folder}/identity.pem`;
/** Tells when a server last ran. Beside the rows, for it counts for these. */
export const heartbeatFile = `${dataPath}/heartbeat`;
/** The settings that the server was started with. */
export const runningFile = "/run/datastores/options";

export const sha256 = (text: string): string => createHash("sha256").update(text).digest("hex");

/**
 * The provider's own account, by the authorities that are trusted, the signer's first. Its password follows from the
 * authority's key, which no guest has.
 */
export const accounts = (authority: Authority): { name: string; password: string }[] =>
  each(authority)
    .filter(({ key }) => key !== "")
    .map(({ key }) => ({
      name: "datastores",
      password: Buffer.from(hkdfSync("sha256", key, "", "administrator", 24)).toString("base64url"),
    }));

/** The rack of a member, by the number in its name: so it never changes. */
export const rackOf = ({ racks }: Pick<Options, "racks">, name: string): string =>
  racks[(Number(/-(\d+)$/.exec(name)![1]) - 1) % racks.length]!;

/** What counts only from a server's start, and what makes it start anew. */
function fixedOf(options: Options): string {
  const { configuration, heap, numTokens, dataCenter, restartTrigger = "", upgradeTrigger } = options;
  const fixed = Object.entries(configuration).filter(([key, value]) => !liveWords(key, value));
  const triggers = [restartTrigger, upgradeTrigger || undefined].filter((each) => each !== undefined);
  return sha256(JSON.stringify([fixed.sort(), heap, numTokens, dataCenter, ...triggers]));
}

/** The first line of the options file: a server that was started with another one has to be started anew. */
export const header = (options: Options): string => `# settings ${fixedOf(options)}`;

/** Cassandra's settings of one member, which finds its ring by the `seeds`. */
export function optionsText(
  spec: ClusterSpec<Options>,
  self: Member,
  authority: Pick<Authority, "certificate" | "trusted">,
  seeds: Member[],
): string {
  const { owner, options } = spec;
  const tls = {
    ssl_context_factory: { class_name: "org.apache.cassandra.security.PEMBasedSslContextFactory" },
    keystore: identityFile,
    truststore: authorityFile,
  };
  const settings = {
    cluster_name: owner.cluster,
    num_tokens: options.numTokens,
    allocate_tokens_for_local_replication_factor: 3,
    partitioner: "org.apache.cassandra.dht.Murmur3Partitioner",
    endpoint_snitch: "GossipingPropertyFileSnitch",
    seed_provider: [
      {
        class_name: "org.apache.cassandra.locator.SimpleSeedProvider",
        parameters: [{ seeds: seeds.map(({ address }) => `${address}:${memberPort}`).join(",") }],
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
    // A write is on the disk before it counts as done; several that come together go there together.
    commitlog_sync: "group",
    commitlog_sync_group_window: "5ms",
    // As in Apache's own file. Without it a member whose disk fails goes on, and answers with outdated rows.
    disk_failure_policy: "stop",
    // One that was away for longer than deletes are remembered would bring deleted rows back: it does not start.
    startup_checks: { check_data_resurrection: { enabled: true, heartbeat_file: heartbeatFile } },
    ...options.configuration,
  };
  const lines = Object.entries(settings).map(([key, value]) => `${key}: ${JSON.stringify(value)}\n`);
  return [`${header(options)}\n# Certificates of the authority ${sha256(bundle(authority))}\n`, ...lines].join("");
}

/** The settings that such a file has on a line each, by their names. People may have written there, without quotes. */
export const settingsIn = (text: string): Record<string, string> =>
  Object.fromEntries(
    [...text.matchAll(/^(\w+): *(.*?) *$/gm)].map(([, key = "", value = ""]) => [key, value.replace(/^"(.*)"$/, "$1")]),
  );

/** Where a member is: Cassandra puts the copies of a row into different racks. */
export const rackText = (options: Options, name: string): string =>
  `dc=${options.dataCenter}\nrack=${rackOf(options, name)}\n`;
