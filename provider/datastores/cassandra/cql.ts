import type { Authority } from "../../document/inputs";
import type { Guest } from "../../guest/guest";
import { sh } from "../../guest/shell";
import type { RunContext } from "../../member/runContext";
import type { Member } from "../../planning/spec";
import { providerAccounts, authorityFile, clientPort } from "./configuration";
import type { Options } from "./options";

export type CassandraContext = RunContext<Options>;

/** The credentials of a Cassandra role. */
export interface Account {
  name: string;
  password: string;
}

/** The superuser that Cassandra creates in a new ring. Its password is public. */
export const defaultSuperuser: Account = { name: "cassandra", password: "cassandra" };

/** Quotes a string as a CQL literal. */
export const quoteCqlString = (value: string): string => `'${value.replaceAll("'", "''")}'`;

type MemberAddress = Pick<Member, "address">;

/**
 * Returns a script that reads credentials and then CQL statements from its input, and runs them with `cqlsh`. The
 * credentials are kept in a file that only root can read and that is deleted when `cqlsh` exits.
 */
export const cqlshScript = ({ address }: MemberAddress): string =>
  sh`set -o pipefail; umask 077; mkdir -p /run/datastores; files=$(mktemp -d -p /run/datastores); trap 'rm -rf "$files"' EXIT
while IFS= read -r line && [ "$line" != --- ]; do echo "$line"; done >"$files/credentials"
printf '[auth_provider]\nmodule = cassandra.auth\nclassname = PlainTextAuthProvider\n[ssl]\ncertfile = %s\nvalidate = true\n' ${authorityFile} >"$files/cqlshrc"
HOME=$files cqlsh --ssl --cqlshrc "$files/cqlshrc" --credentials "$files/credentials" --no-color --connect-timeout 20 --request-timeout 60 ${address} ${clientPort}`;

/**
 * Returns the credentials that the `cqlsh` script reads before the statements. Rejects a password that the file format
 * cannot hold: it is one line, and surrounding whitespace is dropped.
 */
export function cqlshCredentials({ name, password }: Account): string {
  if (/[\r\n]/.test(password) || password.trim() !== password)
    throw new Error(
      "`password` must be a single line without leading or trailing whitespace, because cqlsh reads it from a file. Choose another password",
    );
  return `[PlainTextAuthProvider]\nusername = ${name}\npassword = ${password}\n---\n`;
}

const cqlshInput = (login: Account, statements: string): string => `${cqlshCredentials(login)}${statements}\n`;

/** Runs read-only CQL statements on a member, and returns their output. */
export const queryCql = (guest: Guest, member: MemberAddress, login: Account, statements: string): Promise<string> =>
  guest.probe(cqlshScript(member), cqlshInput(login, statements));

/** Runs CQL statements that may make changes. Only the run that holds the lease may call it. */
export const executeCql = (guest: Guest, member: MemberAddress, login: Account, statements: string): Promise<string> =>
  guest.run(cqlshScript(member), cqlshInput(login, statements));

/**
 * The error for a member that cannot verify any password. The accounts may be intact, so this error must never cause
 * them to be recreated.
 */
export class AuthenticationUnavailable extends Error {
  override name = "AuthenticationUnavailable";
  constructor(member: string) {
    super(
      `Cassandra on ${member} cannot verify passwords, because it cannot reach a quorum of the account's replicas. Run \`sudo nodetool status\` there to see which members are down`,
    );
  }
}

/** Checks whether a member accepts an account's password. Throws if the member cannot verify it. */
export async function canLogIn(guest: Guest, member: MemberAddress, account: Account): Promise<boolean> {
  try {
    await queryCql(guest, member, account, "SELECT key FROM system.local;");
    return true;
  } catch (error) {
    // Check this first, because Cassandra also reports this failure as "Bad credentials".
    if (String(error).includes("Unable to perform authentication")) throw new AuthenticationUnavailable(guest.name);
    if (/Bad credentials|AuthenticationFailed|username and\/or password are incorrect/i.test(String(error)))
      return false;
    throw error;
  }
}

/** Returns the provider's account with the first password that a member accepts, or undefined if it accepts none. */
export async function findProviderAccount(
  guest: Guest,
  member: MemberAddress,
  authority: Authority,
): Promise<Account | undefined> {
  for (const account of providerAccounts(authority)) if (await canLogIn(guest, member, account)) return account;
  return undefined;
}
