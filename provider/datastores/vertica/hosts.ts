import { dirname } from "node:path/posix";
import type { Guest } from "../../guest/guest";
import { sh } from "../../guest/shell";
import { observeDataVolume, mountPoint } from "../../guest/volume";
import { databaseName, dataPath, allMembers, type VerticaContext } from "./layout";

/**
 * The file in which Vertica's tools look up hosts and nodes. Each host has a copy. Running a tool on one host
 * overwrites the copies on all other hosts with that host's copy.
 */
const confFile = "/opt/vertica/config/admintools.conf";
/**
 * The backup of admintools.conf on the data volume. It is needed to find the database after all servers were replaced.
 */
const backupFile = `${dataPath}/admintools.conf`;

/** The addresses in admintools.conf: `hosts` has all cluster hosts, and `listed` has the hosts with a database node. */
export interface AdmintoolsConf {
  hosts: string[];
  listed: string[];
}

/** Reads the host and node addresses from a member's admintools.conf. */
export async function readAdmintoolsConf(guest: Guest): Promise<AdmintoolsConf> {
  const text = await guest.probe(sh`cat ${confFile} 2>/dev/null || true`);
  const nodes = text.matchAll(new RegExp(`^v_${databaseName}_node\\d+ *= *([^,\\s]+),`, "gm"));
  return {
    hosts: /^hosts *= *(\S+)/m.exec(text)?.[1]?.split(",") ?? [],
    listed: [...nodes].map(([, address]) => address!),
  };
}

/**
 * Returns an SSH connection to each member, except those that the `forget` argument declares permanently gone. Members
 * that are being removed come last.
 */
export const connectToMembers = (cluster: VerticaContext): Promise<Guest[]> =>
  Promise.all(
    allMembers(cluster)
      .filter(({ name }) => !cluster.spec.forget?.includes(name))
      .map(({ name }) => cluster.guest(name)),
  );

/**
 * Chooses the member on which to run Vertica's administration tools. Returns its SSH connection and the addresses in
 * its admintools.conf. There is no fixed administration host, so that any member can be removed from the cluster.
 *
 * A member whose admintools.conf lists the database is preferred. The tools copy that file to all hosts, so running
 * them on a new host would erase the database from every copy.
 */
export async function chooseAdmintoolsHost(cluster: VerticaContext): Promise<AdmintoolsConf & { guest: Guest }> {
  const guests = await remainingGuests(cluster);
  const all = await Promise.all(guests.map(async (guest) => ({ guest, ...(await readAdmintoolsConf(guest)) })));
  const withDatabase = all.find(({ listed }) => listed.length > 0);
  return withDatabase ?? (await restoreFromBackup(guests)) ?? all.find(({ hosts }) => hosts.length > 0) ?? all[0]!;
}

/**
 * Returns SSH connections to the members that are still in the cluster. Removed members are skipped, because their
 * admintools.conf is out of date.
 */
async function remainingGuests(cluster: VerticaContext): Promise<Guest[]> {
  const guests = await connectToMembers(cluster);
  const hasLeft = async (guest: Guest) => {
    const member = allMembers(cluster).find(({ name }) => name === guest.name)!;
    return (await observeDataVolume(guest, cluster.spec.owner, member, ":"))[0].left;
  };
  const leftFlags = await Promise.all(guests.map(hasLeft));
  return guests.filter((_, index) => !leftFlags[index]);
}

/** Deletes the stale admintools.conf of a member that has left the cluster. */
export const deleteAdmintoolsConf = (guest: Guest): Promise<string> => guest.run(sh`rm -f ${confFile}`);

/** Restores admintools.conf on the member that has the newest backup. Returns undefined if no volume has a backup. */
async function restoreFromBackup(guests: Guest[]): Promise<(AdmintoolsConf & { guest: Guest }) | undefined> {
  const backupTimeOn = async (guest: Guest) =>
    Number(await guest.probe(sh`stat -c %Y ${backupFile} 2>/dev/null || echo 0`));
  const times = await Promise.all(guests.map(backupTimeOn));
  const newest = Math.max(...times);
  if (newest === 0) return undefined;
  const guest = guests[times.indexOf(newest)]!;
  await guest.run(sh`cp ${backupFile} ${confFile}; chown --reference=${dirname(confFile)} ${confFile}`);
  return { guest, ...(await readAdmintoolsConf(guest)) };
}

/** Copies each desired member's admintools.conf to its data volume. */
export async function backUpAdmintoolsConf({ spec, guest }: VerticaContext): Promise<void> {
  const copyScript = sh`mountpoint -q ${mountPoint}; cp ${confFile} ${backupFile}.new; sync ${backupFile}.new; mv ${backupFile}.new ${backupFile}; sync -f ${backupFile}`;
  await Promise.all(spec.members.map(async ({ name }) => (await guest(name)).run(copyScript)));
}
