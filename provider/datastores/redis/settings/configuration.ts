import { dirname } from "node:path";
import { createHash, hkdfSync } from "node:crypto";
import { trustBundleOf, listAuthorities } from "../../../security/bundle";
import { mountPoint } from "../../../guest/volume";
import type { CertificateAuthority } from "../../../document/inputs";
import { escapeRedisValue, renderTemplate } from "../../../member/template";
import { differingKeys } from "../../../document/unknowns";
import type { Member, ClusterSpec } from "../../../planning/spec";
import type { RunContext } from "../../../member/runContext";
import { normalizeSettingValue, type Options } from "../options";
import { acceptedClientPermissions, clientPermissions } from "./permissions";
import { configuredMaxMemory } from "./tuning";

type Passwords = RunContext<unknown>["passwords"];
type ClientOptions = Pick<Options, "clientCommands">;

/** The Debian packages and the system user of each vendor. */
const vendors = {
  redis: { server: "redis-server", tools: "redis-tools", user: "redis" },
  valkey: { server: "valkey-server", tools: "valkey-tools", user: "valkey" },
};
/** Returns the vendor's package names and system user. `server` is also the name of the binary and the systemd unit. */
export const vendorPackagesAndUser = ({ vendor }: Pick<Options, "vendor">) => vendors[vendor];

export const requiredPackages = (options: Pick<Options, "vendor">): string[] => [
  vendorPackagesAndUser(options).server,
  "xfsprogs",
];
/** The apt preferences file that pins the server's version. */
export const aptPreferencesFile = "/etc/apt/preferences.d/99-datastore";

/**
 * Returns apt preferences that pin the server and its tools to one major version. `apt install name=version` is not
 * used, because it would pin only the server. It would also need the package epoch, which differs between vendors.
 */
export function aptPreferences(vendor: Options["vendor"], version: string): string {
  const { server, tools } = vendors[vendor];
  const pin = (versions: string, priority: number) =>
    `Package: ${server} ${tools}\nPin: version ${versions}\nPin-Priority: ${priority}\n`;
  const wanted = pin(`/^([0-9]+:)?${version.replace(".", "[.]")}[.]/`, 990);
  return `${wanted}\n${pin("*", -1)}`;
}

/** The name prefixes of the packages that must have the same version on all members. */
export const packageNamePrefixes = ["redis", "valkey"];

export const port = 6379;
export const clusterBusPort = 16379;
/** The name of the Redis data directory, relative to the root of the member's volume. */
export const dataDirectory = "redis";
export const dataPath = `${mountPoint}/${dataDirectory}`;
/**
 * The path of `nodes.conf`, relative to the data directory. The file has its own directory, which `xfs_io` marks for
 * synchronous writes.
 *
 * Redis calls fsync on the file only after critical changes, such as votes. On XFS, a power loss after a write without
 * fsync can leave the file empty or truncated. The server then fails to start with "corrupted cluster config file"
 * (Redis: `cluster.c`, clusterSaveConfig; kernel: xfs, `inherit_sync`).
 */
export const nodesConfFile = "cluster/nodes.conf";
export const configDirectory = "/etc/datastores/redis";
export const configFile = `${configDirectory}/server.conf`;
/** The file with the declared users. The server reads every file of this suffix at its start. */
export const usersFile = `${configDirectory}/declared.users`;
/**
 * The file that records which settings the running server uses, in the format of `renderConfigHeader`. It is written at
 * each start, and updated when settings are changed at runtime.
 */
export const runningSettingsFile = "/run/datastores/options";

/**
 * Returns the file or directory that holds a member's keys, relative to the data directory. The systemd unit checks for
 * it before a start, because a primary that started empty would make its replicas discard their data.
 */
export const dataFileOrDirectory = ({ persistence }: Pick<Options, "persistence">): string =>
  persistence === "snapshots" ? "dump.rdb" : "appendonlydir";

export const sha256 = (text: string): string => createHash("sha256").update(text).digest("hex");

/**
 * Returns the two ACL accounts that this package uses itself: one for administration and one for replication. Both
 * passwords are derived from the private key of the certificate authority, which is never copied to a member.
 */
