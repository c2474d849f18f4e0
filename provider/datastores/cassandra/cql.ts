import type { CertificateAuthority } from "../../document/inputs";
import type { Guest } from "../../guest/guest";
import { sh } from "../../guest/shell";
import type { RunContext } from "../../member/runContext";
import type { Member } from "../../planning/spec";
import { deriveProviderRoleLogins, caCertificateFile, clientPort } from "./configuration";
import type { Options } from "./options";

export type CassandraContext = RunContext<Options>;

/** The credentials of a Cassandra role. */
export interface RoleCredentials {
  name: string;
  password: string;
}

/** The superuser that Cassandra creates in a new ring. Its password is public. */
export const defaultSuperuser: RoleCredentials = { name: "cassandra", password: "cassandra" };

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
printf '[auth_provider]\nmodule = cassandra.auth\nclassname = PlainTextAuthProvider\n[ssl]\ncertfile = %s\nvalidate = true\n' ${caCertificateFile} >"$files/cqlshrc"
HOME=$files cqlsh --ssl --cqlshrc "$files/cqlshrc" --credentials "$files/credentials" --no-color --connect-timeout 20 --request-timeout 60 ${address} ${clientPort}`;

/**
 * Formats credentials for the standard input of `cqlshScript`. Throws if the password has a line break or surrounding
 * whitespace, because the credentials file of `cqlsh` cannot hold those.
 */
export function cqlshCredentials({ name, password }: RoleCredentials): string {
  if (/[\r\n]/.test(password) || password.trim() !== password)
    throw new Error(
      "`password` must be a single line without leading or trailing whitespace, because cqlsh reads it from a file. Choose another password",
    );
  return `[PlainTextAuthProvider]\nusername = ${name}\npassword = ${password}\n---\n`;
}

const cqlshInput = (login: RoleCredentials, statements: string): string => `${cqlshCredentials(login)}${statements}\n`;

/** Runs read-only CQL statements on a member, and returns their output. */
export const queryCql = (
  guest: Guest,
  member: MemberAddress,
  login: RoleCredentials,
  statements: string,
): Promise<string> => guest.probe(cqlshScript(member), cqlshInput(login, statements));

/** Runs CQL statements that may change data or schema. The caller must hold the cluster's lock (the lease). */
export const executeCql = (
  guest: Guest,
  member: MemberAddress,
  login: RoleCredentials,
  statements: string,
): Promise<string> => guest.run(cqlshScript(member), cqlshInput(login, statements));

/**
 * The error thrown when a member cannot check passwords, because too many replicas of `system_auth` are down. The roles
 * may be intact, so callers must never recreate them in response.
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
export const canLogIn = async (guest: Guest, member: MemberAddress, account: RoleCredentials): Promise<boolean> =>
  (await queryIfLoginWorks(guest, member, account, "SELECT key FROM system.local;")) !== undefined;

/** Like `queryCql`, but returns undefined if the member rejects the account's password. */
export async function queryIfLoginWorks(
  guest: Guest,
  member: MemberAddress,
  account: RoleCredentials,
  statements: string,
): Promise<string | undefined> {
  try {
    return await queryCql(guest, member, account, statements);
  } catch (error) {
    // Check this first, because Cassandra also reports this failure as "Bad credentials".
    if (String(error).includes("Unable to perform authentication")) throw new AuthenticationUnavailable(guest.name);
    if (/Bad credentials|AuthenticationFailed|username and\/or password are incorrect/i.test(String(error)))
      return undefined;
    throw error;
  }
}

/**
 * Returns the credentials with which the provider's `datastores` role can log in to a member, or undefined if the role
 * cannot log in. It tries each password from `deriveProviderRoleLogins`.
 */
export async function findWorkingProviderLogin(
  guest: Guest,
  member: MemberAddress,
  authority: CertificateAuthority,
): Promise<RoleCredentials | undefined> {
  for (const account of deriveProviderRoleLogins(authority)) if (await canLogIn(guest, member, account)) return account;
  return undefined;
}
