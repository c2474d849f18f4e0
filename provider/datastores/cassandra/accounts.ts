import type { CertificateAuthority } from "../../document/inputs";
import { Refused } from "../../errors";
import { waitUntil } from "../../waiting";
import { isPortClosed, openClosedPort } from "../../guest/closedPort";
import type { Guest } from "../../guest/guest";
import type { Member } from "../../planning/spec";
import { deriveProviderRoleLogins } from "./configuration";
import {
  findWorkingProviderLogin,
  executeCql,
  defaultSuperuser,
  canLogIn,
  AuthenticationUnavailable,
  queryCql,
  quoteCqlString,
  type RoleCredentials,
  type CassandraContext,
} from "./cql";
import { findServingMembers } from "./gates";
import { requireClusterInfo, nodetoolCommand, replicatedSystemKeyspaces, type ClusterInfo } from "./nodetool";
import type { ActionHandler } from "./prepare";
import { maxAuthReplicationFactor } from "./seeds";

/** The name of the superuser role with which users log in. Its password is the cluster's `password` argument. */
export const adminRoleName = "admin";

/**
 * Sets up a cluster's superuser roles, in this order:
 * 1. Creates `datastores`, the role with which this Pulumi provider logs in.
 * 2. Sets the replication factor of the system keyspaces to `replicationFactor`.
 * 3. Drops Cassandra's default superuser, and opens the client port, which was closed while it existed.
 * 4. Creates the `admin` role. This comes last, so a successful `admin` login proves that the rest is done.
 */
export const setUpSuperuserRoles: ActionHandler = async (cluster, member, { argument: replicationFactor }) => {
  const guest = await cluster.guest(member.name);
  const providerAccount = await ensureProviderAccount(guest, member, cluster);
  const statements = systemReplicationStatements(cluster, await requireClusterInfo(guest), Number(replicationFactor));
  if (statements.length > 0) await executeCql(guest, member, providerAccount, statements.join("\n"));
  const serving = await Promise.all((await findServingMembers(cluster)).map(cluster.guest));
  for (const each of serving) await repairAccounts(each);
  await executeCql(guest, member, providerAccount, `DROP ROLE IF EXISTS ${defaultSuperuser.name};`);
  for (const each of serving) await admitClients(each);
  const admin = { name: adminRoleName, password: cluster.passwords[0] };
  if (!(await canLogIn(guest, member, admin))) await createOrUpdateRole(cluster, member, providerAccount, admin);
};

async function admitClients(guest: Guest): Promise<void> {
  if (!(await isPortClosed(guest))) return;
  await guest.run(nodetoolCommand("invalidatecredentialscache", defaultSuperuser.name));
  await openClosedPort(guest);
}

/**
 * Creates a superuser role, or sets its password if the role exists. `login` is the account that runs the statement.
 */
async function createOrUpdateRole(
  cluster: CassandraContext,
  member: Member,
  login: RoleCredentials,
  { name, password }: RoleCredentials,
): Promise<void> {
  const guest = await cluster.guest(member.name);
  const rows = await queryCql(
    guest,
    member,
    login,
    `SELECT role FROM system_auth.roles WHERE role = ${quoteCqlString(name)};`,
  );
  // Never run both CREATE and ALTER, because Cassandra allows only one password change every five seconds.
  const verb = rows.includes("(0 rows)") ? "CREATE" : "ALTER";
  // A role that alters itself must not mention its privileges, even unchanged ones.
  const privileges = login.name === name ? "" : " AND SUPERUSER = true AND LOGIN = true";
  await executeCql(
    guest,
    member,
    login,
    `${verb} ROLE ${name} WITH PASSWORD = ${quoteCqlString(password)}${privileges};`,
  );
  // Each member caches the previous password for the duration of `credentials_validity`.
  for (const memberName of await findServingMembers(cluster))
    await (await cluster.guest(memberName)).run(nodetoolCommand("invalidatecredentialscache", name));
}

