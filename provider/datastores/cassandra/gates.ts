import { Refused } from "../../errors";
import { eventually } from "../../eventually";
import type { Guest } from "../../guest/guest";
import { sh } from "../../guest/shell";
import { hasEnded, stateOf } from "../../guest/unit";
import { allMemberNames } from "../../member/runContext";
import { madeAnew } from "../../planning/versions";
import { heartbeatFile, port } from "./configuration";
import type { Cassandra } from "./cql";
import { ringOn, versionsOn, type Told } from "./nodetool";
import { isJoining, waitForStreams } from "./streams";
import { unit } from "./unit";

/** Seconds for what moves no rows. */
export const startSeconds = 300;

type Ring = Told["ring"];

/** The ring as a member sees it, with members by their names. One that is none stands by its address. */
async function ringBy(cluster: Cassandra, name: string): Promise<Ring | undefined> {
  const ring = await cluster.guest(name).then(ringOn, () => undefined);
  return ring && Object.fromEntries(Object.entries(ring).map(([address, place]) => [nameOf(cluster, address), place]));
}

/**
 * How others see a member of their ring, in the letters of each that counts it. Throws where one of them says nothing: its
 * silence does not prove that the member holds no rows.
 */
export async function lettersBy(cluster: Cassandra, others: string[], name: string): Promise<string[]> {
  const rings = await Promise.all(others.map((other) => ringBy(cluster, other)));
  const silent = others.filter((_, index) => !rings[index]);
  if (silent.length > 0)
    throw new Error(
      `${silent.join(", ")} did not say whether ${name} holds rows: run \`pulumi up\` again once nodetool answers there`,
    );
  return rings.flatMap((ring) => ring![name]?.letters ?? []);
}

/** The name of the member at an address. */
export const nameOf = ({ spec, leaving }: Cassandra, address: string): string =>
  [...spec.members, ...leaving].find((member) => member.address === address)?.name ?? address;

/** The members that serve their share of the rows, as each says itself. */
export async function serving(cluster: Cassandra, among: string[] = allMemberNames(cluster)): Promise<string[]> {
  const serves = async (name: string) =>
    (await ringBy(cluster, name))?.[name]?.letters.endsWith("N") && !(await isJoining(await cluster.guest(name)));
  const answers = await Promise.all(among.map(serves));
  return among.filter((_, index) => answers[index]);
}

/** Those of these members that do not listen for clients. A server that starts is up in its ring seconds before it does. */
export async function closedAmong(cluster: Cassandra, names: string[]): Promise<string[]> {
  const listener = (guest: Guest) => guest.probe(`ss -Hltn 'sport = :${port}'`);
  const answers = await Promise.all(names.map((name) => cluster.guest(name).then(listener, () => "")));
  return names.filter((_, index) => answers[index] === "");
}

/** The members that serve and listen for clients. A server that was drained still lists itself as normal. */
export async function listening(cluster: Cassandra): Promise<string[]> {
  const present = await serving(cluster);
  const closed = await closedAmong(cluster, present);
  return present.filter((name) => !closed.includes(name));
}

/**
 * Waits until each of `on` listens for clients and says, steadily, that all of these are up and normal, with one schema.
 * `except` may be in the ring in any state: a lost member, or one that cannot be seen. With `idle` their streams end
 * first, such as those of a person's repair: a member that stops, joins or leaves would break them.
 */
export async function gate(
  cluster: Cassandra,
  on: string[],
  teller: Guest,
  { except = [], idle = false }: { except?: string[]; idle?: boolean } = {},
): Promise<void> {
  if (idle) await Promise.all(on.map((name) => cluster.guest(name).then(waitForStreams)));
  await eventually(
    `${on.join(", ")} to be one ring`,
    { seconds: startSeconds, steady: 2, every: 2000, log: teller.log },
    async () => {
      await refuseFailed(teller);
      const closed = await closedAmong(cluster, on);
      if (closed.length > 0) return `the port for clients is closed on ${closed.join(", ")}`;
      const answers = await Promise.all(on.map(async (name) => [name, await ringBy(cluster, name)] as const));
      const complaints = answers.flatMap(([name, ring]) => disagreement(name, ring, on, except) ?? []);
      if (complaints.length > 0) return complaints.join("; ");
      if (except.length > 0) return true;
      // Each major version has system tables of its own, and so its own schema.
      const { schemas, majors } = await versionsOn(teller);
      return (schemas > 0 && schemas <= Math.max(majors, 1)) || `they have ${schemas} versions of the schema`;
    },
  );
}

/** What a member says that is not as it should be. */
function disagreement(name: string, ring: Ring | undefined, on: string[], except: string[]): string | undefined {
  if (!ring) return `${name} does not answer`;
  const others = Object.entries(ring).filter(([other]) => !except.includes(other));
  const missing = on.filter((other) => ring[other] === undefined);
  const wrong = others.filter(([, { letters }]) => letters !== "UN");
  const strange = others.filter(([other]) => !on.includes(other));
  if (missing.length > 0) return `${name} does not see ${missing.join(", ")}`;
  if (wrong.length > 0) return seen(name, wrong);
  return strange.length > 0 ? `${seen(name, strange)}, which is none of them` : undefined;
}

/** Says how a member sees others of its ring. */
export function seen(name: string, others: [who: string, as: { letters: string }][]): string {
  const each = others.map(([who, { letters }]) => `${who} as ${letters}`);
  return `${name} sees ${each.join(", ")}`;
}

/** Throws once the server of a member has given up, with what it said last. */
export async function refuseFailed(guest: Guest): Promise<void> {
  if (!hasEnded(await stateOf(guest, unit))) return;
  const log = await guest.probe(
    sh`journalctl -q -o cat -n 400 -u ${unit} | grep -E 'ERROR|Exception|not started' | tail -n 3 || true`,
  );
  if (log.includes("gc_grace_seconds"))
    throw new Refused(
      "a member that was away for longer than its ring remembers deletes is not started",
      `Cassandra on ${guest.name} has ended: ${log.trim()}`,
      `if other members ran on meanwhile, it would bring deleted rows back: ${madeAnew}. Only if all members went down together, run \`sudo rm ${heartbeatFile}\` on each of them, and \`pulumi up\` again`,
    );
  throw new Error(
    `Cassandra on ${guest.name} has ended: ${log.trim() || "its journal does not say why"}. See \`sudo journalctl -u ${unit}\` there, mend it, and run \`pulumi up\` again`,
  );
}
