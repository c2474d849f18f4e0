import type { Authority } from "../../document/inputs";
import { eventually } from "../../eventually";
import type { Guest } from "../../guest/guest";
import type { Member } from "../../planning/spec";
import { accounts } from "./configuration";
import { administrator, execute, known, letsIn, NoLogins, query, text, type Account, type Cassandra } from "./cql";
import { serving } from "./gates";
import { ask, nodetool, ownKeyspaces } from "./nodetool";
import type { ActionHandler } from "./prepare";

/** The administrator of people, whose password they are given. */
export const people = "admin";

/**
 * Makes the administrators, drops the one that everybody knows, and puts the accounts on as many members as the step
 * says. The administrator of people comes last: who lets that one in has the rest as well.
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
 * Makes an account, or gives it its password, logged in as `by`. Cassandra changes a password only once in five
 * seconds, so it is not both. It refuses a statement in which an account names its own rights, even unchanged ones.
 */
async function makeRole(cluster: Cassandra, member: Member, by: Account, { name, password }: Account): Promise<void> {
  const guest = await cluster.guest(member.name);
  const found = await query(guest, member, by, `SELECT role FROM system_auth.roles WHERE role = ${text(name)};`);
  const act = found.includes("(0 rows)") ? "CREATE" : "ALTER";
  const rights = by.name === name ? "" : " AND SUPERUSER = true AND LOGIN = true";
  await execute(guest, member, by, `${act} ROLE ${name} WITH PASSWORD = ${text(password)}${rights};`);
  // Each member remembers the former password for as long as `credentials_validity` says.
  for (const each of await serving(cluster))
    await (await cluster.guest(each)).run(nodetool("invalidatecredentialscache", name));
}

/** The provider's own account, which is made where it is not there yet. */
async function ownAccount(guest: Guest, member: Member, cluster: Cassandra): Promise<Account> {
  const { authority } = cluster;
  const present = await letIn(guest, member, authority);
  const wanted = accounts(authority)[0]!;
  if (present.password !== wanted.password) await makeRole(cluster, member, present, wanted);
  return wanted;
}

/** Seconds after its start in which the first server of a ring makes the account that everybody knows. */
const setupSeconds = 60;

/** Waits until a member lets in the provider's own account, or that which Cassandra itself makes with a new ring. */
export async function letIn(guest: Guest, member: Member, authority: Authority): Promise<Account> {
  let account: Account | undefined;
  await eventually(
    `Cassandra on ${guest.name} to let in its administrator`,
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

/** What a person does where nobody of ours is let in any more. */
const wayBackIn = `it knows neither the role datastores with its password nor the role of a new ring. As a superuser of yours, make that one, \`CREATE ROLE cassandra WITH PASSWORD = 'cassandra' AND SUPERUSER = true AND LOGIN = true\`, and run \`pulumi up\` again: it makes the others anew and takes this one away`;

interface Spread {
  own: Account;
  copies: number;
  dataCenter: string;
}

/** Says on how many members each row of Cassandra's own keyspaces is to be. */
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

/** Gives a member the accounts that it is to have since then. */
const repairAccounts = (guest: Guest): Promise<string> =>
  guest.run(`${nodetool("repair", "--full", "system_auth")} >/dev/null`);
