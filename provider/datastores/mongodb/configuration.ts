import { createHash } from "node:crypto";
import type { CertificateAuthority } from "../../document/inputs";
import { mountPoint } from "../../guest/volume";
import type { RunContext } from "../../member/runContext";
import type { Member, ClusterSpec } from "../../planning/spec";
import { trustBundleOf } from "../../security/bundle";
import { portsByRole } from "./requirements";
import { settingsFor, type Options, type Settings } from "./options";
import { memberGroupNameOf, roleOf } from "./roles";

export type MongoDbContext = RunContext<Options>;

/** The name of MongoDB's data directory, which is directly below the data volume's mount point. */
export const dataDirectoryName = "mongodb";
export const dataDirectoryPath = `${mountPoint}/${dataDirectoryName}`;
export const configDirectory = "/etc/datastores/mongodb";
export const serverConfigFile = `${configDirectory}/server.conf`;
export const caCertificateFile = `${configDirectory}/ca.pem`;
/** The file with the member's private key and certificate. MongoDB requires both in one file. */
export const certificateKeyFile = `${configDirectory}/identity.pem`;
/** The file with the shared secret that members use to authenticate to each other. */
export const keyFile = `${configDirectory}/keyfile`;
/** The path of a copy of the server's config file, made at each start. It shows which settings are in effect. */
export const startupConfigSnapshotFile = "/run/datastores/options";
/**
 * A marker file that keeps a router stopped: while it exists, mongos does not start, even after a reboot. Only routers
 * use this file. Other members record on their data volume that they must stay stopped.
 */
export const routerStopMarkerFile = `${configDirectory}/held`;

const sha256 = (text: string): string => createHash("sha256").update(text).digest("hex");

/** Returns a member's `address:port`, which is how MongoDB identifies it. */
export const hostAndPortOf = ({ name, address }: Pick<Member, "name" | "address">): string =>
  `${address}:${portsByRole[roleOf(name)]}`;

/** Returns the name of the member at `address:port`, or the host string itself if it belongs to no member. */
export const memberNameOfHost = ({ spec, leaving }: MongoDbContext, host: string): string =>
  [...spec.members, ...leaving].find((member) => hostAndPortOf(member) === host)?.name ?? host;

/** Returns a replica set's seed list in the format that MongoDB's commands and settings expect: `name/host,host`. */
export const seedListOf = (members: Member[]): string =>
  `${memberGroupNameOf(members[0]!.name)}/${members.map(hostAndPortOf).join()}`;

/**
 * Returns the first line of the server's config file: a comment with a hash of the user's settings and triggers. It
 * shows whether a running server needs a restart.
 */
function renderConfigFileHeader(
  { restartTrigger = "", upgradeTrigger = "", tuning }: Options,
  settings: Settings,
): string {
  const reasons = [Object.entries(settings).sort(), restartTrigger, upgradeTrigger, tuning].filter(
    (each) => each !== undefined,
  );
  return `# settings ${sha256(JSON.stringify(reasons))}`;
}

/** The only setting that is changed on a running server. */
export const oplogSizeSetting = "replication.oplogSizeMB";

/** Returns the oplog size in a config file, if it has one. */
export function oplogSizeIn(file: string): Settings[string] | undefined {
  const [, json] = /^ *"oplogSizeMB": ("[^"]*"|[\d.]+),?$/m.exec(file) ?? [];
  return json === undefined ? undefined : (JSON.parse(json) as Settings[string]);
}

/** Checks whether a server that was started with the config file `started` needs no restart. */
export function runsWithDesiredSettings(started: string, options: Options, member: string): boolean {
  const { [oplogSizeSetting]: _, ...settings } = settingsFor(options, roleOf(member));
  const oplogSize = oplogSizeIn(started);
  if (oplogSize !== undefined) settings[oplogSizeSetting] = oplogSize;
  return started.split("\n")[0] === renderConfigFileHeader(options, settings);
}

/** Renders the config file for a member's mongod or mongos. The body is JSON, which is also valid YAML. */
export function renderServerConfigFile(
  { members, options }: ClusterSpec<Options>,
  self: Member,
  authority: Pick<CertificateAuthority, "certificate" | "trusted">,
): string {
  const role = roleOf(self.name);
  const settings = {
    "net.port": portsByRole[role],
    "net.bindIp": `127.0.0.1,${self.address}`,
    "net.unixDomainSocket.enabled": false,
    "net.tls.mode": "requireTLS",
    "net.tls.certificateKeyFile": certificateKeyFile,
    "net.tls.CAFile": caCertificateFile,
    "net.tls.allowConnectionsWithoutCertificates": true,
    "security.keyFile": keyFile,
    // With the bypass, any local user could create the first administrator. The provider uses the key file instead.
    "setParameter.enableLocalhostAuthBypass": false,
    ...(role === "router"
      ? { "sharding.configDB": seedListOf(members.filter(({ name }) => roleOf(name) === "config")) }
      : {
          "storage.dbPath": dataDirectoryPath,
          "replication.replSetName": memberGroupNameOf(self.name),
          ...(role !== "replica" && { "sharding.clusterRole": `${role}svr` }),
        }),
    ...settingsFor(options, role),
  };
  return `${renderConfigFileHeader(options, settingsFor(options, role))}
# Certificates of the authority ${sha256(trustBundleOf(authority))}
${JSON.stringify(expandDottedKeys(settings), undefined, 2)}
`;
}

/** Expands dotted keys into nested objects: `{ "net.port": 1 }` becomes `{ net: { port: 1 } }`. */
function expandDottedKeys(settings: Record<string, unknown>): object {
  const newSection = (): Record<string, unknown> => Object.create(null) as Record<string, unknown>;
  const root = newSection();
  for (const [key, value] of Object.entries(settings)) {
    const parts = key.split(".");
    let parent = root;
    for (const part of parts.slice(0, -1)) {
      parent[part] ??= newSection();
      if (typeof parent[part] !== "object")
        throw new Error(
          `configuration: cannot set ${key}, because ${part} is already set to a value and so cannot contain other settings. Remove the conflicting setting`,
        );
      parent = parent[part] as Record<string, unknown>;
    }
    parent[parts.at(-1)!] = value;
  }
  return root;
}
