import { dirname } from "node:path/posix";
import type { Guest } from "../../guest/guest";
import { sh } from "../../guest/shell";
import { lookAtVolume, mountPoint } from "../../guest/volume";
import { database, dataPath, membersOf, type Vertica } from "./places";

/** Where Vertica's tools find the hosts and nodes. Each host has one, and a tool sends that of its own host to all. */
const confFile = "/opt/vertica/config/admintools.conf";
/** Its copy on the volume: a database whose servers were all made again is found by it. */
const keptFile = `${dataPath}/admintools.conf`;

/** Addresses: the hosts of the cluster, and those of them with a node of the database. */
export interface Hosts {
  hosts: string[];
  listed: string[];
}

/** What a member's admintools.conf says. */
export async function hostsOn(guest: Guest): Promise<Hosts> {
  const text = await guest.probe(sh`cat ${confFile} 2>/dev/null || true`);
  const nodes = text.matchAll(new RegExp(`^v_${database}_node\\d+ *= *([^,\\s]+),`, "gm"));
  return {
    hosts: /^hosts *= *(\S+)/m.exec(text)?.[1]?.split(",") ?? [],
    listed: [...nodes].map(([, address]) => address!),
  };
}

/** The guests of all members that are not forgotten, the wanted ones first. */
export const guestsOf = (cluster: Vertica): Promise<Guest[]> =>
  Promise.all(
    membersOf(cluster)
      .filter(({ name }) => !cluster.spec.forget?.includes(name))
      .map(({ name }) => cluster.guest(name)),
  );

/**
 * The member on which Vertica's tools run, and what it knows. It has to know the database, where there is one: a tool on
 * a new host would make all others forget it. Else any member will do, so that any may leave.
 */
export async function initiatorOf(cluster: Vertica): Promise<Hosts & { guest: Guest }> {
  const guests = await thoseThatStayed(cluster);
  const all = await Promise.all(guests.map(async (guest) => ({ guest, ...(await hostsOn(guest)) })));
  const knowing = all.find(({ listed }) => listed.length > 0);
  return knowing ?? (await restored(guests)) ?? all.find(({ hosts }) => hosts.length > 0) ?? all[0]!;
}

/** The guests of members that have not left: what one that did knows is as it was then. */
async function thoseThatStayed(cluster: Vertica): Promise<Guest[]> {
  const guests = await guestsOf(cluster);
  const hasLeft = async (guest: Guest) => {
    const member = membersOf(cluster).find(({ name }) => name === guest.name)!;
    return (await lookAtVolume(guest, cluster.spec.owner, member, ":"))[0].left;
  };
  const answers = await Promise.all(guests.map(hasLeft));
  return guests.filter((_, index) => !answers[index]);
}

/** Has a member forget the cluster that it left. */
export const forgetHosts = (guest: Guest): Promise<string> => guest.run(sh`rm -f ${confFile}`);

/** Gives the member with the newest copy its admintools.conf back. Undefined where no volume has one. */
async function restored(guests: Guest[]): Promise<(Hosts & { guest: Guest }) | undefined> {
  const timeOn = async (guest: Guest) => Number(await guest.probe(sh`stat -c %Y ${keptFile} 2>/dev/null || echo 0`));
  const times = await Promise.all(guests.map(timeOn));
  const newest = Math.max(...times);
  if (newest === 0) return undefined;
  const guest = guests[times.indexOf(newest)]!;
  await guest.run(sh`cp ${keptFile} ${confFile}; chown --reference=${dirname(confFile)} ${confFile}`);
  return { guest, ...(await hostsOn(guest)) };
}

/** Copies each wanted member's admintools.conf to its volume. */
export async function keepHosts({ spec, guest }: Vertica): Promise<void> {
  const copy = sh`mountpoint -q ${mountPoint}; cp ${confFile} ${keptFile}.new; sync ${keptFile}.new; mv ${keptFile}.new ${keptFile}; sync -f ${keptFile}`;
  await Promise.all(spec.members.map(async ({ name }) => (await guest(name)).run(copy)));
}
