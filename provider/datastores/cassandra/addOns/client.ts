import { readFileSync } from "node:fs";
import { join } from "node:path";
import { sh } from "../../../guest/shell";
import type { Member } from "../../../planning/spec";
import { caCertificateFile, clientPort, deriveProviderRoleLogins } from "../configuration";
import type { CassandraContext, RoleCredentials } from "../cql";

/** The client uses the driver, because cqlsh cannot log in with every password and does not print every name. */
export const clientPackages = ["python3-cassandra"];
export const clientSource = (): string => readFileSync(join(__dirname, "client.py"), "utf8");

/** Returns the settings with which client.py logs in to a member. */
export const serverSettingsOf = ({ authority }: CassandraContext, { address }: Member) => ({
  ...{ address, port: clientPort, caFile: caCertificateFile },
  logins: deriveProviderRoleLogins(authority),
});

/** Runs statements on a member, and tries the logins in `tests`. Returns the rows of each, and the names that got in. */
export async function runClient<Rows extends unknown[][]>(
  cluster: CassandraContext,
  member: Member,
  mode: "probe" | "run",
  { statements, tests = [] }: { statements: string[]; tests?: RoleCredentials[] },
): Promise<{ rows: Rows; accepted: string[] }> {
  const request = JSON.stringify({ server: serverSettingsOf(cluster, member), statements, tests });
  const guest = await cluster.guest(member.name);
  return JSON.parse(await guest[mode](sh`cd /; python3 -c ${clientSource()}`, request)) as {
    rows: Rows;
    accepted: string[];
  };
}
