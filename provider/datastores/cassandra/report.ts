import type { Guest } from "../../guest/guest";
import { releaseOf, versionOn } from "../../guest/packages";
import { isDown, stateOf } from "../../guest/unit";
import { reportIfHeld } from "../../member/report";
import type { Member } from "../../planning/spec";
import type { Reading, Report } from "../datastore";
import { server } from "./configuration";
import { accountLines, administrator, cqlsh, execute, type Account, type Cassandra } from "./cql";
import { closedAmong, nameOf, seen } from "./gates";
import { ask, type Told } from "./nodetool";
import { unit } from "./unit";

/** How one member is at this moment, as it says itself. */
export async function report(cluster: Cassandra, { name, address }: Member): Promise<Report> {
  const guest = await cluster.guest(name);
  const state = await stateOf(guest, unit);
  const version = releaseOf(await versionOn(guest, server.name));
  const held = await reportIfHeld(guest, { unit: state, server: "Cassandra", wanted: cluster.spec.state });
  if (held) return { ...held, version };
  if (isDown(state)) return { role: "down", state, version, wrong: { what: `Cassandra on ${name} is ${state}` } };
  const { told, why } = await ask(guest);
  if (!told) {
    const wrong = { what: `Cassandra on ${name} does not answer: ${why}` };
    return { role: state === "active" ? "silent" : "starting", state, version, wrong };
  }
  const own = told.ring[address];
  const what = wrongIn(cluster, name, told) ?? (await whyClosed(cluster, name, state));
  return {
    role: own ? `rack ${own.rack}` : "out of the ring",
    state: { N: "normal", J: "joining", L: "leaving", M: "moving" }[own?.letters[1] ?? ""] ?? "gone",
    version,
    ...(what && { wrong: { what, shownBy: "nodetool status" } }),
  };
}

/** Why clients cannot connect to a member that lists itself as up and normal. */
async function whyClosed(cluster: Cassandra, name: string, state: string): Promise<string | undefined> {
  if ((await closedAmong(cluster, [name])).length === 0) return undefined;
  const why = state === "active" ? "`sudo nodetool enablebinary` there opens it" : "it still starts, or gets its rows";
  return `the port for clients is closed on ${name}: ${why}`;
}

/** What a member sees that is not as it should be. */
function wrongIn(cluster: Cassandra, name: string, { ring, schemas }: Told): string | undefined {
  const away = Object.entries(ring).filter(([, { letters }]) => letters !== "UN");
  if (away.length > 0)
    return seen(
      name,
      away.map(([address, place]) => [nameOf(cluster, address), place]),
    );
  return schemas > 1 ? `${name} sees ${schemas} versions of the schema` : undefined;
}

/** What a member answers its administrator to a statement. */
export async function command(cluster: Cassandra, guest: Guest, words: string[]): Promise<string> {
  const { member, account } = await administratorOn(cluster, guest);
  return execute(guest, member, account, `${words.join(" ").replace(/;?\s*$/, "")};`);
}

/** What does the statements of a file, and goes on after one that fails, as cqlsh does. */
export async function reads(cluster: Cassandra, guest: Guest): Promise<Reading> {
  const { member, account } = await administratorOn(cluster, guest);
  return { command: cqlsh(member), before: accountLines(account) };
}

async function administratorOn(cluster: Cassandra, guest: Guest): Promise<{ member: Member; account: Account }> {
  const member = [...cluster.spec.members, ...cluster.leaving].find(({ name }) => name === guest.name)!;
  const account = await administrator(guest, member, cluster.authority);
  if (!account)
    throw new Error(`Cassandra on ${guest.name} does not let in the provider's own account: run \`pulumi up\``);
  return { member, account };
}
