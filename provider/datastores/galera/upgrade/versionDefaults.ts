import { printMajorVersionScript } from "../../../guest/packages";
import { parseKeyValues, sh } from "../../../guest/shell";
import { isOlderVersion } from "../../../planning/versions";
import { escapeMariadbValue } from "../../../member/template";
import { memberNamesOf, type Member } from "../../../planning/spec";
import { findServingMembers, type GaleraContext } from "../actions/gates";
import { noDefaultValueText, queryStartupValues } from "../settings/settings";
import { execute, quoteSqlString } from "../sql";
import { guestOf, type GaleraGuest } from "../guest";

/**
 * The setting that is always overridden, so that each character set keeps its old default collation. With the default
 * of MariaDB 11.8, members diverge: `ALTER TABLE … CONVERT TO CHARACTER SET utf8mb4` gives a table
 * utf8mb4_uca1400_ai_ci on the member that receives the statement, and utf8mb4_general_ci on all others. The members
 * then reject different rows.
 */
const alwaysOverridden = "character_set_collations";

/**
 * The settings whose defaults differ between major versions, so that the same statement produces different tables or
 * rows. All members switch to the new defaults together, once all of them have the new version.
 */
export const versionDependentSettings = [
  alwaysOverridden,
  "character_set_server",
  "collation_server",
  "innodb_snapshot_isolation",
];

/**
 * The options file for these settings. It is read before the main options file, so that `configuration` overrides it.
 */
export const versionDefaultsFile = "/etc/mysql/mariadb.conf.d/98-datastore-versions.cnf";

const pendingMarker = "# The server that runs is still to be given these.";
const olderDefaultsPattern = `^(collation_server|${pendingMarker})`;
/**
 * A shell condition that holds if a member has an older version's defaults, or has not finished switching from them.
 */
export const olderDefaultsCondition = sh`grep -Eqs ${olderDefaultsPattern} ${versionDefaultsFile}`;

type Settings = Map<string, string>;

/** A member's major version and the state of its version defaults file. */
interface DefaultsStatus {
  guest: GaleraGuest;
  version?: string;
  hasFile: boolean;
  hasOlder: boolean;
}

/**
 * Keeps the version-dependent defaults the same on all members. A member uses an older version's defaults while any
 * other member has that version, and its own once all are upgraded.
 *
 * If the server is running (`isRunning`), the defaults apply at once to new connections. A stopped member copies the
 * defaults that the others use. A cluster that was created without the defaults file is left unchanged unless its
 * members have different versions.
 */
export async function alignVersionDefaults(
  cluster: GaleraContext,
  { name }: Member,
  isRunning: boolean,
): Promise<void> {
  const guest = await guestOf(cluster, name);
  if (guest.vendor.upgradesItself) return;
  const self = await observeDefaults(guest);
  const peers = await relevantPeers(cluster, name);
  const observations = peers.map(async (other) => guestOf(cluster, other).then(observeDefaults, () => undefined));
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

/** Returns the other members whose versions matter. A member that is being removed matters while it is running. */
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
 * Switches a member to its own version's defaults. The file is marked as pending until the running server has them, so
 * that the next run can finish the switch after an interruption.
 */
async function useOwnVersionDefaults(guest: GaleraGuest, isRunning: boolean): Promise<void> {
  await writeSettings(guest, new Map(), isRunning);
  if (!isRunning) return;
  await applyStartupValues(guest);
  await writeSettings(guest, new Map());
}

const printIfFileExists = sh`[ ! -e ${versionDefaultsFile} ] || echo alike=yes`;

async function observeDefaults(guest: GaleraGuest): Promise<DefaultsStatus> {
  const output = await guest.probe(
    `echo "version=$(${printMajorVersionScript("mariadb-server")} || true)"; ${printIfFileExists}; ! ${olderDefaultsCondition} || echo older=yes`,
  );
  const { version, alike, older } = parseKeyValues(output);
  return { guest, hasFile: alike === "yes", hasOlder: older === "yes", ...(version && { version }) };
}

/** Writes the settings that the member's server knows, always including `character_set_collations` if it is known. */
async function writeSettings(guest: GaleraGuest, settings: Settings, isPending = false): Promise<boolean> {
  const known = await readStartupValues(guest);
  const lines = [...new Map([[alwaysOverridden, ""], ...settings])]
    .filter(([key]) => known.has(key))
    .map(([key, value]) => `${key} = ${escapeMariadbValue(value)}`);
  if (lines.length === 0) return false;
  const text = [isPending && pendingMarker, "[mysqld]", ...lines].filter(Boolean).join("\n");
  return guest.write(versionDefaultsFile, `${text}\n`);
}

/**
 * Returns the values that a member's server would start with, given its options files. The server is run with an empty
 * data directory, because a second server would report the open tables as corrupt.
 */
async function readStartupValues(guest: GaleraGuest): Promise<Settings> {
  const values = await queryStartupValues(
    guest,
    `folder=$(mktemp -d); trap 'rm -rf "$folder"' EXIT; chmod 777 "$folder"
mariadbd --user=mysql --datadir="$folder"`,
    versionDependentSettings,
  );
  // The sort puts the character set before the collation, because setting the character set resets the collation.
  return new Map([...values].sort().map(([key, value]) => [key, value === noDefaultValueText ? "" : value]));
}

/** Applies the values that the server would have after a restart to the running server. */
async function applyStartupValues(guest: GaleraGuest): Promise<void> {
  const settings = [...(await readStartupValues(guest))];
  await execute(guest, settings.map(([key, value]) => `SET GLOBAL ${key} = ${quoteSqlString(value)};`).join("\n"));
}