export const deriveAdminAndReplicaUsers = (authority: Pick<CertificateAuthority, "key">) => {
  const password = (name: string) => Buffer.from(hkdfSync("sha256", authority.key, "", name, 24)).toString("base64url");
  return {
    administrator: { name: "datastores", password: password("administrator") },
    replica: { name: "replica", password: password("replica") },
  };
};

/**
 * Returns the administrator and replication accounts for each certificate authority (CA) whose private key is known.
 * The accounts of the CA that currently signs certificates come first.
 */
export const adminAndReplicaUsersPerCa = (authority: CertificateAuthority) =>
  listAuthorities(authority)
    .filter(({ key }) => key !== "")
    .map(deriveAdminAndReplicaUsers);

/**
 * The settings that cannot change while the server runs (Redis 7.0 and Valkey 8.1: `config.c`, IMMUTABLE_CONFIG). If
 * this list misses one, `applyLiveSettings` detects that from the `CONFIG SET` error.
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

export const settingNeedsRestart = (key: string): boolean => immutableSettings.includes(key.toLowerCase());

/**
 * Returns the settings that override the server's defaults. `live` settings apply at once, and `fixed` settings need a
 * restart.
 */
export function serverSettings(options: Options): {
  live: Record<string, string>;
  fixed: Record<string, string>;
} {
  const { configuration, persistence } = options;
  const maxMemory = configuredMaxMemory(options);
  const persistenceSettings: Record<string, string> =
    persistence === "snapshots"
      ? { appendonly: "no" }
      : { appendonly: "yes", appendfsync: persistence === "always" ? "always" : "everysec", save: "" };
  const userSettings = Object.entries(configuration)
    .map(([key, value]): [string, string] => [key.toLowerCase(), normalizeSettingValue(value)])
    .filter(([key]) => !(key in persistenceSettings));
  return {
    live: {
      ...Object.fromEntries(userSettings.filter(([key]) => !settingNeedsRestart(key))),
      ...persistenceSettings,
      ...(maxMemory === undefined ? {} : { maxmemory: String(maxMemory) }),
    },
    fixed: Object.fromEntries(userSettings.filter(([key]) => settingNeedsRestart(key))),
  };
}

export const configHeaderLineCount = 3;

/**
 * Returns the three comment lines at the top of the configuration file, which are used to detect changed settings:
 *
 * 1. A hash of everything that needs a restart.
 * 2. The names of the runtime settings. If the user removes one, the server needs a restart to return to the default.
 * 3. A hash of the values of the runtime settings.
 */
export function renderConfigHeader(options: Options): string {
  const { live, fixed } = serverSettings(options);
  const { restartTrigger, upgradeTrigger, tuning } = options;
  const requiredPackages = upgradeTrigger ? `packages ${upgradeTrigger}` : undefined;
  const restarts = [restartTrigger, requiredPackages, tuning && `tuning ${tuning}`].filter(
    (each) => each !== undefined,
  );
  return `# fixed ${sha256(JSON.stringify([...Object.entries(fixed).sort(), ...restarts]))}\n# live ${Object.keys(live).sort().join(" ")}\n# values ${sha256(JSON.stringify(Object.entries(live).sort()))}\n`;
}

const triggers = ["restartTrigger", "tuning", "upgradeTrigger"] as const;

/** Lists the changed settings for display in a plan. Each is labelled as applied "live" or "at a restart". */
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

/**
 * Returns what `runningSettingsFile` should contain once `CONFIG SET` has applied the desired runtime settings.
 * `running` is the file's current content. If the server also needs a restart, the first two lines are kept, so that
 * the restart stays pending.
 */
export function updatedRunningSettings(options: Options, running: string): string {
  if (canApplySettingsLive(options, running)) return renderConfigHeader(options);
  const [started, wanted] = [running, renderConfigHeader(options)].map((text) => text.split("\n"));
  return [...started!.slice(0, configHeaderLineCount - 1), ...wanted!.slice(configHeaderLineCount - 1)].join("\n");
}

/**
 * Returns the content of `runningSettingsFile`, changed so that the server appears to need a restart. Used when `CONFIG
 * SET` rejects a setting as immutable.
 */
