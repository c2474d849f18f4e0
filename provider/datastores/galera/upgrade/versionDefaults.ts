import { printMajorVersionScript } from "../../../guest/packages";
import { parseKeyValues, sh } from "../../../guest/shell";
import { isOlderVersion } from "../../../planning/versions";
import { escapeMariadbValue } from "../../../member/template";
import { memberNamesOf, type Member } from "../../../planning/spec";
import { findServingMembers, type GaleraContext } from "../actions/gates";
import { emptyValuePlaceholder, queryVariablesAtNextStart } from "../settings/settings";
import { executeSqlAsRoot, quoteSqlString } from "../sql";
import { connectToMember, type GaleraGuest } from "../guest";

/**
 * A setting that stays overridden even after an upgrade has finished. It is set to an empty value, so that each
 * character set keeps its old default collation.
 *
 * MariaDB 11.8's default makes members diverge. `ALTER TABLE … CONVERT TO CHARACTER SET utf8mb4` would choose
 * utf8mb4_uca1400_ai_ci on the member that receives the statement, but utf8mb4_general_ci on all others.
 */
const alwaysOverridden = "character_set_collations";

/**
 * The settings whose defaults differ between major versions of MariaDB. Members with different values would produce
 * different tables or rows from the same statement. So all members keep the old defaults until all are upgraded.
 */
export const versionDependentSettings = [
  alwaysOverridden,
  "character_set_server",
  "collation_server",
  "innodb_snapshot_isolation",
];

/**
 * The options file that keeps version-dependent defaults, such as the collation, the same on all members. It is read
 * before the main options file, so the user's `configuration` overrides it.
 */
export const versionDependentOptionsFile = "/etc/mysql/mariadb.conf.d/98-datastore-versions.cnf";

const pendingMarker = "# The server that runs is still to be given these.";
const olderDefaultsPattern = `^(collation_server|${pendingMarker})`;
/**
 * A shell condition that holds if an upgraded member still uses the default settings of the previous major version. It
 * also holds if the switch to the new defaults was interrupted.
 */
export const usesOldDefaultsShellTest = sh`grep -Eqs ${olderDefaultsPattern} ${versionDependentOptionsFile}`;

type Settings = Map<string, string>;

/** A member's major version, and whether it overrides its default settings with those of an older version. */
interface DefaultsStatus {
  guest: GaleraGuest;
  version?: string;
  hasFile: boolean;
  hasOlder: boolean;
}

/**
 * Keeps version-dependent defaults, such as the collation, the same on all members during a major upgrade:
 * - While any other member has an older version, this member uses that version's defaults.
 * - Once all members are upgraded, a running member switches to its own version's defaults, without a restart.
 * - A stopped member copies the defaults that the other members use.
 *
 * The defaults are written to `versionDependentOptionsFile`. If a running cluster does not have that file yet, it is
 * not created until the members have different versions.
 */
export async function alignDefaultsWithOtherMembers(
  cluster: GaleraContext,
  { name }: Member,
  isRunning: boolean,
): Promise<void> {
  const guest = await connectToMember(cluster, name);
  if (guest.vendor.upgradesItself) return;
  const self = await observeDefaults(guest);
  const peers = await relevantPeers(cluster, name);
  const observations = peers.map(async (other) =>
    connectToMember(cluster, other).then(observeDefaults, () => undefined),
  );
  const others = (await Promise.all(observations)).filter((status) => status !== undefined);
  const source = findDefaultsSource(self, others, isRunning);
  if (source !== undefined) {
    const isChanged = await writeSettings(guest, await readStartupValues(source.guest));
    if (isChanged && isRunning) await applyStartupValues(guest);
    return;
  }
  const isNew =
    !self.hasFile &&
    !isRunning &&
    (others.some(({ hasFile }) => hasFile) || (await findServingMembers(cluster, peers)).length === 0);
  if (self.hasOlder || isNew) await useOwnVersionDefaults(guest, isRunning);
}

/**
 * Returns the other members with which this member must share its defaults. Members that are being removed are included
 * as long as they serve clients.
 */
async function relevantPeers(cluster: GaleraContext, name: string): Promise<string[]> {
  const leaving = await findServingMembers(cluster, memberNamesOf({ members: cluster.leaving }));
  return [...memberNamesOf(cluster.spec), ...leaving].filter((other) => other !== name);
}

/** Returns the member to copy the defaults from, or undefined if this member should use its own version's defaults. */
function findDefaultsSource(
  self: DefaultsStatus,
  others: DefaultsStatus[],
  isRunning: boolean,
): DefaultsStatus | undefined {
  const older = others.find(
    ({ version }) => version !== undefined && self.version !== undefined && isOlderVersion(version, self.version),
  );
  if (older !== undefined || isRunning) return older;
  return others.find(({ hasOlder, version }) => hasOlder && version === self.version);
}

/**
 * Switches a member to the default settings of its own major version. `pendingMarker` stays in the options file until
 * the running server has the new values. If this run is interrupted, the next run finds the marker and finishes the
 * switch.
 */
async function useOwnVersionDefaults(guest: GaleraGuest, isRunning: boolean): Promise<void> {
  await writeSettings(guest, new Map(), isRunning);
  if (!isRunning) return;
  await applyStartupValues(guest);
  await writeSettings(guest, new Map());
}

const printIfFileExists = sh`[ ! -e ${versionDependentOptionsFile} ] || echo alike=yes`;

async function observeDefaults(guest: GaleraGuest): Promise<DefaultsStatus> {
  const output = await guest.probe(
    `echo "version=$(${printMajorVersionScript("mariadb-server")} || true)"; ${printIfFileExists}; ! ${usesOldDefaultsShellTest} || echo older=yes`,
  );
  const { version, alike, older } = parseKeyValues(output);
  return { guest, hasFile: alike === "yes", hasOlder: older === "yes", ...(version && { version }) };
}

/**
 * Writes the options file for version-dependent defaults, and returns true if it changed. Settings that the member's
 * server does not know are omitted. `character_set_collations` is added if the server knows it.
 */
async function writeSettings(guest: GaleraGuest, settings: Settings, isPending = false): Promise<boolean> {
  const known = await readStartupValues(guest);
  const lines = [...new Map([[alwaysOverridden, ""], ...settings])]
    .filter(([key]) => known.has(key))
    .map(([key, value]) => `${key} = ${escapeMariadbValue(value)}`);
  if (lines.length === 0) return false;
  const text = [isPending && pendingMarker, "[mysqld]", ...lines].filter(Boolean).join("\n");
  return guest.write(versionDependentOptionsFile, `${text}\n`);
}

/**
 * Returns the values that a member's server would start with, given its options files. The server is run with an empty
 * data directory, because a second server would report the open tables as corrupt.
 */
async function readStartupValues(guest: GaleraGuest): Promise<Settings> {
  const values = await queryVariablesAtNextStart(
    guest,
    `folder=$(mktemp -d); trap 'rm -rf "$folder"' EXIT; chmod 777 "$folder"
mariadbd --user=mysql --datadir="$folder"`,
    versionDependentSettings,
  );
  // The sort puts the character set before the collation, because setting the character set resets the collation.
  return new Map([...values].sort().map(([key, value]) => [key, value === emptyValuePlaceholder ? "" : value]));
}

/** Applies the values that the server would have after a restart to the running server. */
async function applyStartupValues(guest: GaleraGuest): Promise<void> {
  const settings = [...(await readStartupValues(guest))];
  await executeSqlAsRoot(
    guest,
    settings.map(([key, value]) => `SET GLOBAL ${key} = ${quoteSqlString(value)};`).join("\n"),
  );
}
