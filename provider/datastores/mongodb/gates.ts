import { isConnectionLost, reason } from "../../errors";
import { eventually } from "../../eventually";
import type { Guest } from "../../guest/guest";
import { sh } from "../../guest/shell";
import { hasEnded, stateOf } from "../../guest/unit";
import { names } from "../../planning/spec";
import { nameOf, type MongoDb } from "./configuration";
import {
  hasAllData,
  lagOf,
  mostLag,
  optimeIn,
  primaryHostIn,
  setOf,
  toldOn,
  type Config,
  type Told,
} from "./replication";
import { groupOf, hasVolume } from "./roles";
import { unitOf } from "./vendor";

/** Seconds for what moves no data. */
export const gateSeconds = 300;
/** Seconds in which nothing moves of what may take hours, such as an initial sync. */
export const stillSeconds = 1800;

/** What each of these members says of its replica set. One that cannot be reached says nothing. */
export async function toldByAll(cluster: MongoDb, members: string[]): Promise<Map<string, Told>> {
  const told = async (name: string): Promise<Told> => {
    try {
      const guest = await cluster.guest(name);
      const unit = await stateOf(guest, unitOf(name));
      return unit === "active" ? await toldOn(guest) : { status: { ok: 0, errmsg: `MongoDB is ${unit}` } };
    } catch (error) {
      return { status: { ok: 0, errmsg: reason(error) }, ...(isConnectionLost(error) && { isCutOff: true }) };
    }
  };
  return new Map(await Promise.all(members.map(async (name) => [name, await told(name)] as const)));
}

/** The primary of a replica set, and the set's configuration. */
export interface Primary {
  guest: Guest;
  config: Config;
  told: Told;
}

/** The primary among those that answered. Who was primary and has not heard of another has an older term. */
const primaryAmong = (all: Map<string, Told>): [string, Told] | undefined =>
  [...all]
    .filter(([, { state, config }]) => state === "primary" && config)
    .sort(([, a], [, b]) => optimeIn(b)![0] - optimeIn(a)![0])[0];

/** Waits until the replica set of a member has a primary. */
export async function primaryOf(cluster: MongoDb, member: string): Promise<Primary> {
  const { log } = await cluster.guest(member);
  let found: [string, Told] | undefined;
  await eventually(`${groupOf(member)} to have a primary`, { seconds: gateSeconds, every: 2000, log }, async () => {
    const all = await toldByAll(cluster, setOf(cluster, member));
    found = primaryAmong(all);
    return found !== undefined || [...all].map(([name, told]) => wordsOf(name, told)).join("; ");
  });
  const [name, told] = found!;
  return { guest: await cluster.guest(name), config: told.config!, told };
}

export const wordsOf = (name: string, { state, status }: Told): string =>
  state === undefined ? `${name} does not answer: ${status.errmsg}` : `${name} is ${state}`;

/**
 * Waits until all voters of a member's replica set say, steadily, that they have all data, that they follow one primary
 * closely, and that they have one configuration.
 */
export async function gate(cluster: MongoDb, member: string): Promise<void> {
  const { log } = await cluster.guest(member);
  const members = setOf(cluster, member);
  const waitOptions = { seconds: gateSeconds, steady: 2, every: 1000, log };
  await eventually(`${groupOf(member)} to be one replica set`, waitOptions, async () => {
    const all = await toldByAll(cluster, members);
    const primary = [...all.values()].find(({ state, config }) => state === "primary" && config);
    if (!primary) return `no primary: ${[...all].map(([name, told]) => wordsOf(name, told)).join("; ")}`;
    const voters = primary.config!.members.filter(({ votes }) => votes > 0).map(({ host }) => nameOf(cluster, host));
    const cutOff = voters.map((name) => all.get(name)).find((told) => told?.isCutOff);
    if (cutOff) throw new Error(`${cutOff.status.errmsg}. Run \`pulumi up\` again`);
    const complaints = voters.flatMap((name) => wrongWith(name, all.get(name), primary));
    return complaints.length === 0 || complaints.join("; ");
  });
}

/** What a voter says that is not as it should be. */
function wrongWith(name: string, told: Told | undefined, primary: Told): string[] {
  if (!told) return [`${name} votes, and is no member of this cluster`];
  if (!hasAllData(told)) return [wordsOf(name, told)];
  if (primaryHostIn(told) !== primaryHostIn(primary)) return [`${name} follows another primary, or none`];
  if (told.config?.version !== primary.config!.version) return [`${name} has another configuration`];
  const lag = lagOf(told, primary);
  return lag > mostLag ? [`${name} is ${lag} s behind`] : [];
}

/** A router that runs: commands about the whole cluster go there. */
export async function routerOf(cluster: MongoDb): Promise<Guest> {
  const routers = names(cluster.spec).filter((name) => !hasVolume(name));
  for (const name of routers) {
    const guest = await cluster.guest(name);
    if ((await stateOf(guest, unitOf(name))) === "active") return guest;
  }
  throw new Error(`none of ${routers.join(", ")} runs: run \`pulumi up\` again, which starts them`);
}

/** Throws once the server of a member has given up, with what it said last. */
export async function refuseFailed(guest: Guest): Promise<void> {
  const unit = unitOf(guest.name);
  if (!hasEnded(await stateOf(guest, unit))) return;
  const grave = '"s":"[EF]"|^[A-Za-z ]*(Error|BadValue|Unrecognized)|not started';
  // What a server writes while it aborts follows the reason, and does not name it.
  const noise = "Writing fatal message|Fatal assertion|aborting after";
  const log = await guest.probe(
    sh`journalctl -q -o cat -n 400 -u ${unit} | grep -E ${grave} | grep -vE ${noise} | tail -n 2 | cut -c -500 || true`,
  );
  throw new Error(
    `MongoDB on ${guest.name} has ended: ${log.trim() || "its journal does not say why"}. See \`sudo journalctl -u ${unit}\` there, mend it, and run \`pulumi up\` again`,
  );
}
