import { privilegeChanges, privilegeStatement, type PrivilegeLevels } from "../../../addOns/accounts/privileges";
import type { AccountScope, AccountStore, AccountSupport, DeclaredUser } from "../../../addOns/accounts/support";
import { Refused } from "../../../errors";
import type { Member } from "../../../planning/spec";
import { quoteCqlString, type CassandraContext } from "../cql";
import type { Options } from "../options";
import { clientPackages, runClient } from "./client";

const levels: PrivilegeLevels = {
  read: ["SELECT"],
  write: ["SELECT", "MODIFY"],
  owner: ["SELECT", "MODIFY", "CREATE", "ALTER", "DROP"],
};

const quoteName = (name: string): string => `"${name.replaceAll('"', '""')}"`;

type Rows = [
  { keyspace_name: string; replication: Record<string, string> }[],
  { role: string }[],
  { role: string; resource: string; permissions: string[] | null }[],
];

const queries = [
  "SELECT JSON keyspace_name, replication FROM system_schema.keyspaces",
  "SELECT JSON role FROM system_auth.roles",
  "SELECT JSON role, resource, permissions FROM system_auth.role_permissions",
];

/** Returns the GRANT and REVOKE statements that a user needs. */
function privilegeStatements([, , permissions]: Rows, user: DeclaredUser, databases: string[]): string[] {
  const own = permissions.filter(({ role }) => role === user.name);
  const grants = own.flatMap(({ resource, permissions: names }) =>
    (names ?? []).map((privilege) => ({ user: user.name, database: resource.replace(/^data\//, ""), privilege })),
  );
  const role = quoteCqlString(user.name);
  const statements = privilegeChanges(levels, user, databases, grants).flatMap(({ verb, database, privileges }) =>
    privileges.map((name) => privilegeStatement({ verb, privileges: [name] }, `KEYSPACE ${quoteName(database)}`, role)),
  );
  // Cassandra gives all permissions on a table to the role that created it, which a former owner must not keep.
  const created = own.flatMap(({ resource, permissions: names }) => {
    const [, keyspace = "", table = ""] = /^data\/(\w+)\/(\w+)$/.exec(resource) ?? [];
    const isStale = databases.includes(keyspace) && new Map(user.access).get(keyspace) !== "owner";
    return isStale && names?.includes("AUTHORIZE") ? [`${quoteName(keyspace)}.${quoteName(table)}`] : [];
  });
  return [...statements, ...created.map((table) => `REVOKE ALL PERMISSIONS ON TABLE ${table} FROM ${role}`)];
}

function storeOn(cluster: CassandraContext, member: Member): AccountStore {
  const { dataCenter } = cluster.spec.options;
  const execute = async (...statements: string[]) => void (await runClient(cluster, member, "run", { statements }));
  /** Returns the accounts, and the statements that each declared user needs. */
  async function compare({ users, databases }: AccountScope) {
    const tests = users.map(({ name, passwords }) => ({ name, password: passwords[0]! }));
    const { rows, accepted } = await runClient<Rows>(cluster, member, "probe", { statements: queries, tests });
    const needed = users.map((user) => {
      const verb = rows[1].some(({ role }) => role === user.name) ? "ALTER" : "CREATE";
      const login = `${verb} ROLE ${quoteCqlString(user.name)} WITH PASSWORD = ${quoteCqlString(user.passwords[0]!)} AND LOGIN = true`;
      const statements = privilegeStatements(rows, user, databases);
      return { name: user.name, statements: accepted.includes(user.name) ? statements : [login, ...statements] };
    });
    return { rows, needed: needed.filter(({ statements }) => statements.length > 0) };
  }
  return {
    async read(scope) {
      const {
        rows: [keyspaces, roles],
        needed,
      } = await compare(scope);
      const databases = keyspaces.map(({ keyspace_name: name, replication }) => {
        const factor = replication[dataCenter] ?? replication.replication_factor;
        return { name, ...(factor && { replication: Number(factor) }) };
      });
      return { databases, users: roles.map(({ role }) => role), outdated: needed.map(({ name }) => name) };
    },
    setUsers: async (scope) => execute(...(await compare(scope)).needed.flatMap(({ statements }) => statements)),
    dropUser: (name) => execute(`DROP ROLE IF EXISTS ${quoteCqlString(name)}`),
    createDatabase({ name, replication }) {
      const count = cluster.spec.members.length;
      const factor = replication ?? Math.min(3, count);
      if (factor > count)
        throw new Refused(
          "cannot create a keyspace with more replicas than members",
          `${name} has \`replication: ${factor}\`, and the cluster has ${count}`,
          "lower it, or add members",
        );
      const strategy = `{'class': 'NetworkTopologyStrategy', ${quoteCqlString(dataCenter)}: ${factor}}`;
      return execute(`CREATE KEYSPACE IF NOT EXISTS ${quoteName(name)} WITH replication = ${strategy}`);
    },
    dropDatabase: (name) => execute(`DROP KEYSPACE IF EXISTS ${quoteName(name)}`),
  };
}

export const accountSupport: AccountSupport<Options> = {
  databases: "created",
  hasReplication: true,
  rules: {
    // Cassandra does not escape a role's name in some of its own statements.
    user: {
      pattern: /^[^'\p{Cc}]{1,64}$/u,
      description: "1 to 64 characters without apostrophes or control characters",
    },
    database: { pattern: /^\w{1,48}$/, description: "1 to 48 letters, digits and underscores" },
    // bcrypt ignores everything after 72 bytes, so a change there would have no effect.
    password: { pattern: /^(?:[ -~]{8,72}|.{8,18})$/u, description: "at most 72 ASCII characters, or 18 others" },
  },
  reserved: {
    users: ["admin", "datastores", "cassandra"],
    databases: ["", "_auth", "_distributed", "_schema", "_traces", "_views", "_virtual_schema"].map(
      (suffix) => `system${suffix}`,
    ),
  },
  maxFormerPasswords: () => 0,
  packages: clientPackages,
  open: async (cluster, member) => storeOn(cluster, member),
};
