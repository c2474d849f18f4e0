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

/** Returns a member's row for the `status` command, based on the member's own view of the ring. */
export async function report(cluster: Cassandra, { name, address }: Member): Promise<Report> {
  const guest = await cluster.guest(name);
  const state = await stateOf(guest, unit);
  const version = releaseOf(await versionOn(guest, server.name));
  const held = await reportIfHeld(guest, { unit: state, server: "Cassandra", wanted: cluster.spec.state });
  if (held) return { ...held, version };
  if (isDown(state)) return { role: "down", state, version, wrong: { what: `Cassandra on ${name} is ${state}` } };
  const { told: info, why } = await ask(guest);
  if (!info) {
    const wrong = { what: `Cassandra on ${name} does not respond: ${why}` };
    return { role: state === "active" ? "silent" : "starting", state, version, wrong };
  }
  const self = info.ring[address];
  const problem = describeRingProblem(cluster, name, info) ?? (await describeClosedPort(cluster, name, state));
  return {
    role: self ? `rack ${self.rack}` : "out of the ring",
    state: { N: "normal", J: "joining", L: "leaving", M: "moving" }[self?.letters[1] ?? ""] ?? "gone",
    version,
    ...(problem && { wrong: { what: problem, shownBy: "nodetool status" } }),
  };
}

/** Explains why a member that lists itself as up and normal does not accept clients. Returns undefined if it does. */
async function describeClosedPort(cluster: Cassandra, name: string, state: string): Promise<string | undefined> {
  if ((await closedAmong(cluster, [name])).length === 0) return undefined;
  const why = state === "active" ? "run `sudo nodetool enablebinary` there" : "it is still starting or joining";
  return `the client port is closed on ${name}: ${why}`;
}

/** Describes the nodes that a member does not see as up and normal, or else a schema disagreement, if there is any. */
function describeRingProblem(cluster: Cassandra, name: string, { ring, schemas }: Told): string | undefined {
  const unhealthy = Object.entries(ring).filter(([, { letters }]) => letters !== "UN");
  if (unhealthy.length > 0)
    return seen(
      name,
      unhealthy.map(([address, node]) => [nameOf(cluster, address), node]),
    );
  return schemas > 1 ? `${name} sees ${schemas} schema versions` : undefined;
}

/** Runs a CQL statement with the provider's account, and returns its output. */
export async function command(cluster: Cassandra, guest: Guest, args: string[]): Promise<string> {
  const { member, account } = await findAdminLogin(cluster, guest);
  return execute(guest, member, account, `${args.join(" ").replace(/;?\s*$/, "")};`);
}

/**
 * Returns the command that runs CQL statements from standard input. As in `cqlsh`, a failed statement does not stop it.
 */
export async function reads(cluster: Cassandra, guest: Guest): Promise<Reading> {
  const { member, account } = await findAdminLogin(cluster, guest);
  return { command: cqlsh(member), before: accountLines(account) };
}

async function findAdminLogin(cluster: Cassandra, guest: Guest): Promise<{ member: Member; account: Account }> {
  const member = [...cluster.spec.members, ...cluster.leaving].find(({ name }) => name === guest.name)!;
  const account = await administrator(guest, member, cluster.authority);
  if (!account)
    throw new Error(`cannot log in to Cassandra on ${guest.name} with the provider's account. Run \`pulumi up\``);
  return { member, account };
}
