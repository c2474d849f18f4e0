import { dirname } from "node:path";
import { createHash, hkdfSync } from "node:crypto";
import { trustBundleOf, listAuthorities } from "../../../security/bundle";
import { mountPoint } from "../../../guest/volume";
import type { Authority } from "../../../document/inputs";
import { escapeRedisValue, renderTemplate } from "../../../member/template";
import { differingKeys } from "../../../document/unknowns";
import type { Member, ClusterSpec } from "../../../planning/spec";
import type { RunContext } from "../../../member/runContext";
import { normalizeSettingValue, type Options } from "../options";
import { acceptedClientPermissions, clientPermissions } from "./permissions";

type Passwords = RunContext<unknown>["passwords"];
type ClientOptions = Pick<Options, "clientCommands">;

/** The Debian packages and the system user of each vendor. */
const vendors = {
  redis: { server: "redis-server", tools: "redis-tools", user: "redis" },
  valkey: { server: "valkey-server", tools: "valkey-tools", user: "valkey" },
};
export const vendorOf = ({ vendor }: Pick<Options, "vendor">) => vendors[vendor];

export const requiredPackages = (options: Pick<Options, "vendor">): string[] => [vendorOf(options).server, "xfsprogs"];
/** The apt preferences file that pins the server's version. */
export const aptPreferencesFile = "/etc/apt/preferences.d/99-datastore";

/**
 * Returns apt preferences that allow only one major version of the server and its tools. Installing `name=version`
 * instead would pin only the server, and would need the package epoch, which differs between vendors.
 */
export function aptPreferences(vendor: Options["vendor"], version: string): string {
  const { server, tools } = vendors[vendor];
  const pin = (versions: string, priority: number) =>
    `Package: ${server} ${tools}\nPin: version ${versions}\nPin-Priority: ${priority}\n`;
  const wanted = pin(`/^([0-9]+:)?${version.replace(".", "[.]")}[.]/`, 990);
  return `${wanted}\n${pin("*", -1)}`;
}

/** The name prefixes of the packages that must have the same version on all members. */
export const packagePrefixes = ["redis", "valkey"];

export const port = 6379;
export const busPort = 16379;
/** The data directory, relative to the volume's root, where the marker file also is. */
export const dataDirectory = "redis";
export const dataPath = `${mountPoint}/${dataDirectory}`;
/**
 * The cluster state file, relative to the data directory. It has its own directory, which `xfs_io` marks for
 * synchronous writes. Redis syncs this file only for critical changes such as votes. A power loss after any other save
 * can leave it empty or truncated on XFS, and the server then fails to start with "corrupted cluster config file"
 * (Redis: `cluster.c`, clusterSaveConfig; kernel: xfs, `inherit_sync`).
 */
export const nodesFile = "cluster/nodes.conf";
export const configDirectory = "/etc/datastores/redis";
export const configFile = `${configDirectory}/server.conf`;
/**
 * The file that holds the header of the running server's configuration: its startup settings, and the live changes
 * since.
 */
export const runningHeaderFile = "/run/datastores/options";

/**
 * Returns the file or directory that holds a member's keys, relative to the data directory. A primary that started
 * without it would make its replicas discard their data.
 */
export const dataFile = ({ persistence }: Pick<Options, "persistence">): string =>
  persistence === "snapshots" ? "dump.rdb" : "appendonlydir";

export const sha256 = (text: string): string => createHash("sha256").update(text).digest("hex");

/**
 * Returns the provider's administrator account and the replication account. Both passwords are derived from the CA's
 * private key, which no guest has.
 */
export const internalAccounts = (authority: Pick<Authority, "key">) => {
  const password = (name: string) => Buffer.from(hkdfSync("sha256", authority.key, "", name, 24)).toString("base64url");
  return {
    administrator: { name: "datastores", password: password("administrator") },
    replica: { name: "replica", password: password("replica") },
  };
};

