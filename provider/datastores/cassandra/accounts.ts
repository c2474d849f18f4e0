import type { Authority } from "../../document/inputs";
import { eventually } from "../../eventually";
import type { Guest } from "../../guest/guest";
import type { Member } from "../../planning/spec";
import { accounts } from "./configuration";
import { administrator, execute, known, letsIn, NoLogins, query, text, type Account, type Cassandra } from "./cql";
import { serving } from "./gates";
import { ask, nodetool, ownKeyspaces } from "./nodetool";
import type { ActionHandler } from "./prepare";

/** The name of the superuser role for users. The `password` argument sets its password. */
export const people = "admin";

/**
 * Creates the provider's and the users' superuser roles, drops Cassandra's default superuser, and sets the replication
 * factor of the system keyspaces to the step's argument. The users' role comes last, so a successful login with it
 * proves that the rest is done.
 */
export const secure: ActionHandler = async (cluster, member, { argument: what }) => {
  const guest = await cluster.guest(member.name);
  const own = await ownAccount(guest, member, cluster);
  const { dataCenter } = cluster.spec.options;
  const isSpread = (await ask(guest)).told?.copies.system_auth === Number(what);
  if (!isSpread) await spread(guest, member, { own, copies: Number(what), dataCenter });
  for (const name of await serving(cluster)) await repairAccounts(await cluster.guest(name));
  await execute(guest, member, own, `DROP ROLE IF EXISTS ${known.name};`);
  const admin = { name: people, password: cluster.passwords[0] };
  if (!(await letsIn(guest, member, admin))) await makeRole(cluster, member, own, admin);
};

/**
 * Creates a role or sets its password, logged in as `login`. It never does both, because Cassandra allows only one
 * password change per five seconds. A role that alters itself must not mention its privileges, even unchanged ones.
 */
async function makeRole(cluster: Cassandra, member: Member, by: Account, { name, password }: Account): Promise<void> {
  const guest = await cluster.guest(member.name);
  const found = await query(guest, member, by, `SELECT role FROM system_auth.roles WHERE role = ${text(name)};`);
  const act = found.includes("(0 rows)") ? "CREATE" : "ALTER";
  const rights = by.name === name ? "" : " AND SUPERUSER = true AND LOGIN = true";
  await execute(guest, member, by, `${act} ROLE ${name} WITH PASSWORD = ${text(password)}${rights};`);
  // Each member caches the previous password for the duration of `credentials_validity`.
  for (const each of await serving(cluster))
    await (await cluster.guest(each)).run(nodetool("invalidatecredentialscache", name));
}

/** Returns the provider's account, after creating it or updating its password if necessary. */
async function ownAccount(guest: Guest, member: Member, cluster: Cassandra): Promise<Account> {
  const { authority } = cluster;
  const present = await letIn(guest, member, authority);
  const wanted = accounts(authority)[0]!;
  if (present.password !== wanted.password) await makeRole(cluster, member, present, wanted);
  return wanted;
}

/** The seconds to wait for the first server of a new ring to create the default superuser. */
const setupSeconds = 60;

/** Waits until a member accepts the provider's account or Cassandra's default superuser, and returns that account. */
export async function letIn(guest: Guest, member: Member, authority: Authority): Promise<Account> {
  let account: Account | undefined;
  await eventually(
    `Cassandra on ${guest.name} to accept an administrator login`,
    { seconds: setupSeconds, every: 2000, log: guest.log },
    async () => {
      try {
        account =
          (await administrator(guest, member, authority)) ?? ((await letsIn(guest, member, known)) ? known : undefined);
      } catch (error) {
        if (error instanceof NoLogins) return error.message;
        throw error;
      }
      return account !== undefined || wayBackIn;
    },
  );
  return account!;
}

/** The message and remedy for a member that rejects every account that the provider knows. */
const wayBackIn = `it rejects both the provider's role datastores and the default role cassandra. Log in as one of your own superusers and run \`CREATE ROLE cassandra WITH PASSWORD = 'cassandra' AND SUPERUSER = true AND LOGIN = true\`. Then run \`pulumi up\` again, which recreates the managed roles and drops this one`;

interface Spread {
  own: Account;
  copies: number;
  dataCenter: string;
}

/** Sets the replication factor of the replicated system keyspaces. */
const spread = (guest: Guest, member: Member, { own, copies, dataCenter }: Spread): Promise<string> =>
  execute(
    guest,
    member,
    own,
    ownKeyspaces
      .map(
        (keyspace) =>
          `ALTER KEYSPACE ${keyspace} WITH replication = {'class': 'NetworkTopologyStrategy', ${text(dataCenter)}: ${copies}};`,
      )
      .join("\n"),
  );

/** Repairs `system_auth`, so that a member receives the roles that it owns under the new replication factor. */
const repairAccounts = (guest: Guest): Promise<string> =>
  guest.run(`${nodetool("repair", "--full", "system_auth")} >/dev/null`);
