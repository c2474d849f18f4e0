import { createHash } from "node:crypto";
import type { Authority } from "../../document/inputs";
import { mountPoint } from "../../guest/volume";
import type { RunContext } from "../../member/runContext";
import type { Member, ClusterSpec } from "../../planning/spec";
import { bundle } from "../../security/bundle";
import { ports } from "./requirements";
import type { Options } from "./options";
import { groupOf, roleOf } from "./roles";

export type MongoDb = RunContext<Options>;

/** Below the volume's root, beside the marker. */
export const dataDirectory = "mongodb";
export const dataPath = `${mountPoint}/${dataDirectory}`;
export const folder = "/etc/datastores/mongodb";
export const optionsFile = `${folder}/server.conf`;
export const authorityFile = `${folder}/ca.pem`;
/** The member's key and certificate in one file, as MongoDB reads them. */
export const identityFile = `${folder}/identity.pem`;
/** The secret by which members log in to each other. */
export const keyFile = `${folder}/keyfile`;
/** The settings that the server was started with. */
export const runningFile = "/run/datastores/options";
/** Keeps a router stopped over boots. Other members have that mark on their volumes. */
export const heldFile = `${folder}/held`;

const sha256 = (text: string): string => createHash("sha256").update(text).digest("hex");

/** What MongoDB calls a member: `address:port`. */
export const hostOf = ({ name, address }: Pick<Member, "name" | "address">): string =>
  `${address}:${ports[roleOf(name)]}`;

/** The name of the member at a host. A host that is no member stands for itself. */
export const nameOf = ({ spec, leaving }: MongoDb, host: string): string =>
  [...spec.members, ...leaving].find((member) => hostOf(member) === host)?.name ?? host;

/** A replica set as MongoDB's commands and settings take it: `name/host,host`. */
export const seedListOf = (members: Member[]): string => `${groupOf(members[0]!.name)}/${members.map(hostOf).join()}`;

/** The first line of the options file: a server that was started with another one has to be restarted. */
export function header({ configuration, restartTrigger = "", upgradeTrigger = "" }: Options, member: string): string {
  const settings = Object.entries(configuration[roleOf(member)]).sort();
  return `# settings ${sha256(JSON.stringify([settings, restartTrigger, upgradeTrigger]))}`;
}

/** The options file of one member. JSON is YAML too. */
export function optionsText(
  { members, options }: ClusterSpec<Options>,
  self: Member,
  authority: Pick<Authority, "certificate" | "trusted">,
): string {
  const role = roleOf(self.name);
  const settings = {
    "net.port": ports[role],
    "net.bindIp": `127.0.0.1,${self.address}`,
    "net.unixDomainSocket.enabled": false,
    "net.tls.mode": "requireTLS",
    "net.tls.certificateKeyFile": identityFile,
    "net.tls.CAFile": authorityFile,
    "net.tls.allowConnectionsWithoutCertificates": true,
    "security.keyFile": keyFile,
    // Else any user of the guest could make the first administrator. The provider logs in with the key file.
    "setParameter.enableLocalhostAuthBypass": false,
    ...(role === "router"
      ? { "sharding.configDB": seedListOf(members.filter(({ name }) => roleOf(name) === "config")) }
      : {
          "storage.dbPath": dataPath,
          "replication.replSetName": groupOf(self.name),
          "sharding.clusterRole": `${role}svr`,
        }),
    ...options.configuration[role],
  };
  return `${header(options, self.name)}
# Certificates of the authority ${sha256(bundle(authority))}
${JSON.stringify(nested(settings), undefined, 2)}
`;
}

/** Makes `{ net: { port: 1 } }` of `{ "net.port": 1 }`. */
function nested(settings: Record<string, unknown>): object {
  const section = (): Record<string, unknown> => Object.create(null) as Record<string, unknown>;
  const root = section();
  for (const [key, value] of Object.entries(settings)) {
    const parts = key.split(".");
    let parent = root;
    for (const part of parts.slice(0, -1)) {
      parent[part] ??= section();
      if (typeof parent[part] !== "object")
        throw new Error(`configuration: ${part} has a value, and so cannot have ${key}`);
      parent = parent[part] as Record<string, unknown>;
    }
    parent[parts.at(-1)!] = value;
  }
  return root;
}
