import type { Guest } from "../../guest/guest";
import { parseUpstreamVersion, readInstalledVersion } from "../../guest/packages";
import { isUnitDown, readUnitState } from "../../guest/unit";
import { statusRowIfStoppedOnPurpose } from "../../member/report";
import type { Member } from "../../planning/spec";
import type { StdinCommand, MemberStatusRow } from "../datastore";
import { serverPackage } from "./configuration";
import {
  cqlshCredentials,
  findWorkingProviderLogin,
  cqlshScript,
  executeCql,
  type RoleCredentials,
  type CassandraContext,
} from "./cql";
import { findMembersWithClosedCqlPort, memberNameByAddress, describeRingView } from "./gates";
import { readClusterInfo, type ClusterInfo } from "./nodetool";
import { systemdUnitName } from "./unit";

/** Returns a member's row for the `status` command, based on the member's own view of the ring. */
export async function reportMemberStatus(
  cluster: CassandraContext,
  { name, address }: Member,
): Promise<MemberStatusRow> {
  const guest = await cluster.guest(name);
  const state = await readUnitState(guest, systemdUnitName);
  const version = parseUpstreamVersion(await readInstalledVersion(guest, serverPackage.name));
  const held = await statusRowIfStoppedOnPurpose(guest, {
    unit: state,
    server: "Cassandra",
    wanted: cluster.spec.state,
  });
  if (held) return { ...held, version };
  if (isUnitDown(state)) return { role: "down", state, version, wrong: { what: `Cassandra on ${name} is ${state}` } };
  const { told: info, why } = await readClusterInfo(guest);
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
async function describeClosedPort(cluster: CassandraContext, name: string, state: string): Promise<string | undefined> {
  if ((await findMembersWithClosedCqlPort(cluster, [name])).length === 0) return undefined;
  const why = state === "active" ? "run `sudo nodetool enablebinary` there" : "it is still starting or joining";
  return `the client port is closed on ${name}: ${why}`;
}

/**
 * Describes a problem in a member's view of the ring: nodes that are not up and normal, or a schema disagreement.
 * Returns undefined if there is no problem.
 */
function describeRingProblem(
  cluster: CassandraContext,
  name: string,
  { ring, schemas }: ClusterInfo,
): string | undefined {
  const unhealthy = Object.entries(ring).filter(([, { letters }]) => letters !== "UN");
  if (unhealthy.length > 0)
    return describeRingView(
      name,
      unhealthy.map(([address, node]) => [memberNameByAddress(cluster, address), node]),
    );
  return schemas > 1 ? `${name} sees ${schemas} schema versions` : undefined;
}

/** Runs a CQL statement from the command line as a superuser, and returns its output. */
export async function runCqlCommand(cluster: CassandraContext, guest: Guest, args: string[]): Promise<string> {
  const { member, account } = await findAdminLogin(cluster, guest);
  return executeCql(guest, member, account, `${args.join(" ").replace(/;?\s*$/, "")};`);
}

/** Returns the `cqlsh` command that runs CQL statements from standard input. It continues after a failed statement. */
export async function cqlStdinCommand(cluster: CassandraContext, guest: Guest): Promise<StdinCommand> {
  const { member, account } = await findAdminLogin(cluster, guest);
  return { command: cqlshScript(member), before: cqlshCredentials(account) };
}

async function findAdminLogin(
  cluster: CassandraContext,
  guest: Guest,
): Promise<{ member: Member; account: RoleCredentials }> {
  const member = [...cluster.spec.members, ...cluster.leaving].find(({ name }) => name === guest.name)!;
  const account = await findWorkingProviderLogin(guest, member, cluster.authority);
  if (!account)
    throw new Error(
      `cannot log in to Cassandra on ${guest.name}, because it rejects this package's role \`datastores\`. Run \`pulumi up\` to set up that role`,
    );
  return { member, account };
}
