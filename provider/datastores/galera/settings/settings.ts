import type { Guest } from "../../../guest/guest";
import { sh } from "../../../guest/shell";
import { needsRestart, variableOf } from "./live";
import { isOurs } from "../options";
import { container, isPart, ownParts, partAs, standardOf, variableOfPart } from "./replication";
import { normalized, optionOf } from "./spelling";
import { clientOn, query, quote } from "../sql";
import { vendorOf } from "../vendors/vendor";

/**
 * Stands among the settings for what restarts a member without a change of them. No option of MariaDB has a capital in
 * its name.
 */
const trigger = "restartTrigger";

/** The settings in an options file, by what they set, as lines; but for those that the package itself decides. */
export function settingsIn(text: string): Map<string, string> {
  const [server = ""] = text.split(/^\[(?!mysqld\])/m);
  return new Map(
    server.split("\n").flatMap((line): [string, string][] => {
      if (/^# restart \w+$/.test(line)) return [[trigger, line]];
      const [, key, value = ""] = /^([a-z][\w.-]*)(?: = (.*))?$/i.exec(line) ?? [];
      if (key === undefined) return [];
      if (optionOf(key) === container) return ownParts(value).map(([part, its]) => [part, `${part} = ${its}`]);
      return isOurs(key) ? [] : [[optionOf(key), normalized(line)]];
    }),
  );
}

/** The value that a setting has in an options file, without the quotes. */
export const valueIn = (text: string, setting: string): string | undefined => {
  const quoted = /^[^ ]+ = (.*)$/.exec(settingsIn(text).get(setting) ?? "")?.[1];
  return quoted?.replace(/^"|"$/g, "").replace(/\\(.)/g, "$1");
};

/** The settings that are otherwise in one options file than in another. */
export function differing(was: string, wanted: string): string[] {
  const [before, then] = [settingsIn(was), settingsIn(wanted)];
  return [...new Set([...before.keys(), ...then.keys()])].filter((key) => before.get(key) !== then.get(key));
}

/** Those of some settings that a server takes only when it is started anew: as is known of them, or as it says itself. */
export async function fixedOf(guest: Guest, settings: string[]): Promise<string[]> {
  const types = await typesOf(guest, settings);
  return settings.filter((key) => !types.has(key));
}

/** The types of those settings that the server takes while it runs. */
async function typesOf(guest: Guest, settings: string[]): Promise<Map<string, string>> {
  const live = settings.filter((key) => key !== trigger && !needsRestart(key, vendorOf(guest).name));
  const parts = live.filter(isPart).map((key): [string, string] => [key, container]);
  const variables = new Map(live.map((key) => [nameOf(key), key]));
  if (variables.size === 0) return new Map();
  const types = await (vendorOf(guest).name === "percona" ? typesInPercona : typesInMariadb)(guest, [
    ...variables.keys(),
  ]);
  return new Map([...parts, ...types.map(([name, type]): [string, string] => [variables.get(name) ?? name, type])]);
}

/** The types of those of some variables that MariaDB takes while it runs. */
async function typesInMariadb(guest: Guest, variables: string[]): Promise<[string, string][]> {
  const listed = variables.map(quote).join(", ");
  const rows = await query(
    guest,
    `SELECT LOWER(VARIABLE_NAME), VARIABLE_TYPE FROM information_schema.SYSTEM_VARIABLES WHERE READ_ONLY = 'NO' AND VARIABLE_NAME IN (${listed})`,
  );
  return rowsIn(rows);
}

/** The same for Percona XtraDB Cluster, which tells no types: a value shows its own. */
async function typesInPercona(guest: Guest, variables: string[]): Promise<[string, string][]> {
  const listed = variables.map(quote).join(", ");
  const rows = rowsIn(await query(guest, `SHOW GLOBAL VARIABLES WHERE Variable_name IN (${listed})`));
  return rows.map(([name, value = ""]) => [name, typeOf(name, value)]);
}

function typeOf(name: string, value: string): string {
  if (["sql_mode", "optimizer_switch"].includes(name)) return "SET";
  if (/^(ON|OFF)$/.test(value)) return "BOOLEAN";
  return /^-?\d+(\.\d+)?$/.test(value) ? "BIGINT" : "VARCHAR";
}

const rowsIn = (answer: string): [string, string][] =>
  answer
    .trimEnd()
    .split("\n")
    .filter(Boolean)
    .map((row) => row.split("\t") as [string, string]);

/** What a server calls a setting that it takes while it runs. */
const nameOf = (key: string): string => (isPart(key) ? variableOfPart(key) : variableOf(key));

/**
 * What a server runs with once it was given all of `options` that it takes: of some settings that wait for a restart,
 * what it was started with.
 */
export function withoutFixed(running: string, options: string, fixed: string[]): string {
  const [before, then] = [settingsIn(running), settingsIn(options)];
  for (const key of fixed) {
    const was = before.get(key);
    if (was === undefined) then.delete(key);
    else then.set(key, was);
  }
  return ["[mysqld]", ...then.values(), ""].join("\n");
}

/** A setting that a server is given while it runs. */
interface Asked {
  key: string;
  type: string;
  /** As the server itself would have it at its next start. */
  value: string;
}

/** How often a server is told again what it took otherwise: some settings bound others, whichever of them comes first. */
const rounds = 3;

/**
 * Gives a server that runs what it takes of the settings in `wanted`, and of those that were taken out of `was`. It gets
 * the values that it would have at its next start, in its own words: a size is a number, and a setting that was taken out
 * goes back to what Debian's files or MariaDB itself have. It is told all of them, whatever becomes of one. Then this
 * fails with those that it refused, and says which it has otherwise than asked.
 */
export async function setLive(guest: Guest, was: string, wanted: string): Promise<void> {
  const types = await typesOf(guest, [...new Set([...settingsIn(wanted).keys(), ...differing(was, wanted)])]);
  const values = await nextValues(guest, wanted, [...types.keys()]);
  let open = [...types]
    .flatMap(([key, type]): Asked[] => {
      const value = values.get(key);
      if (value === undefined) return [];
      return [{ key, type, value: isPart(key) && type !== container ? partAs(type, value) : value }];
    })
    .sort((a, b) => turnOf(a) - turnOf(b));
  let answer: Answer = { errors: new Map(), taken: new Map() };
  for (let round = 0; round < rounds && open.length > 0; round++) {
    answer = await tell(guest, open);
    open = open.filter((asked) => answer.errors.has(asked.key) || !isTaken(asked, answer.taken.get(asked.key)));
  }
  for (const { key, value } of open.filter((asked) => !answer.errors.has(asked.key)))
    guest.log(
      `configuration: ${vendorOf(guest).title} took ${answer.taken.get(key)} for ${key} where ${value} was asked`,
    );
  if (answer.errors.size > 0) throw new Error([...answer.errors.values()].join("; "));
}

/** The place of a setting among others: a file or folder comes before the switch that begins to write there. */
function turnOf({ key, type }: Asked): number {
  if (/_(file|path|dir)$|tmpdir$/.test(key)) return 0;
  return type === "BOOLEAN" ? 2 : 1;
}

interface Answer {
  /** By setting, why the server refused it. */
  errors: Map<string, string>;
  /** By setting, what the server has now. */
  taken: Map<string, string>;
}

/** Tells a server settings and asks what it has then, over one connection: a setting may leave none for the next. */
async function tell(guest: Guest, settings: Asked[]): Promise<Answer> {
  const variables = settings.filter(({ type }) => type !== container);
  const statements = [
    "SET SESSION sql_mode = '';",
    ...settings.map(statementOf),
    ...variables.map(({ key }) => `SELECT '${key}', @@GLOBAL.${nameOf(key)};`),
  ];
  const lines = (
    await guest.run(`${clientOn(guest)} --connect-timeout=5 --force 2>&1 || true`, statements.join("\n"))
  ).split("\n");
  const errors = new Map<string, string>();
  for (const line of lines.filter((each) => each.startsWith("ERROR"))) {
    const [, before, number, words] = /^(ERROR .*?) at line (\d+): (.*)$/.exec(line) ?? [];
    const setting = settings[Number(number) - 2];
    if (number === undefined) throw new Error(line);
    if (setting) errors.set(setting.key, `${setting.key}: ${before}: ${words}`);
  }
  return {
    errors,
    taken: new Map(lines.map((line) => line.split("\t")).filter((row) => row.length === 2) as [string, string][]),
  };
}

function statementOf({ key, type, value }: Asked): string {
  if (type === container) {
    const part = quote(`${key}=${value}`);
    return `SET GLOBAL ${container} = ${part};`;
  }
  return `SET GLOBAL ${nameOf(key)} = ${literal(type, value)};`;
}

/** Whether a server has what it was asked to have. Lists may have more than was named: `ANSI` stands for others. */
function isTaken({ type, value }: Asked, taken: string | undefined): boolean {
  if (taken === undefined || value === noDefault) return true;
  if (type === "BOOLEAN") return /^(1|ON|TRUE)$/i.test(taken) === /^(1|ON|TRUE)$/i.test(value);
  if (type === "SET" || type === "FLAGSET") {
    const has = taken.toLowerCase().split(",");
    return value
      .toLowerCase()
      .split(",")
      .every((part) => part === "" || has.includes(part));
  }
  return Number(taken) === Number(value) || taken.toLowerCase() === value.toLowerCase();
}

/** What a server would have of some settings if it began with these options. */
async function nextValues(guest: Guest, options: string, settings: string[]): Promise<Map<string, string>> {
  const given = settingsIn(options);
  const parts = settings
    .filter(isPart)
    .map((key): [string, string] => [key, given.get(key)?.replace(/^.* = /, "") ?? standardOf(key)]);
  const variables = settings.filter((key) => !isPart(key));
  if (variables.length === 0) return new Map(parts);
  const next = await startValues(guest, serverWith(guest), variables, await withPlugins(guest, options));
  if (next.get("default_time_zone") === noDefault) next.set("default_time_zone", "SYSTEM");
  return new Map([...parts, ...next]);
}

/**
 * Asks a server what it would begin with, and answers those of some variables that it knows. `server` is the shell
 * command that runs it, which reads `input`. On and off are in the words that `SET` takes too.
 */
export async function startValues(
  guest: Guest,
  server: string,
  variables: string[],
  input?: string,
): Promise<Map<string, string>> {
  const names = variables.map((key) => key.replaceAll("_", "[-_]")).join("|");
  const pattern = `^(${names})[[:space:]]`;
  const ofNames = sh`grep -iE ${pattern}`;
  const table = await guest.probe(
    `${server} ${vendorOf(guest).listValues} 2>/dev/null | sed -n '/^Variables (--/,$p' | ${ofNames} || true`,
    input,
  );
  return new Map(
    table
      .split("\n")
      .filter(Boolean)
      .map((line): [string, string] => {
        const [, name = "", value = ""] = /^(\S+)\s+(.*)$/.exec(line) ?? [];
        return [
          optionOf(name),
          value
            .trim()
            .replace(/^TRUE$/, "ON")
            .replace(/^FALSE$/, "OFF"),
        ];
      }),
  );
}

/**
 * Adds to options the plugins that somebody has installed by hand. A server that is asked without its tables does not know
 * of them by itself, nor of their settings.
 */
export async function withPlugins(guest: Guest, options: string): Promise<string> {
  const rows = await query(guest, "SELECT DISTINCT dl FROM mysql.plugin").catch(() => "");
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
 * Shell commands that end with a server which reads the options on standard input as the service would: in place of the
 * file that it has, beside the image's own. The file itself is left alone, and so are the data of a server that runs:
 * of its tables, which are open, this one would say that they are broken.
 */
export function serverWith(guest: Guest): string {
  const { daemon, optionsFile } = vendorOf(guest);
  return `folder=$(mktemp -d); trap 'rm -rf "$folder"' EXIT; cat >"$folder/options"; chown -R mysql "$folder"
server() {
  if pgrep -x 'mariadbd|mysqld' >/dev/null; then set -- "$@" --datadir="$folder"; fi
  if [ -e ${optionsFile} ] && unshare --mount mount --bind "$folder/options" ${optionsFile} 2>/dev/null; then
    unshare --mount sh -c 'mount --bind "$0" ${optionsFile} && exec runuser -u mysql -- ${daemon} "$@"' "$folder/options" "$@"
  else
    runuser -u mysql -- ${daemon} --defaults-extra-file="$folder/options" "$@"
  fi
}
server`;
}

/** What a server says of a variable that has no value. */
export const noDefault = "(No default value)";

/** A value as `SET` takes it. */
function literal(type: string, value: string): string {
  if (value === noDefault) return "DEFAULT";
  return ["VARCHAR", "ENUM", "SET", "FLAGSET"].includes(type) ? quote(value) : value;
}
