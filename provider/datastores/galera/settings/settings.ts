import { sh } from "../../../guest/shell";
import { optionNeedsRestart, systemVariableName } from "./dynamic";
import { maxOpenFiles } from "../join/transfer";
import { isReservedSetting } from "../options";
import {
  providerOptionsSettingName,
  isProviderOption,
  userProviderOptions,
  toSystemVariableValue,
  providerOptionDefault,
  variableNameOfProviderOption,
} from "./providerOptions";
import { normalizeOptionLine, optionNameWithoutPrefixes } from "./spelling";
import { rootSqlClientCommand, querySqlAsRoot, quoteSqlString } from "../sql";
import type { GaleraGuest } from "../guest";

/**
 * The name of a pseudo-setting that restarts a member when no real setting has changed. It cannot collide with a
 * MariaDB option, because it contains a capital letter.
 */
const restartTriggerKey = "restartTrigger";

/** Parses an options file into a map from setting name to line. Omits the settings that the package manages. */
export function parseSettings(text: string): Map<string, string> {
  const [server = ""] = text.split(/^\[(?!mysqld\])/m);
  return new Map(
    server.split("\n").flatMap((line): [string, string][] => {
      if (/^# restart \w+$/.test(line)) return [[restartTriggerKey, line]];
      const [, key, value = ""] = /^([a-z][\w.-]*)(?: = (.*))?$/i.exec(line) ?? [];
      if (key === undefined) return [];
      if (optionNameWithoutPrefixes(key) === providerOptionsSettingName)
        return userProviderOptions(value).map(([part, partValue]) => [part, `${part} = ${partValue}`]);
      return isReservedSetting(key) ? [] : [[optionNameWithoutPrefixes(key), normalizeOptionLine(line)]];
    }),
  );
}

/** Returns the unquoted value of a setting in an options file. */
export const settingValueInOptionsFile = (text: string, setting: string): string | undefined => {
  const quoted = /^[^ ]+ = (.*)$/.exec(parseSettings(text).get(setting) ?? "")?.[1];
  return quoted?.replace(/^"|"$/g, "").replace(/\\(.)/g, "$1");
};

/** Returns the names of the settings that differ between two options files. */
export function changedSettings(previous: string, desired: string): string[] {
  const [before, after] = [parseSettings(previous), parseSettings(desired)];
  return [...new Set([...before.keys(), ...after.keys()])].filter((key) => before.get(key) !== after.get(key));
}

/** Returns the given settings that need a restart, according to the built-in lists or to the server itself. */
export async function settingsNeedingRestart(guest: GaleraGuest, settings: string[]): Promise<string[]> {
  const types = await dynamicSettingTypes(guest, settings);
  return settings.filter((key) => !types.has(key));
}

/** Returns the variable type of each given setting. Settings that cannot be changed at runtime are omitted. */
async function dynamicSettingTypes(guest: GaleraGuest, settings: string[]): Promise<Map<string, string>> {
  const live = settings.filter((key) => key !== restartTriggerKey && !optionNeedsRestart(key, guest.vendor.name));
  const parts = live.filter(isProviderOption).map((key): [string, string] => [key, providerOptionsSettingName]);
  const variables = new Map(live.map((key) => [variableName(key), key]));
  if (variables.size === 0) return new Map();
  const types = await (guest.vendor.name === "percona" ? typesInPercona : typesInMariadb)(guest, [...variables.keys()]);
  return new Map([...parts, ...types.map(([name, type]): [string, string] => [variables.get(name) ?? name, type])]);
}

/** Asks MariaDB for the type of each given variable. Read-only variables are omitted. */
async function typesInMariadb(guest: GaleraGuest, variables: string[]): Promise<[string, string][]> {
  const listed = variables.map(quoteSqlString).join(", ");
  const rows = await querySqlAsRoot(
    guest,
    `SELECT LOWER(VARIABLE_NAME), VARIABLE_TYPE FROM information_schema.SYSTEM_VARIABLES WHERE READ_ONLY = 'NO' AND VARIABLE_NAME IN (${listed})`,
  );
  return parseRows(rows);
}

/**
 * Returns the types of variables in Percona XtraDB Cluster. It reports no types, so they are inferred from the values.
 */
async function typesInPercona(guest: GaleraGuest, variables: string[]): Promise<[string, string][]> {
  const listed = variables.map(quoteSqlString).join(", ");
  const rows = parseRows(await querySqlAsRoot(guest, `SHOW GLOBAL VARIABLES WHERE Variable_name IN (${listed})`));
  return rows.map(([name, value = ""]) => [name, inferType(name, value)]);
}

function inferType(name: string, value: string): string {
  if (["sql_mode", "optimizer_switch"].includes(name)) return "SET";
  if (/^(ON|OFF)$/.test(value)) return "BOOLEAN";
  return /^-?\d+(\.\d+)?$/.test(value) ? "BIGINT" : "VARCHAR";
}

const parseRows = (result: string): [string, string][] =>
  result
    .trimEnd()
    .split("\n")
    .filter(Boolean)
    .map((row) => row.split("\t") as [string, string]);

/** Returns the name of the system variable for a dynamic setting. */
const variableName = (key: string): string =>
  isProviderOption(key) ? variableNameOfProviderOption(key) : systemVariableName(key);

/**
 * Returns the options that a server runs with after a change is applied without a restart. Dynamic settings take their
 * new values from `options`. The `staticSettings` keep their old values from `running`.
 */
export function optionsAfterDynamicChanges(running: string, options: string, staticSettings: string[]): string {
  const [before, after] = [parseSettings(running), parseSettings(options)];
  for (const key of staticSettings) {
    const previous = before.get(key);
    if (previous === undefined) after.delete(key);
    else after.set(key, previous);
  }
  return ["[mysqld]", ...after.values(), ""].join("\n");
}

/** A setting to apply to a running server. */
interface RequestedSetting {
  key: string;
  type: string;
  /** The value that the server would have after its next start. */
  value: string;
}

/**
 * The maximum number of attempts to apply a setting. Some settings limit others, so a value may apply only on a retry.
 */
const maxAttempts = 3;

/**
 * Applies the dynamic settings in `desired` to a running server. Each setting gets the value that it would have after a
 * restart, so a setting that was removed since `previous` returns to its default.
 *
 * All settings are attempted, even if one fails. Logs the values that the server adjusted, and throws if the server
 * rejected any.
 */
export async function applyDynamicSettings(guest: GaleraGuest, previous: string, desired: string): Promise<void> {
  const types = await dynamicSettingTypes(guest, [
    ...new Set([...parseSettings(desired).keys(), ...changedSettings(previous, desired)]),
  ]);
  const values = await valuesAtNextStart(guest, desired, [...types.keys()]);
  let pending = [...types]
    .flatMap(([key, type]): RequestedSetting[] => {
      const value = values.get(key);
      if (value === undefined) return [];
      return [
        {
          key,
          type,
          value:
            isProviderOption(key) && type !== providerOptionsSettingName ? toSystemVariableValue(type, value) : value,
        },
      ];
    })
    .sort((a, b) => applyOrder(a) - applyOrder(b));
  let result: ApplyResult = { errors: new Map(), taken: new Map() };
  for (let attempt = 0; attempt < maxAttempts && pending.length > 0; attempt++) {
    result = await applySettings(guest, pending);
    pending = pending.filter(
      (setting) => result.errors.has(setting.key) || !hasRequestedValue(setting, result.taken.get(setting.key)),
    );
  }
  for (const { key, value } of pending.filter((setting) => !result.errors.has(setting.key)))
    guest.log(
      `configuration: ${guest.vendor.title} set ${key} to ${result.taken.get(key)} instead of the requested ${value}`,
    );
  if (result.errors.size > 0) throw new Error([...result.errors.values()].join("; "));
}

/**
 * Returns the position at which a setting is applied. Paths come first and booleans last, so that a log's file is set
 * before the log is turned on.
 */
function applyOrder({ key, type }: RequestedSetting): number {
  if (/_(file|path|dir)$|tmpdir$/.test(key)) return 0;
  return type === "BOOLEAN" ? 2 : 1;
}

interface ApplyResult {
  /** The server's error for each setting that it rejected. */
  errors: Map<string, string>;
  /** The server's current value of each setting. */
  taken: Map<string, string>;
}

/** Applies settings and reads them back over one connection, because a setting may block new connections. */
async function applySettings(guest: GaleraGuest, settings: RequestedSetting[]): Promise<ApplyResult> {
  const variables = settings.filter(({ type }) => type !== providerOptionsSettingName);
  const statements = [
    "SET SESSION sql_mode = '';",
    ...settings.map(setStatement),
    ...variables.map(({ key }) => `SELECT '${key}', @@GLOBAL.${variableName(key)};`),
  ];
  const lines = (
    await guest.run(`${rootSqlClientCommand(guest)} --connect-timeout=5 --force 2>&1 || true`, statements.join("\n"))
  ).split("\n");
  const errors = new Map<string, string>();
  for (const line of lines.filter((each) => each.startsWith("ERROR"))) {
    const [, before, number, message] = /^(ERROR .*?) at line (\d+): (.*)$/.exec(line) ?? [];
    const setting = settings[Number(number) - 2];
    if (number === undefined) throw new Error(line);
    if (setting) errors.set(setting.key, `${setting.key}: ${before}: ${message}`);
  }
  return {
    errors,
    taken: new Map(lines.map((line) => line.split("\t")).filter((row) => row.length === 2) as [string, string][]),
  };
}

function setStatement({ key, type, value }: RequestedSetting): string {
  if (type === providerOptionsSettingName) {
    const part = quoteSqlString(`${key}=${value}`);
    return `SET GLOBAL ${providerOptionsSettingName} = ${part};`;
  }
  return `SET GLOBAL ${variableName(key)} = ${sqlLiteral(type, value)};`;
}

/**
 * Checks whether a setting's actual value matches the requested one. A list value may have extra items, because the
 * server expands items such as `sql_mode=ANSI`.
 */
function hasRequestedValue({ type, value }: RequestedSetting, actual: string | undefined): boolean {
  if (actual === undefined || value === emptyValuePlaceholder) return true;
  if (type === "BOOLEAN") return /^(1|ON|TRUE)$/i.test(actual) === /^(1|ON|TRUE)$/i.test(value);
  if (type === "SET" || type === "FLAGSET") {
    const actualItems = actual.toLowerCase().split(",");
    return value
      .toLowerCase()
      .split(",")
      .every((part) => part === "" || actualItems.includes(part));
  }
  return Number(actual) === Number(value) || actual.toLowerCase() === value.toLowerCase();
}

/** Returns the values that the given settings would have if the server started with these options. */
async function valuesAtNextStart(
  guest: GaleraGuest,
  options: string,
  settings: string[],
): Promise<Map<string, string>> {
  const given = parseSettings(options);
  const parts = settings
    .filter(isProviderOption)
    .map((key): [string, string] => [
      key,
      given.get(key)?.replace(/^.* = /, "") ?? providerOptionDefault(key, guest.vendor.name),
    ]);
  const variables = settings.filter((key) => !isProviderOption(key));
  if (variables.length === 0) return new Map(parts);
  const next = await queryVariablesAtNextStart(
    guest,
    mysqldDryRunScript(guest),
    variables,
    await addInstalledPluginsToOptions(guest, options),
  );
  if (next.get("default_time_zone") === emptyValuePlaceholder) next.set("default_time_zone", "SYSTEM");
  return new Map([...parts, ...next]);
}

/**
 * Returns the values that the given variables would have if the server started now. Unknown variables are omitted, and
 * booleans are returned as ON or OFF.
 *
 * `server` is a shell command that runs mysqld, to which this function appends `--help --verbose`. `input` is that
 * command's standard input.
 */
export async function queryVariablesAtNextStart(
  guest: GaleraGuest,
  server: string,
  variables: string[],
  input?: string,
): Promise<Map<string, string>> {
  const names = variables.map((key) => key.replaceAll("_", "[-_]")).join("|");
  const pattern = `^(${names})[[:space:]]`;
  const filterCommand = sh`grep -iE ${pattern}`;
  const table = await guest.probe(
    `${server} ${guest.vendor.listValues} 2>/dev/null | sed -n '/^Variables (--/,$p' | ${filterCommand} || true`,
    input,
  );
  return new Map(
    table
      .split("\n")
      .filter(Boolean)
      .map((line): [string, string] => {
        const [, name = "", value = ""] = /^(\S+)\s+(.*)$/.exec(line) ?? [];
        return [
          optionNameWithoutPrefixes(name),
          value
            .trim()
            .replace(/^TRUE$/, "ON")
            .replace(/^FALSE$/, "OFF"),
        ];
      }),
  );
}

/**
 * Adds a `plugin_load_add` line to the options for each plugin in `mysql.plugin`. A server that only validates options
 * does not read that table, so it would not recognize the settings of these plugins.
 */
export async function addInstalledPluginsToOptions(guest: GaleraGuest, options: string): Promise<string> {
  const rows = await querySqlAsRoot(guest, "SELECT DISTINCT dl FROM mysql.plugin").catch(() => "");
  return [
    "[mysqld]",
    ...rows
      .split("\n")
      .filter((row) => /^[\w.-]+\.so$/.test(row))
      .map((library) => `plugin_load_add = ${library}`),
    options,
  ].join("\n");
}

/**
 * Returns a shell script that runs mysqld with options that are not installed yet, in order to check them. The script
 * reads the options from standard input. The caller appends flags such as `--help --verbose`.
 *
 * - Only that mysqld process sees the options, in place of this package's options file.
 * - The image's own option files still apply.
 * - The process has the unit's limit of open files, because the server lowers `max_connections` to fit that limit.
 * - If a server is already running, the script uses a temporary data directory, because a second server would report
 * the open tables as corrupt.
 */
export function mysqldDryRunScript(guest: GaleraGuest): string {
  const { daemon, optionsFile } = guest.vendor;
  const asMysql = "setpriv --reuid mysql --regid mysql --init-groups";
  return `ulimit -n ${maxOpenFiles} 2>/dev/null || ulimit -n "$(awk '/^Max open files/ { print $5 }' /proc/1/limits)" 2>/dev/null || ulimit -n hard
folder=$(mktemp -d); trap 'rm -rf "$folder"' EXIT; cat >"$folder/options"; chown -R mysql "$folder"
server() {
  if pgrep -x 'mariadbd|mysqld' >/dev/null; then set -- "$@" --datadir="$folder"; fi
  if [ -e ${optionsFile} ] && unshare --mount mount --bind "$folder/options" ${optionsFile} 2>/dev/null; then
    unshare --mount sh -c 'mount --bind "$0" ${optionsFile} && exec ${asMysql} ${daemon} "$@"' "$folder/options" "$@"
  else
    ${asMysql} ${daemon} --defaults-extra-file="$folder/options" "$@"
  fi
}
server`;
}

/** The text that the server prints for a variable without a value. */
export const emptyValuePlaceholder = "(No default value)";

/** Formats a value for a `SET` statement. */
function sqlLiteral(type: string, value: string): string {
  if (value === emptyValuePlaceholder) return "DEFAULT";
  return ["VARCHAR", "ENUM", "SET", "FLAGSET"].includes(type) ? quoteSqlString(value) : value;
}
