import { posix } from "node:path";
import type { Guest } from "../../../guest/guest";
import { sh } from "../../../guest/shell";
import { isDown } from "../../../guest/unit";
import { mountPoint } from "../../../guest/volume";
import { dataPath } from "../settings/configuration";
import { lastingChange } from "../settings/lasting";
import { differing, settingsIn, valueIn } from "../settings/settings";
import { clientOn, query, unitState } from "../sql";
import { vendorOf } from "../vendors/vendor";

/** Settings that name a file, or files by their beginning; and those that name a folder. */
const files = new Set(
  `
  general_log_file log_bin log_bin_index log_error log_slow_query_file relay_log relay_log_index relay_log_info_file
  server_audit_file_path slow_query_log_file
`
    .trim()
    .split(/\s+/),
);
const folders = new Set("aria_log_dir_path innodb_tmpdir slave_load_tmpdir tmpdir".split(" "));

/** Where a folder is made that is missing: logs lie there, or have the room of the data volume. */
const ownPlaces = ["/var/log", mountPoint];
/** Where Debian's unit lets MariaDB write nothing, whoever owns the folder. */
const closed = ["/boot", "/etc", "/home", "/root", "/run/user", "/usr"];

const isBelow = (places: string[], path: string): boolean => places.some((place) => path.startsWith(`${place}/`));

/** Where the system has its time zones, a file each. */
const zones = "/usr/share/zoneinfo";

/**
 * Settings whose folder a server needs to start. Where that of another setting is missing, the server only writes no such
 * log.
 */
const needed = new Set("aria_log_dir_path log_bin log_bin_index tmpdir".split(" "));

/** The file and the folder that each setting needs. What lies in the data directory needs none. */
function placesIn(options: string): { setting: string; file: string; folder: string }[] {
  return [...settingsIn(options).keys()]
    .filter((setting) => files.has(setting) || folders.has(setting))
    .flatMap((setting) => {
      const value = valueIn(options, setting);
      if (value === undefined || !value.startsWith("/") || posix.dirname(posix.resolve(value)) === dataPath) return [];
      if (folders.has(setting))
        return value.split(":").map((path) => ({ setting, file: "", folder: posix.resolve(path) }));
      return [{ setting, file: posix.resolve(value), folder: posix.dirname(posix.resolve(value)) }];
    });
}

/**
 * Makes the folders that settings name, for MariaDB does not: without one it turns a log off in silence, or does not
 * start. Answers, by setting, what is wrong with a folder that MariaDB cannot write to.
 */
async function makeFolders(guest: Guest, options: string): Promise<Map<string, string>> {
  const wrong = new Map<string, string>();
  for (const { setting, file, folder } of placesIn(options)) {
    const isOwn = isBelow(ownPlaces, folder) && !isBelow([dataPath], `${folder}/`);
    const answer = await guest.run(sh`folder=${folder} file=${file}
${isOwn ? "true" : "false"} && [ ! -e "$folder" ] && install -d -o mysql -g mysql -m 2750 "$folder" || true
if [ ! -d "$folder" ]; then echo "has no folder $folder"
elif [ -f "$file" ]; then runuser -u mysql -- test -w "$file" || echo "does not let the database write to $file"
elif ! runuser -u mysql -- test -w "$folder"; then echo "does not let the database write to $folder"
fi`);
    if (answer !== "") wrong.set(setting, `${guest.name} ${answer.trim()}`);
    else if (isBelow(closed, `${folder}/`)) wrong.set(setting, `its unit does not let the database write to ${folder}`);
  }
  return wrong;
}

/**
 * Has a server that runs know a time zone by its name, and answers what is wrong where it does not know it then. Each
 * member has tables of its own for the names. One that is down with data that lack this one would not start again, unless
 * it `getsData` of another. The system's own files are only needed to fill the tables.
 */