/** Returns the Cassandra role with which this package logs in. Creates the role or updates its password if needed. */
async function ensureProviderAccount(
  guest: Guest,
  member: Member,
  cluster: CassandraContext,
): Promise<RoleCredentials> {
  const { authority } = cluster;
  const current = await waitForSuperuserLogin(guest, member, authority);
  const desired = deriveProviderRoleLogins(authority)[0]!;
  if (current.password !== desired.password) await createOrUpdateRole(cluster, member, current, desired);
  return desired;
}

/** The seconds to wait for the first server of a new ring to create the default superuser. */
const superuserSetupSeconds = 60;

/**
 * Waits until a superuser can log in to a member, and returns the credentials that worked. It tries this package's own
 * role first, then Cassandra's default superuser.
 */
export async function waitForSuperuserLogin(
  guest: Guest,
  member: Member,
  authority: CertificateAuthority,
): Promise<RoleCredentials> {
  let account: RoleCredentials | undefined;
  await waitUntil(
    `Cassandra on ${guest.name} to accept an administrator login`,
    { seconds: superuserSetupSeconds, every: 2000, log: guest.log },
    async () => {
      try {
        account =
          (await findWorkingProviderLogin(guest, member, authority)) ??
          ((await canLogIn(guest, member, defaultSuperuser)) ? defaultSuperuser : undefined);
      } catch (error) {
        if (!(error instanceof AuthenticationUnavailable)) throw error;
        await refuseIfNoLoginIsPossible(guest);
        return error.message;
      }
      if (account === undefined) await refuseIfNoLoginIsPossible(guest);
      return account !== undefined || lockoutMessage;
    },
  );
  return account!;
}

/**
 * Throws if a ring of one member wants several replicas of its roles, so that it can neither log anyone in nor grow.
 */
async function refuseIfNoLoginIsPossible(guest: Guest): Promise<void> {
  const { ring, copies } = await requireClusterInfo(guest);
  if (Object.keys(ring).length > 1 || (copies.system_auth ?? 1) < 2) return;
  throw new Refused(
    "cannot log in to a ring that has fewer members than a quorum of `system_auth`",
    `${guest.name} is the only member, and system_auth has replication factor ${copies.system_auth}`,
    `if this cluster has never accepted a login, run \`sudo systemctl stop cassandra\` on ${guest.name}, then \`npx pulumi-openstack-datastores set-aside ${guest.name}\`, \`pulumi refresh\` and \`pulumi up\``,
  );
}

/** The error text for a member that rejects every superuser login of this package. It explains how to regain access. */
const lockoutMessage = `it rejects the logins of both \`datastores\` (this package's role) and \`cassandra\` (the default superuser). To restore access, log in as one of your own superusers and run \`CREATE ROLE cassandra WITH PASSWORD = 'cassandra' AND SUPERUSER = true AND LOGIN = true\`. Then run \`pulumi up\` again, which recreates this package's roles and drops \`cassandra\``;

/**
 * Returns the statements that give each replicated system keyspace at least `copies` replicas, in different racks. A
 * keyspace loses replicas only if the cluster shrinks below their number, and never if an operator has raised it.
 */
export function systemReplicationStatements(
  { spec }: Pick<CassandraContext, "spec">,
  info: ClusterInfo,
  copies: number,
): string[] {
  const mayKeep = Math.min(spec.members.length, Object.keys(info.ring).length);
  return replicatedSystemKeyspaces.flatMap((keyspace) => {
    const current = info.copies[keyspace] ?? 0;
    const desired = Math.max(copies, Math.min(current, mayKeep));
    if (current > maxAuthReplicationFactor || (current === desired && !info.rackUnaware.includes(keyspace))) return [];
    return `ALTER KEYSPACE ${keyspace} WITH replication = {'class': 'NetworkTopologyStrategy', ${quoteCqlString(spec.options.dataCenter)}: ${desired}};`;
  });
}

/** Repairs `system_auth` on a member. Raising the replication factor does not itself copy roles to the new replicas. */
const repairAccounts = (guest: Guest): Promise<string> =>
  guest.run(`${nodetoolCommand("repair", "--full", "system_auth")} >/dev/null`);
