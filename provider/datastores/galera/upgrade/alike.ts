import type { Guest } from "../../../guest/guest";
import { installedMajor } from "../../../guest/packages";
import { assignments, sh } from "../../../guest/shell";
import { isOlder } from "../../../planning/versions";
import { cnf } from "../../../member/template";
import { names, type Member } from "../../../planning/spec";
import { running, type Galera } from "../actions/gates";
import { noDefault, startValues } from "../settings/settings";
import { execute, quote } from "../sql";
import { vendorOf } from "../vendors/vendor";

/**
 * Has each character set its former default collation. With MariaDB 11.8's own value members of one cluster differ:
 * `ALTER TABLE … CONVERT TO CHARACTER SET utf8mb4` gives a table utf8mb4_uca1400_ai_ci on the member that is asked, and
 * utf8mb4_general_ci on all others, which then refuse other rows than it does.
 */
const always = "character_set_collations";

/**
 * Settings whose default differs between major versions, and by which the same statement makes other tables or rows.
 * Members get the new ones together, once all have the new version.
 */
export const alikeSettings = [always, "character_set_server", "collation_server", "innodb_snapshot_isolation"];

/** Read before the cluster's own options file, so that what `configuration` says counts. */
export const alikeFile = "/etc/mysql/mariadb.conf.d/98-datastore-versions.cnf";

const unfinished = "# The server that runs is still to be given these.";
const olderLine = `^(collation_server|${unfinished})`;
/** A shell condition: a member has an older version's defaults, or is still to lose them. */
export const hasOlderDefaults = sh`grep -Eqs ${olderLine} ${alikeFile}`;

type Settings = Map<string, string>;

/** What a member shows of its version and of its file of these settings. */
interface Shown {
  guest: Guest;
  version?: string;
  hasFile: boolean;
  hasOlder: boolean;
}

/**
 * Gives a member the defaults of an older version for as long as another member has that version, and those of its own
 * once all have it. A server that runs, which `answers` says, gets them at once, and new connections have them. One that
 * is down takes over what the others run with. A cluster that was made without a file of these settings, and has no
 * member of another version, stays as it is.
 */
export async function makeAlike(cluster: Galera, { name }: Member, answers: boolean): Promise<void> {
  const guest = await cluster.guest(name);
  if (vendorOf(guest).upgradesItself) return;
  const own = await lookAt(guest);
  const counted = await othersThatCount(cluster, name);
  const looks = counted.map(async (other) => cluster.guest(other).then(lookAt, () => undefined));
  const others = (await Promise.all(looks)).filter((shown) => shown !== undefined);
  const model = modelOf(own, others, answers);
  if (model !== undefined) {
    const isChanged = await writeSettings(guest, await defaultsOf(model.guest));
    if (isChanged && answers) await adopt(guest);
    return;
  }
  const isNew =
    !own.hasFile &&
    !answers &&
    (others.some(({ hasFile }) => hasFile) || (await running(cluster, counted)).length === 0);
  if (own.hasOlder || isNew) await takeOwn(guest, answers);
}

/** The other members whose versions count. One that is to leave does for as long as it runs. */
async function othersThatCount(cluster: Galera, name: string): Promise<string[]> {
  const leaving = await running(cluster, names({ members: cluster.leaving }));
  return [...names(cluster.spec), ...leaving].filter((other) => other !== name);
}

/** The member whose defaults another one is to have, if it is not to have those of its own version. */
function modelOf(own: Shown, others: Shown[], answers: boolean): Shown | undefined {
  const older = others.find(
    ({ version }) => version !== undefined && own.version !== undefined && isOlder(version, own.version),
  );
  if (older !== undefined || answers) return older;
  return others.find(({ hasOlder, version }) => hasOlder && version === own.version);
}

/**
 * Gives a member the defaults of its own version. Until a server that runs has them, the file says that it is still to
 * be given them: a run that is cut before that is gone on with.
 */
async function takeOwn(guest: Guest, answers: boolean): Promise<void> {
  await writeSettings(guest, new Map(), answers);
  if (!answers) return;
  await adopt(guest);
  await writeSettings(guest, new Map());
}

const tellFile = sh`[ ! -e ${alikeFile} ] || echo alike=yes`;

async function lookAt(guest: Guest): Promise<Shown> {
  const answer = await guest.probe(
    `echo "version=$(${installedMajor("mariadb-server")} || true)"; ${tellFile}; ! ${hasOlderDefaults} || echo older=yes`,
  );
  const { version, alike, older } = assignments(answer);
  return { guest, hasFile: alike === "yes", hasOlder: older === "yes", ...(version && { version }) };
}

/** Writes those of the settings that the member's server knows; the first always. */
async function writeSettings(guest: Guest, settings: Settings, isUnfinished = false): Promise<boolean> {
  const known = await defaultsOf(guest);
  const lines = [...new Map([[always, ""], ...settings])]
    .filter(([key]) => known.has(key))
    .map(([key, value]) => `${key} = ${cnf(value)}`);
  if (lines.length === 0) return false;
  const text = [isUnfinished && unfinished, "[mysqld]", ...lines].filter(Boolean).join("\n");
  return guest.write(alikeFile, `${text}\n`);
}

/**
 * Tells what a member's server begins with, by its options files. It is asked without its data: of tables that are open a
 * second server says that they are broken.
 */
async function defaultsOf(guest: Guest): Promise<Settings> {
  const values = await startValues(
    guest,
    `folder=$(mktemp -d); trap 'rm -rf "$folder"' EXIT; chmod 777 "$folder"
mariadbd --user=mysql --datadir="$folder"`,
    alikeSettings,
  );
  // The character set of a server comes before its collation, which it would change.
  return new Map([...values].sort().map(([key, value]) => [key, value === noDefault ? "" : value]));
}

/** Gives a server that runs what it would have after a restart. */
async function adopt(guest: Guest): Promise<void> {
  const settings = [...(await defaultsOf(guest))];
  await execute(guest, settings.map(([key, value]) => `SET GLOBAL ${key} = ${quote(value)};`).join("\n"));
}