/** Returns the internal accounts of each CA whose private key is known, starting with the signing CA. */
export const accountsPerAuthority = (authority: Authority) =>
  listAuthorities(authority)
    .filter(({ key }) => key !== "")
    .map(internalAccounts);

/**
 * The settings that cannot change while the server runs (Redis 7.0 and Valkey 8.1: `config.c`, IMMUTABLE_CONFIG).
 * `applyLiveSettings` detects any others from the server's reply.
 */
const immutableSettings = [
  "always-show-logo",
  "aof_rewrite_cpulist",
  "aof-rewrite-cpulist",
  "bgsave_cpulist",
  "bgsave-cpulist",
  "bio_cpulist",
  "bio-cpulist",
  "disable-thp",
  "io-threads",
  "io-threads-do-reads",
  "rdbchecksum",
  "server_cpulist",
  "server-cpulist",
  "set-proc-title",
  "socket-mark-id",
  "syslog-enabled",
  "syslog-facility",
  "syslog-ident",
  "tcp-backlog",
];

export const needsRestart = (key: string): boolean => immutableSettings.includes(key.toLowerCase());

/**
 * Returns the settings that override the server's defaults. `live` settings apply at once, and `fixed` settings need a
 * restart.
 */
export function serverSettings({ configuration, persistence, maxMemory }: Options): {
  live: Record<string, string>;
  fixed: Record<string, string>;
} {
  const persistenceSettings: Record<string, string> =
    persistence === "snapshots"
      ? { appendonly: "no" }
      : { appendonly: "yes", appendfsync: persistence === "always" ? "always" : "everysec", save: "" };
  const userSettings = Object.entries(configuration)
    .map(([key, value]): [string, string] => [key.toLowerCase(), normalizeSettingValue(value)])
    .filter(([key]) => !(key in persistenceSettings));
  return {
    live: {
      ...Object.fromEntries(userSettings.filter(([key]) => !needsRestart(key))),
      ...persistenceSettings,
      ...(maxMemory === undefined ? {} : { maxmemory: String(maxMemory) }),
    },
    fixed: Object.fromEntries(userSettings.filter(([key]) => needsRestart(key))),
  };
}

export const headerLineCount = 3;

/**
 * Returns the first lines of the configuration file: a hash of everything that needs a restart, the names of the live
 * settings, and a hash of their values. The names reveal a removed setting, which returns to its default only at a
 * restart.
 */
export function configHeader(options: Options): string {
  const { live, fixed } = serverSettings(options);
  const { restartTrigger, upgradeTrigger } = options;
  const requiredPackages = upgradeTrigger ? `packages ${upgradeTrigger}` : undefined;
  const restarts = [restartTrigger, requiredPackages].filter((each) => each !== undefined);
  return `# fixed ${sha256(JSON.stringify([...Object.entries(fixed).sort(), ...restarts]))}\n# live ${Object.keys(live).sort().join(" ")}\n# values ${sha256(JSON.stringify(Object.entries(live).sort()))}\n`;
}

const triggers = ["restartTrigger", "upgradeTrigger"] as const;

/** Lists the changed settings for a step's note, and says whether each applies live or at a restart. */
export function describeSettingChanges(was: Options, wanted: Options): string {
  const [before, after] = [serverSettings(was), serverSettings(wanted)];
  const live = differingKeys(before.live, after.live).map(
    (key) => `${key} ${key in after.live ? "live" : "at a restart"}`,
  );
  const fixed = differingKeys(before.fixed, after.fixed).map((key) => `${key} at a restart`);
  return [...live, ...fixed]
    .sort()
    .concat(triggers.filter((key) => was[key] !== wanted[key]).map((key) => `${key} at a restart`))
    .join(", ");
}

/** Returns the header that describes a running server after it has received all desired live settings. */
export function headerAfterLiveUpdate(options: Options, running: string): string {
  if (needsNoRestart(options, running)) return configHeader(options);
  const [started, wanted] = [running, configHeader(options)].map((text) => text.split("\n"));
  return [...started!.slice(0, headerLineCount - 1), ...wanted!.slice(headerLineCount - 1)].join("\n");
}

