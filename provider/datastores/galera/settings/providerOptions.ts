import { optionNameWithoutPrefixes, formatSettingLine, stripQuotes } from "./spelling";

/** A Galera provider option: one entry in `wsrep_provider_options`. */
interface ProviderOption {
  /** The default value. */
  defaultValue: string;
  /** True if the option can be changed at runtime. */
  live: boolean;
  /** The pattern of valid values. */
  pattern: RegExp;
}

const duration = /^P(?=.)(\d+(\.\d+)?D)?(T(?=.)(\d+(\.\d+)?H)?(\d+(\.\d+)?M)?(\d+(\.\d+)?S)?)?$/;
const flag = /^(yes|no|true|false|on|off|1|0)$/i;
const count = /^\d+$/;
const fraction = /^(0(\.\d+)?|1(\.0+)?)$/;
const size = /^\d+[KMGT]?$/i;
const buffer = /^(auto|\d+[KMGT]?)$/i;

const defineOptions = (live: boolean, pattern: RegExp, defaults: Record<string, string>): [string, ProviderOption][] =>
  Object.entries(defaults).map(([key, defaultValue]) => [key, { defaultValue, live, pattern }]);

/**
 * The provider options that users can safely set, with the defaults of Galera 26.4. Tests on real members showed which
 * ones can be changed at runtime. Every other option is managed by the package, is specific to one member, or can crash
 * the server.
 */
const allowedOptions = new Map([
  ...defineOptions(true, flag, { "cert.log_conflicts": "no", "cert.optimistic_pa": "yes", "gcs.sync_donor": "no" }),
  ...defineOptions(true, duration, {
    "evs.inactive_timeout": "PT15S",
    "evs.install_timeout": "PT7.5S",
    "evs.join_retrans_period": "PT1S",
    "evs.keepalive_period": "PT1S",
    "evs.suspect_timeout": "PT5S",
    "repl.causal_read_timeout": "PT30S",
  }),
  ...defineOptions(true, count, {
    "evs.send_window": "4",
    "evs.user_send_window": "2",
    "gcs.fc_debug": "0",
    "gcs.fc_limit": "16",
  }),
  ...defineOptions(true, fraction, { "gcs.fc_factor": "1.0" }),
  ...defineOptions(true, size, { "gcache.keep_pages_size": "0" }),
  // Galera does not accept a unit suffix for this size.
  ...defineOptions(true, count, { "repl.max_ws_size": "2147483647" }),
  ...defineOptions(true, /^FLAT(8|16)A?$/, { "repl.key_format": "FLAT8" }),
  ...defineOptions(false, flag, { "gcs.fc_master_slave": "no", "gcs.fc_single_primary": "no" }),
  ...defineOptions(false, size, { "gcs.max_packet_size": "64500" }),
  ...defineOptions(false, buffer, { "socket.recv_buf_size": "auto", "socket.send_buf_size": "auto" }),
]);

/** The defaults in which Percona's build of Galera differs. */
const perconaDefaults: Record<string, string> = {
  "cert.optimistic_pa": "no",
  "evs.send_window": "10",
  "evs.user_send_window": "4",
  "gcs.fc_limit": "100",
};

/** The reasons why users cannot set certain Galera provider options, by pattern of the option name. */
const forbiddenReasons: [RegExp, string][] = [
  [/^gcache\.size$/, "`gcacheSize` sets it"],
  [/^socket\.(ssl|dynamic)/, "replication uses the cluster's own certificates"],
  [/^gcache\./, "the package expects the write-set cache in its default location, and relies on it after a restart"],
  [/^pc\./, "the package relies on Galera's default quorum rules"],
  [/^(base_|gmcast\.|ist\.)/, "members use it to find each other"],
  [/^evs\.auto_evict$/, "only `pulumi up` may remove members from the cluster"],
];

/** The name of the setting that holds all provider options. */
export const providerOptionsSettingName = "wsrep_provider_options";

/** Parses a string such as `gcs.fc_limit=256; gcs.fc_factor=0.8` into names and values. */
export const parseProviderOptions = (text: string): [string, string][] =>
  stripQuotes(text)
    .split(";")
    .filter((part) => part.trim() !== "")
    .map((part) => {
      const [key = "", value = ""] = part.split(/=([^]*)/);
      return [key.trim().toLowerCase(), value.trim()];
    });

/** Converts a duration such as `PT1M30S` to seconds. */
function durationToSeconds(text: string): number {
  const units = { D: 86_400, H: 3600, M: 60, S: 1 };
  return [...text.matchAll(/([\d.]+)([DHMS])/g)].reduce(
    (sum, [, digits, unit]) => sum + Number(digits) * units[unit as keyof typeof units],
    0,
  );
}

/**
 * Returns an error for each conflict between provider options. A running member accepts some of these combinations, but
 * then fails at its next start. The limits were found by testing real members.
 */
