import { posix } from "node:path";
import { sh } from "../../../guest/shell";
import { isUnitDown } from "../../../guest/unit";
import { mountPoint } from "../../../guest/volume";
import { dataPath } from "../settings/configuration";
import { checkImmutableOptions } from "../settings/initialization";
import { changedSettings, parseSettings, settingValueInOptionsFile } from "../settings/settings";
import { rootSqlClientCommand, querySqlAsRoot, databaseUnitState } from "../sql";
import type { GaleraGuest } from "../guest";

/** Settings whose value is a file path, or a prefix for file paths. */
const fileSettings = new Set(
  `
  general_log_file log_bin log_bin_index log_error log_slow_query_file relay_log relay_log_index relay_log_info_file
  server_audit_file_path slow_query_log_file
`
    .trim()
    .split(/\s+/),
);
/** Settings whose value is a folder. */
const folderSettings = new Set("aria_log_dir_path innodb_tmpdir slave_load_tmpdir tmpdir".split(" "));

/** The locations below which a missing folder is created: the system's log folder and the data volume. */
const managedLocations = ["/var/log", mountPoint];
/** The folders that Debian's systemd unit prevents MariaDB from writing to, regardless of their permissions. */
const unwritableLocations = ["/boot", "/etc", "/home", "/root", "/run/user", "/usr"];

const isBelow = (parents: string[], path: string): boolean => parents.some((place) => path.startsWith(`${place}/`));

/** The folder with the system's time zone files. */
const zoneinfoFolder = "/usr/share/zoneinfo";

/**
 * The settings whose folder must exist for the server to start. With the other path settings, such as
 * `slow_query_log_file`, the server still starts if the folder is missing, but the setting has no effect.
 */
const settingsRequiringFolder = new Set("aria_log_dir_path log_bin log_bin_index tmpdir".split(" "));

/** Returns the file and folder that each setting refers to. Paths directly in the data directory are skipped. */
function pathsInOptions(options: string): { setting: string; file: string; folder: string }[] {
  return [...parseSettings(options).keys()]
    .filter((setting) => fileSettings.has(setting) || folderSettings.has(setting))
    .flatMap((setting) => {
      const value = settingValueInOptionsFile(options, setting);
      if (value === undefined || !value.startsWith("/") || posix.dirname(posix.resolve(value)) === dataPath) return [];
      if (folderSettings.has(setting))
        return value.split(":").map((path) => ({ setting, file: "", folder: posix.resolve(path) }));
      return [{ setting, file: posix.resolve(value), folder: posix.dirname(posix.resolve(value)) }];
    });
}

/**
 * Creates the folders that the settings refer to. MariaDB does not create them: it silently disables the log, or fails
 * to start. Returns a description of the problem for each setting whose folder MariaDB cannot write to.
 */
async function createFolders(guest: GaleraGuest, options: string): Promise<Map<string, string>> {
  const problems = new Map<string, string>();
  for (const { setting, file, folder } of pathsInOptions(options)) {
    const isManaged = isBelow(managedLocations, folder) && !isBelow([dataPath], `${folder}/`);
    const output = await guest.run(sh`folder=${folder} file=${file}
${isManaged ? "true" : "false"} && [ ! -e "$folder" ] && install -d -o mysql -g mysql -m 2750 "$folder" || true
if [ ! -d "$folder" ]; then echo "has no folder $folder"
elif [ -f "$file" ]; then runuser -u mysql -- test -w "$file" || echo "does not let the database write to $file"
elif ! runuser -u mysql -- test -w "$folder"; then echo "does not let the database write to $folder"
fi`);
    if (output !== "") problems.set(setting, `${guest.name} ${output.trim()}`);
    else if (isBelow(unwritableLocations, `${folder}/`))
      problems.set(setting, `the systemd unit does not let the database write to ${folder}`);
  }
  return problems;
}

/**
 * Makes sure that a member's time zone tables contain a named time zone, because the server does not start if its
 * `default_time_zone` is missing from them. Returns a description of the problem, or undefined on success.
 *
 * On a running MariaDB server, this loads the tables from the system's zoneinfo files if needed. On a stopped member,
 * it can only check. `willReceiveData` is true if a member without data will get the tables from a donor.
 */