/**
 * Changes a running server's header so that it shows a pending restart. Used when the server rejects a setting as
 * immutable.
 */
export const markRestartPending = (running: string): string => running.replace(/^# fixed .*$/m, "# fixed none");

/** Formats a setting as it appears in the configuration file. */
export const settingLine = (name: string, value: string): string => `\n${name} ${escapeRedisValue(value)}\n`;

/** Returns whether a server that started with this header can reach the desired settings without a restart. */
export function needsNoRestart(options: Options, started: string): boolean {
  const [fixed = "", live = ""] = started.split("\n");
  const [wantedFixed, wantedLive = ""] = configHeader(options).split("\n");
  const keys = (line: string) => line.split(" ").slice(2);
  return fixed === wantedFixed && keys(live).every((key) => keys(wantedLive).includes(key));
}

/** Formats passwords as ACL hashes, so that client and administrator passwords are never stored in plain text. */
const passwordHashes = (passwords: string[]): string => passwords.map((password) => `#${sha256(password)}`).join(" ");

/**
 * Returns the ACL rules of each user, in the format of `ACL SETUSER` and the configuration file. The internal accounts
 * accept one password per trusted CA.
 */
export const aclUsers = (
  passwords: Passwords,
  authority: Authority,
  options: ClientOptions = {},
): Record<string, string> => {
  const all = accountsPerAuthority(authority);
  const hashesFor = (account: keyof ReturnType<typeof internalAccounts>) =>
    passwordHashes(all.map((accountSet) => accountSet[account].password));
  return {
    default: clientUserRules(passwords, options),
    [all[0]!.administrator.name]: `reset on ${hashesFor("administrator")} ~* &* +@all`,
    [all[0]!.replica.name]: `reset on ${hashesFor("replica")} +psync +replconf +ping`,
  };
};

/** Returns the ACL rules of the `default` user, which clients log in as. */
export const clientUserRules = (passwords: Passwords, options: ClientOptions = {}): string =>
  userRules(passwords, clientPermissions(options));

const userRules = (passwords: Passwords, permissions: string): string =>
  `reset on ${passwordHashes(passwords)} ${permissions}`;
const defaultUserLine = (client: string): string => `user default ${client}\n`;

/**
 * Returns the configuration line that defines the client user. It is observed and updated separately from the rest of
 * the file.
 */
export const clientUserLine = (passwords: Passwords, options: ClientOptions = {}): string =>
  defaultUserLine(clientUserRules(passwords, options));
/** Returns every client user line that counts as up to date, starting with the one that this version writes. */
export const acceptedClientUserLines = (passwords: Passwords, options: ClientOptions = {}): string[] =>
  acceptedClientPermissions(options).map((permissions) => defaultUserLine(userRules(passwords, permissions)));
/** Returns whether a checksum belongs to a client user line that counts as up to date. */
export const isAcceptedClientLineHash = (
  checksum: string | undefined,
  passwords: Passwords,
  options: ClientOptions = {},
): boolean => acceptedClientUserLines(passwords, options).some((line) => sha256(line) === checksum);
export const withoutClientUser = (text: string): string => text.replace(/^user default .*\n/m, "");
export const withClientUser = (text: string, line: string): string => text.replace(/^user default .*\n/m, () => line);

/** Returns a member's complete configuration file. It contains the replication password in plain text. */
export function renderConfigFile(
  spec: ClusterSpec<Options>,
  self: Member,
  passwords: Passwords,
  authority: Authority,
): string {
  const { live, fixed } = serverSettings(spec.options);
  const { replica } = accountsPerAuthority(authority)[0]!;
  return (
    configHeader(spec.options) +
    renderTemplate(dirname(__dirname), "server.conf", escapeRedisValue, {
      authority: sha256(trustBundleOf(authority)),
      folder: configDirectory,
      port,
      data: dataPath,
      nodesFile,
      self,
      replica,
      users: aclUsers(passwords, authority, spec.options),
      settings: { ...fixed, ...live },
    })
  );
}
