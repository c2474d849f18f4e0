import { optionOf, settingLine, unquoted } from "./spelling";

/** An option of Galera's own, one of many in `wsrep_provider_options`. */
interface Own {
  /** What it is without a word. */
  standard: string;
  /** Whether a member that runs takes another value. */
  live: boolean;
  /** How its values look. */
  like: RegExp;
}

const duration = /^P(?=.)(\d+(\.\d+)?D)?(T(?=.)(\d+(\.\d+)?H)?(\d+(\.\d+)?M)?(\d+(\.\d+)?S)?)?$/;
const flag = /^(yes|no|true|false|on|off|1|0)$/i;
const count = /^\d+$/;
const share = /^(0(\.\d+)?|1(\.0+)?)$/;
const size = /^\d+[KMGT]?$/i;
const buffer = /^(auto|\d+[KMGT]?)$/i;

const all = (live: boolean, like: RegExp, standards: Record<string, string>): [string, Own][] =>
  Object.entries(standards).map(([key, standard]) => [key, { standard, live, like }]);

/**
 * Those that harm nobody, with what Galera 26.4 has itself. Which of them a member takes while it runs was tried on
 * real ones. Any other is the package's, or of one member alone, or can end a server.
 */
const own = new Map([
  ...all(true, flag, { "cert.log_conflicts": "no", "cert.optimistic_pa": "yes", "gcs.sync_donor": "no" }),
  ...all(true, duration, {
    "evs.inactive_timeout": "PT15S",
    "evs.install_timeout": "PT7.5S",
    "evs.keepalive_period": "PT1S",
    "evs.suspect_timeout": "PT5S",
    "repl.causal_read_timeout": "PT30S",
  }),
  ...all(true, count, {
    "evs.send_window": "4",
    "evs.user_send_window": "2",
    "gcs.fc_debug": "0",
    "gcs.fc_limit": "16",
  }),
  ...all(true, share, { "gcs.fc_factor": "1.0" }),
  ...all(true, size, { "gcache.keep_pages_size": "0" }),
  // Of this one Galera takes no unit.
  ...all(true, count, { "repl.max_ws_size": "2147483647" }),
  ...all(true, /^FLAT(8|16)A?$/, { "repl.key_format": "FLAT8" }),
  ...all(false, flag, { "gcs.fc_master_slave": "no", "gcs.fc_single_primary": "no" }),
  ...all(false, size, { "gcs.max_packet_size": "64500" }),
  ...all(false, buffer, { "socket.recv_buf_size": "auto", "socket.send_buf_size": "auto" }),
]);

/** Why others are the package's, by how their names begin. */
const reasons: [RegExp, string][] = [
  [/^gcache\.size$/, "`gcacheSize` sets it"],
  [/^socket\.(ssl|dynamic)/, "replication uses the cluster's own certificates"],
  [/^gcache\./, "the package looks for the cache of writes where Galera puts it, and counts on it after a restart"],
  [/^pc\./, "the package counts on Galera's own rule of who is a majority"],
  [/^(base_|gmcast\.|ist\.)/, "members find each other by it"],
  [/^evs\.auto_evict$/, "who leaves the cluster is decided by `pulumi up`"],
];

/** The name of the setting that holds them all. */
export const container = "wsrep_provider_options";

/** The options in a text such as `gcs.fc_limit=256; gcs.fc_factor=0.8`. */
export const partsOf = (text: string): [string, string][] =>
  unquoted(text)
    .split(";")
    .filter((part) => part.trim() !== "")
    .map((part) => {
      const [key = "", value = ""] = part.split(/=([^]*)/);
      return [key.trim().toLowerCase(), value.trim()];
    });

/** Seconds in a duration such as `PT1M30S`. */
function secondsIn(text: string): number {
  const units = { D: 86_400, H: 3600, M: 60, S: 1 };
  return [...text.matchAll(/([\d.]+)([DHMS])/g)].reduce(
    (sum, [, digits, unit]) => sum + Number(digits) * units[unit as keyof typeof units],
    0,
  );
}

/**
 * Names values that do not go together. A member that runs takes some of them, and does not start with them the next
 * time: these are the bounds that it then has, tried on real ones.
 */