function findConflicts(text: string, vendor: string): string[] {
  const given = new Map(parseProviderOptions(text));
  const valueOf = (key: string) => given.get(key) ?? providerOptionDefault(key, vendor);
  const keepalive = durationToSeconds(valueOf("evs.keepalive_period"));
  const retransmit = durationToSeconds(valueOf("evs.join_retrans_period"));
  const suspect = durationToSeconds(valueOf("evs.suspect_timeout"));
  const inactive = durationToSeconds(valueOf("evs.inactive_timeout"));
  const install = given.has("evs.install_timeout") ? durationToSeconds(valueOf("evs.install_timeout")) : inactive / 2;
  const rules: [holds: boolean, rule: string][] = [
    [
      keepalive >= 0.1 && 3 * keepalive < suspect,
      "evs.keepalive_period must be at least PT0.1S, and less than a third of evs.suspect_timeout",
    ],
    [
      !given.has("evs.join_retrans_period") || (retransmit >= 0.1 && 3 * retransmit < suspect),
      "evs.join_retrans_period must be at least PT0.1S, and less than a third of evs.suspect_timeout",
    ],
    [suspect <= inactive, "evs.suspect_timeout must not be longer than evs.inactive_timeout"],
    [
      install >= 1 && install <= inactive,
      "evs.install_timeout must be at least PT1S, and not longer than evs.inactive_timeout. Its default is half of evs.inactive_timeout",
    ],
    [
      Number(valueOf("evs.user_send_window")) <= Number(valueOf("evs.send_window")),
      "evs.user_send_window must not be larger than evs.send_window",
    ],
  ];
  return rules.filter(([holds]) => !holds).map(([, rule]) => rule);
}

/** Validates the user's provider options. Returns the error messages, each of which names the option. */
export function validateProviderOptions(text: string, vendor: string): string[] {
  const errors = findInvalidOptions(text);
  return errors.length > 0 ? errors : findConflicts(text, vendor);
}

function findInvalidOptions(text: string): string[] {
  return parseProviderOptions(text).flatMap(([key, value]) => {
    const known = allowedOptions.get(key);
    const reason = forbiddenReasons.find(([pattern]) => pattern.test(key))?.[1] ?? "a wrong value can crash a member";
    if (known === undefined) return [`${key} cannot be set, because ${reason}. Remove it`];
    return known.pattern.test(value)
      ? []
      : [`${key} cannot be ${JSON.stringify(value)}. Use the same format as its default, ${known.defaultValue}`];
  });
}

type Setting = [name: string, value: string | number | boolean];

/**
 * Adds `sync_binlog = 1` if the binary log is on and the user has not set `sync_binlog`. Otherwise, a power loss could
 * lose acknowledged commits: at startup, MariaDB rolls back transactions that are missing from the binary log.
 */
function withSyncedBinlog(settings: Setting[]): Setting[] {
  const log = settings.findLast(([key]) => optionNameWithoutPrefixes(key) === "log_bin");
  const isOn = log !== undefined && !/^(loose[_-])?(skip|disable)/i.test(formatSettingLine(...log));
  return isOn && !settings.some(([key]) => optionNameWithoutPrefixes(key) === "sync_binlog")
    ? [["sync_binlog", 1], ...settings]
    : settings;
}

/** Splits a configuration into server settings and individual Galera provider options. */
export function splitProviderOptions(configuration: Record<string, Setting[1]>): {
  settings: Setting[];
  parts: [string, string][];
} {
  const entries = Object.entries(configuration);
  return {
    settings: withSyncedBinlog(
      entries.filter(([key]) => optionNameWithoutPrefixes(key) !== providerOptionsSettingName),
    ),
    parts: entries
      .filter(([key]) => optionNameWithoutPrefixes(key) === providerOptionsSettingName)
      .flatMap(([, value]) => parseProviderOptions(String(value))),
  };
}

/**
 * Returns the user's provider options from a `wsrep_provider_options` value, omitting the ones that the package adds.
 */
export const userProviderOptions = (text: string): [string, string][] =>
  parseProviderOptions(text).filter(([key]) => allowedOptions.has(key));

export const isProviderOption = (setting: string): boolean => allowedOptions.has(setting);
export const isDynamicProviderOption = (setting: string): boolean => allowedOptions.get(setting)?.live === true;
export const providerOptionDefault = (setting: string, vendor: string): string =>
  (vendor === "percona" ? perconaDefaults[setting] : undefined) ?? allowedOptions.get(setting)!.defaultValue;

/**
 * Returns the name of the system variable for a provider option, such as `wsrep_provider_gcs_fc_limit`. These variables
 * exist on servers with the `wsrep_provider` plugin, which MariaDB 11.8 loads by default. Such a server rejects changes
 * to `wsrep_provider_options`, so each option must be set through its own variable.
 */
export const variableNameOfProviderOption = (key: string): string => `wsrep_provider_${key.replaceAll(".", "_")}`;

/** Converts a provider option's value to the format of its system variable: seconds, a plain number, or ON or OFF. */
export function toSystemVariableValue(type: string, value: string): string {
  if (type === "BOOLEAN") return /^(yes|true|on|1)$/i.test(value) ? "ON" : "OFF";
  if (duration.test(value)) return String(durationToSeconds(value));
  const [, digits, unit] = /^(\d+)([KMGT])$/i.exec(value) ?? [];
  return digits === undefined ? value : String(Number(digits) * 1024 ** ("KMGT".indexOf(unit!.toUpperCase()) + 1));
}

/** The statements that make MariaDB reload its certificates, for both client and replication connections. */
export const reloadMariadbCertificatesSql = `FLUSH SSL;
SET @plugin = (SELECT COUNT(*) FROM information_schema.SYSTEM_VARIABLES WHERE VARIABLE_NAME = '${variableNameOfProviderOption("socket.ssl_reload")}');
EXECUTE IMMEDIATE IF(@plugin, 'SET GLOBAL ${variableNameOfProviderOption("socket.ssl_reload")} = ON', "SET GLOBAL ${providerOptionsSettingName} = 'socket.ssl_reload=1'");`;

/** The statements that make Percona XtraDB Cluster reload its certificates. */
export const reloadPerconaCertificatesSql = `ALTER INSTANCE RELOAD TLS;
SET GLOBAL ${providerOptionsSettingName} = 'socket.ssl_reload=1';`;
