import type { Authority } from "../../document/inputs";
import type { Guest } from "../../guest/guest";
import { sh } from "../../guest/shell";
import type { RunContext } from "../../member/runContext";
import type { Member } from "../../planning/spec";
import { accounts, authorityFile, port } from "./configuration";
import type { Options } from "./options";

export type Cassandra = RunContext<Options>;

/** Who logs in. */
export interface Account {
  name: string;
  password: string;
}

/** The account that Cassandra itself makes with a new ring, and that anybody knows. */
export const known: Account = { name: "cassandra", password: "cassandra" };

/** A text within a statement. */
export const text = (value: string): string => `'${value.replaceAll("'", "''")}'`;

type Where = Pick<Member, "address">;

/**
 * A command that does statements from its input, after the account. That is in a file which only root reads, for as long
 * as `cqlsh` runs.
 */
export const cqlsh = ({ address }: Where): string =>
  sh`set -o pipefail; umask 077; mkdir -p /run/datastores; files=$(mktemp -d -p /run/datastores); trap 'rm -rf "$files"' EXIT
while IFS= read -r line && [ "$line" != --- ]; do echo "$line"; done >"$files/credentials"
printf '[auth_provider]\nmodule = cassandra.auth\nclassname = PlainTextAuthProvider\n[ssl]\ncertfile = %s\nvalidate = true\n' ${authorityFile} >"$files/cqlshrc"
HOME=$files cqlsh --ssl --cqlshrc "$files/cqlshrc" --credentials "$files/credentials" --no-color --connect-timeout 20 --request-timeout 60 ${address} ${port}`;

/** What that command reads before the statements. A password is a line there, and blanks at its ends get lost. */
export function accountLines({ name, password }: Account): string {
  if (/[\r\n]/.test(password) || password.trim() !== password)
    throw new Error(
      "`password` must be one line without blanks at its ends, for cqlsh reads it from a file: give another one",
    );
  return `[PlainTextAuthProvider]\nusername = ${name}\npassword = ${password}\n---\n`;
}

const inputOf = (by: Account, statements: string): string => `${accountLines(by)}${statements}\n`;

/** What a member answers to statements that change nothing. */
export const query = (guest: Guest, where: Where, by: Account, statements: string): Promise<string> =>
  guest.probe(cqlsh(where), inputOf(by, statements));

/** Has a member do statements that may change something: only the run that holds the lease may. */
export const execute = (guest: Guest, where: Where, by: Account, statements: string): Promise<string> =>
  guest.run(cqlsh(where), inputOf(by, statements));

/** A member cannot check any password. That says nothing of the accounts: nobody may make them anew because of it. */
export class NoLogins extends Error {
  override name = "NoLogins";
  constructor(member: string) {
    super(
      `Cassandra on ${member} cannot check a password, for most of the members that hold the account do not answer it: \`sudo nodetool status\` there shows whom it sees`,
    );
  }
}

/** Whether a member lets somebody in. Throws where it cannot say. */
export async function letsIn(guest: Guest, member: Where, account: Account): Promise<boolean> {
  try {
    await query(guest, member, account, "SELECT key FROM system.local;");
    return true;
  } catch (error) {
    // Cassandra answers "Bad credentials" to this too.
    if (String(error).includes("Unable to perform authentication")) throw new NoLogins(guest.name);
    if (/Bad credentials|AuthenticationFailed|username and\/or password are incorrect/i.test(String(error)))
      return false;
    throw error;
  }
}

/** The provider's own account, by the first password that a member knows; undefined where it knows none of them. */
export async function administrator(guest: Guest, member: Where, authority: Authority): Promise<Account | undefined> {
  for (const account of accounts(authority)) if (await letsIn(guest, member, account)) return account;
  return undefined;
}