async function ensureTimeZone(guest: GaleraGuest, zone: string, willReceiveData: boolean): Promise<string | undefined> {
  const file = posix.join(zoneinfoFolder, zone);
  const hasFile = (await guest.probe(sh`[ -e ${file} ] || echo missing`)) === "";
  const missingFileProblem = hasFile
    ? undefined
    : `${guest.name} cannot load the time zone ${zone}, because there is no such file in ${zoneinfoFolder}`;
  if (isUnitDown(await databaseUnitState(guest))) {
    const inData = await findTimeZoneInData(guest, zone);
    if (inData === "known" || (inData === "none" && willReceiveData)) return undefined;
    if (inData === "none") return missingFileProblem ?? manualTimeZoneInstructions(guest);
    return `${guest.name} is down and its data does not have the time zone ${zone} yet. Start the member without this setting first`;
  }
  if (await knowsTimeZone(guest, zone)) return undefined;
  const problem = missingFileProblem ?? manualTimeZoneInstructions(guest);
  if (problem !== undefined) return problem;
  guest.log("loading the time zone tables");
  await guest.run(
    `mariadb-tzinfo-to-sql --skip-write-binlog ${zoneinfoFolder} 2>/dev/null | ${rootSqlClientCommand(guest)} --connect-timeout=5 mysql`,
  );
  return (await knowsTimeZone(guest, zone))
    ? undefined
    : `MariaDB on ${guest.name} does not know the time zone ${zone}`;
}

/**
 * Returns instructions for loading the time zones manually on Percona, or undefined on MariaDB. Percona replicates its
 * time zone tables, so members that loaded them in parallel would conflict.
 */
const manualTimeZoneInstructions = (guest: GaleraGuest): string | undefined =>
  guest.vendor.name === "percona"
    ? `${guest.name} does not know this time zone. Start the cluster without this setting, then run \`mysql_tzinfo_to_sql ${zoneinfoFolder} | sudo mysql mysql\` on one member`
    : undefined;

/**
 * Searches a stopped member's data files for a time zone. Returns one of:
 * - `"known"`: the data contains the time zone.
 * - `""`: the data does not contain it.
 * - `"none"`: the member has no data.
 */
async function findTimeZoneInData(guest: GaleraGuest, zone: string): Promise<string> {
  const table = `${dataPath}/${guest.vendor.zones.file}`;
  const row = guest.vendor.zones.row(zone);
  const output = await guest.probe(
    sh`if [ ! -e ${table} ]; then echo none; elif LC_ALL=C grep -qaiP ${row} ${table}; then echo known; fi`,
  );
  return output.trim();
}

/**
 * Checks whether a server knows a time zone. Returns true if the query fails, so that an unresponsive server does not
 * block the change. That server gets the setting at its next start.
 */
const knowsTimeZone = (guest: GaleraGuest, zone: string): Promise<boolean> =>
  querySqlAsRoot(guest, `SELECT CONVERT_TZ('2000-01-01', '+00:00', '${zone.replace(/['\\]/g, "")}') IS NOT NULL`).then(
    (output) => output.trim() !== "0",
    () => true,
  );

/**
 * Throws if the member already has data, and an option such as `innodb_page_size` would change. Such options are fixed
 * when the data directory is initialized.
 */
async function refuseImmutableChange(guest: GaleraGuest, before: string, options: string): Promise<void> {
  const change = checkImmutableOptions(
    (name) => settingValueInOptionsFile(before, name),
    (name) => settingValueInOptionsFile(options, name),
  );
  if (change !== undefined && (await guest.probe(sh`[ ! -e ${dataPath}/ibdata1 ] || echo yes`)) !== "")
    throw new Error(`${guest.name}: ${change}`);
}

/**
 * Creates the folders and loads the time zone that the settings need, because a server may fail to start without them.
 * Throws an error that names each setting whose folder or time zone is still unusable.
 *
 * In two cases, the problem is only logged:
 * - The setting is already in the member's current options (`before`).
 * - The setting is already in another member's options (`peerOptions`), and the server can start without its folder.
 */
export async function prepareFoldersAndTimeZone(
  guest: GaleraGuest,
  before: string,
  options: string,
  peerOptions = "",
): Promise<void> {
  if (before !== "") await refuseImmutableChange(guest, before, options);
  const problems = await createFolders(guest, options);
  const zone = settingValueInOptionsFile(options, "default_time_zone");
  const isNamed = zone !== undefined && !/^(system|[+-]\d+:\d+)$/i.test(zone);
  const zoneProblem = isNamed ? await ensureTimeZone(guest, zone, peerOptions !== "") : undefined;
  if (zoneProblem !== undefined) problems.set("default_time_zone", zoneProblem);
  const [changed, changedFromPeers] = [changedSettings(before, options), changedSettings(peerOptions, options)];
  const isRefused = (setting: string) =>
    changed.includes(setting) &&
    (changedFromPeers.includes(setting) || settingsRequiringFolder.has(setting) || setting === "default_time_zone");
  const formatProblem = ([setting, problem]: [string, string]) => `configuration.${setting}: ${problem}`;
  for (const entry of problems) if (!isRefused(entry[0])) guest.log(formatProblem(entry));
  const refused = [...problems].filter(([setting]) => isRefused(setting)).map(formatProblem);
  if (refused.length > 0)
    throw new Error(
      `${refused.join("; ")}. Change the value, or create the folder on the member (only folders below ${managedLocations.join(" or ")} are created automatically). For a missing time zone file, install the tzdata package`,
    );
}