export const withRestartPending = (running: string): string => running.replace(/^# fixed .*$/m, "# fixed none");

/** Formats a setting as it appears in the configuration file. */
export const formatSettingLine = (name: string, value: string): string => `\n${name} ${escapeRedisValue(value)}\n`;

/**
 * Returns whether a running server can get the desired settings without a restart. `started` is the header of the
 * configuration that the server runs with (see `renderConfigHeader`).
 */
export function canApplySettingsLive(options: Options, started: string): boolean {
  const [fixed = "", live = ""] = started.split("\n");
  const [wantedFixed, wantedLive = ""] = renderConfigHeader(options).split("\n");
  const keys = (line: string) => line.split(" ").slice(2);
  return fixed === wantedFixed && keys(live).every((key) => keys(wantedLive).includes(key));
}

/** Formats passwords as ACL hashes, so that client and administrator passwords are never stored in plain text. */
const passwordHashes = (passwords: string[]): string => passwords.map((password) => `#${sha256(password)}`).join(" ");

/**
 * Returns the ACL rules of each user, in the format of `ACL SETUSER` and the configuration file. The administrator and
 * replication users accept one password per certificate authority, so that they keep working during a CA rotation.
 */
export const aclUsers = (
  passwords: Passwords,
  authority: CertificateAuthority,
  options: ClientOptions = {},
): Record<string, string> => {
  const all = adminAndReplicaUsersPerCa(authority);
  const hashesFor = (account: keyof ReturnType<typeof deriveAdminAndReplicaUsers>) =>
    passwordHashes(all.map((accountSet) => accountSet[account].password));
  return {
    default: defaultUserAclRules(passwords, options),
    [all[0]!.administrator.name]: `reset on ${hashesFor("administrator")} ~* &* +@all`,
    [all[0]!.replica.name]: `reset on ${hashesFor("replica")} +psync +replconf +ping`,
  };
};

/** Returns the ACL rules of the `default` user, which clients log in as. */
export const defaultUserAclRules = (passwords: Passwords, options: ClientOptions = {}): string =>
  userRules(passwords, clientPermissions(options));

const userRules = (passwords: Passwords, permissions: string): string =>
  `reset on ${passwordHashes(passwords)} ${permissions}`;
const defaultUserLine = (client: string): string => `user default ${client}\n`;

/**
 * Returns the ACL line of the configuration file that defines `default`, the user that clients log in as. This line is
 * checked and updated separately from the rest of the file.
 */
export const defaultUserAclLine = (passwords: Passwords, options: ClientOptions = {}): string =>
  defaultUserLine(defaultUserAclRules(passwords, options));
/**
 * Returns the ACL lines for the clients' user that count as up to date. The first is the line that this version of the
 * package writes. A second line, if present, is what earlier versions wrote.
 */
export const acceptedAclLines = (passwords: Passwords, options: ClientOptions = {}): string[] =>
  acceptedClientPermissions(options).map((permissions) => defaultUserLine(userRules(passwords, permissions)));
/** Returns whether `checksum` is the SHA-256 hash of an up-to-date ACL line for the clients' user. */
export const isAclLineHashUpToDate = (
  checksum: string | undefined,
  passwords: Passwords,
  options: ClientOptions = {},
): boolean => acceptedAclLines(passwords, options).some((line) => sha256(line) === checksum);
export const removeDefaultUserAclLine = (text: string): string => text.replace(/^user default .*\n/m, "");
export const replaceDefaultUserAclLine = (text: string, line: string): string =>
  text.replace(/^user default .*\n/m, () => line);

/** Returns a member's complete configuration file. It contains the replication password in plain text. */
export function renderConfigFile(
  spec: ClusterSpec<Options>,
  self: Member,
  passwords: Passwords,
  authority: CertificateAuthority,
): string {
  const { live, fixed } = serverSettings(spec.options);
  const { replica } = adminAndReplicaUsersPerCa(authority)[0]!;
  return (
    renderConfigHeader(spec.options) +
    renderTemplate(dirname(__dirname), "server.conf", escapeRedisValue, {
      authority: sha256(trustBundleOf(authority)),
      folder: configDirectory,
      port,
      data: dataPath,
      nodesFile: nodesConfFile,
      self,
      replica,
      users: aclUsers(passwords, authority, spec.options),
      settings: { ...fixed, ...live },
    })
  );
}