async function knowZone(guest: Guest, zone: string, getsData: boolean): Promise<string | undefined> {
  const file = posix.join(zones, zone);
  const hasFile = (await guest.probe(sh`[ -e ${file} ] || echo missing`)) === "";
  const missing = hasFile ? undefined : `${guest.name} knows no time zone ${zone}: there is no such file in ${zones}`;
  if (isDown(await unitState(guest))) {
    const inData = await zoneInData(guest, zone);
    if (inData === "known" || (inData === "none" && getsData)) return undefined;
    if (inData === "none") return missing ?? zonesByHand(guest);
    return `${guest.name} is down, and its data do not have the time zone ${zone} yet: bring it in first, without this setting`;
  }
  if (await knowsZone(guest, zone)) return undefined;
  const wrong = missing ?? zonesByHand(guest);
  if (wrong !== undefined) return wrong;
  guest.log("its tables of time zones are filled");
  await guest.run(
    `mariadb-tzinfo-to-sql --skip-write-binlog ${zones} 2>/dev/null | ${clientOn(guest)} --connect-timeout=5 mysql`,
  );
  return (await knowsZone(guest, zone)) ? undefined : `MariaDB on ${guest.name} knows no time zone ${zone}`;
}

/** Percona's tables of time zones are replicated like a client's: members that filled them side by side would conflict. */
const zonesByHand = (guest: Guest): string | undefined =>
  vendorOf(guest).name === "percona"
    ? `${guest.name} does not know this name of a time zone. Once the cluster runs without this setting, run \`mysql_tzinfo_to_sql ${zones} | sudo mysql mysql\` on one member`
    : undefined;

/** Looks for a time zone in the data of a member that is down: `known` there, or `none` where it has no data. */
async function zoneInData(guest: Guest, zone: string): Promise<string> {
  const table = `${dataPath}/${vendorOf(guest).zones.file}`;
  const row = vendorOf(guest).zones.row(zone);
  const answer = await guest.probe(
    sh`if [ ! -e ${table} ]; then echo none; elif LC_ALL=C grep -qaiP ${row} ${table}; then echo known; fi`,
  );
  return answer.trim();
}

/** Whether a server knows a time zone. One that does not answer counts as if: it is told at its next start at the latest. */
const knowsZone = (guest: Guest, zone: string): Promise<boolean> =>
  query(guest, `SELECT CONVERT_TZ('2000-01-01', '+00:00', '${zone.replace(/['\\]/g, "")}') IS NOT NULL`).then(
    (answer) => answer.trim() !== "0",
    () => true,
  );

/** Refuses options that only count when data are first made, where a member has data that were made with others. */
async function refuseLastingChange(guest: Guest, before: string, options: string): Promise<void> {
  const change = lastingChange(
    (name) => valueIn(before, name),
    (name) => valueIn(options, name),
  );
  if (change !== undefined && (await guest.probe(sh`[ ! -e ${dataPath}/ibdata1 ] || echo yes`)) !== "")
    throw new Error(`${guest.name}: ${change}`);
}

/**
 * Brings about what settings need beside MariaDB, before it is given them: a server that is started without it does not
 * come back. Refuses by name what cannot be. Two things are only said: what is wrong with settings that the member has
 * already; and that a new disk, where `before` is empty, lacks the folder of a log that the running members write.
 * `others` are the options of these.
 */
export async function provideFor(guest: Guest, before: string, options: string, others = ""): Promise<void> {
  if (before !== "") await refuseLastingChange(guest, before, options);
  const wrong = await makeFolders(guest, options);
  const zone = valueIn(options, "default_time_zone");
  const isNamed = zone !== undefined && !/^(system|[+-]\d+:\d+)$/i.test(zone);
  const wrongZone = isNamed ? await knowZone(guest, zone, others !== "") : undefined;
  if (wrongZone !== undefined) wrong.set("default_time_zone", wrongZone);
  const [changed, newToAll] = [differing(before, options), differing(others, options)];
  const isRefused = (setting: string) =>
    changed.includes(setting) && (newToAll.includes(setting) || needed.has(setting) || setting === "default_time_zone");
  const wordsOf = ([setting, why]: [string, string]) => `configuration.${setting}: ${why}`;
  for (const entry of wrong) if (!isRefused(entry[0])) guest.log(wordsOf(entry));
  const refused = [...wrong].filter(([setting]) => isRefused(setting)).map(wordsOf);
  if (refused.length > 0)
    throw new Error(
      `${refused.join("; ")}. Give another value, or make the folder there: one below ${ownPlaces.join(" or ")} is made by itself, and a time zone is one of ${zones}, which Debian's package tzdata has`,
    );
}