function wrongTogether(text: string): string[] {
  const given = new Map(partsOf(text));
  const valueOf = (key: string) => given.get(key) ?? standardOf(key);
  const keepalive = secondsIn(valueOf("evs.keepalive_period"));
  const suspect = secondsIn(valueOf("evs.suspect_timeout"));
  const inactive = secondsIn(valueOf("evs.inactive_timeout"));
  const install = given.has("evs.install_timeout") ? secondsIn(valueOf("evs.install_timeout")) : inactive / 2;
  const rules: [holds: boolean, rule: string][] = [
    [
      keepalive >= 0.1 && 3 * keepalive < suspect,
      "evs.keepalive_period must be PT0.1S at least, and less than a third of evs.suspect_timeout",
    ],
    [suspect <= inactive, "evs.suspect_timeout must not be longer than evs.inactive_timeout"],
    [
      install >= 1 && install <= inactive,
      "evs.install_timeout must be PT1S at least, and not longer than evs.inactive_timeout; without a word it is half of that",
    ],
    [
      Number(valueOf("evs.user_send_window")) <= Number(valueOf("evs.send_window")),
      "evs.user_send_window must not be larger than evs.send_window",
    ],
  ];
  return rules.filter(([holds]) => !holds).map(([, rule]) => rule);
}

/** What is wrong with a user's part of these options, named by key. */
export function wrongParts(text: string): string[] {
  const wrong = wrongAlone(text);
  return wrong.length > 0 ? wrong : wrongTogether(text);
}

function wrongAlone(text: string): string[] {
  return partsOf(text).flatMap(([key, value]) => {
    const known = own.get(key);
    const why = reasons.find(([pattern]) => pattern.test(key))?.[1] ?? "a wrong value can end a member";
    if (known === undefined) return [`${key} is set by the package itself: leave it out; ${why}`];
    return known.like.test(value)
      ? []
      : [`${key} cannot be ${JSON.stringify(value)}: without a word it is ${known.standard}`];
  });
}

type Setting = [name: string, value: string | number | boolean];

/**
 * Has the binary log synced at each commit, unless a person says otherwise. With that log MariaDB takes back at its next
 * start what is not in it, and by its own default a power cut would cost commits that it has acknowledged.
 */
function withSyncedLog(settings: Setting[]): Setting[] {
  const log = settings.findLast(([key]) => optionOf(key) === "log_bin");
  const isOn = log !== undefined && !/^(loose[_-])?(skip|disable)/i.test(settingLine(...log));
  return isOn && !settings.some(([key]) => optionOf(key) === "sync_binlog")
    ? [["sync_binlog", 1], ...settings]
    : settings;
}

/** A configuration without Galera's own options, and these by their names, as settings like others. */
export function apart(configuration: Record<string, Setting[1]>): { settings: Setting[]; parts: [string, string][] } {
  const entries = Object.entries(configuration);
  return {
    settings: withSyncedLog(entries.filter(([key]) => optionOf(key) !== container)),
    parts: entries.filter(([key]) => optionOf(key) === container).flatMap(([, value]) => partsOf(String(value))),
  };
}

/** The users' parts in the text that an options file has, which has the package's own too. */
export const ownParts = (text: string): [string, string][] => partsOf(text).filter(([key]) => own.has(key));

export const isPart = (setting: string): boolean => own.has(setting);
export const partIsLive = (setting: string): boolean => own.get(setting)?.live === true;
export const standardOf = (setting: string): string => own.get(setting)!.standard;

/**
 * What a server calls one of these options where each is a variable of its own: one that has loaded the plugin
 * `wsrep_provider`, as MariaDB 11.8 does by itself. It refuses another text of all of them.
 */
export const variableOfPart = (key: string): string => `wsrep_provider_${key.replaceAll(".", "_")}`;

/** A value as such a variable has it: seconds, numbers, and ON or OFF. */
export function partAs(type: string, value: string): string {
  if (type === "BOOLEAN") return /^(yes|true|on|1)$/i.test(value) ? "ON" : "OFF";
  if (duration.test(value)) return String(secondsIn(value));
  const [, digits, unit] = /^(\d+)([KMGT])$/i.exec(value) ?? [];
  return digits === undefined ? value : String(Number(digits) * 1024 ** ("KMGT".indexOf(unit!.toUpperCase()) + 1));
}

/** Statements by which a server reads its certificates anew, for clients and for other members. */
export const readCertificates = `FLUSH SSL;
SET @plugin = (SELECT COUNT(*) FROM information_schema.SYSTEM_VARIABLES WHERE VARIABLE_NAME = '${variableOfPart("socket.ssl_reload")}');
EXECUTE IMMEDIATE IF(@plugin, 'SET GLOBAL ${variableOfPart("socket.ssl_reload")} = ON', "SET GLOBAL ${container} = 'socket.ssl_reload=1'");`;

/** The same for Percona XtraDB Cluster. */
export const readCertificatesInPercona = `ALTER INSTANCE RELOAD TLS;
SET GLOBAL ${container} = 'socket.ssl_reload=1';`;
