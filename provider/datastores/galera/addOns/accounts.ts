import { privilegeChanges, privilegeStatement, type PrivilegeLevels } from "../../../addOns/accounts/privileges";
import type { AccountScope, AccountStore, AccountSupport, DeclaredUser } from "../../../addOns/accounts/support";
import { Refused } from "../../../errors";
import type { RunContext } from "../../../member/runContext";
import { memberNamesOf } from "../../../planning/spec";
import { connectToMember, type GaleraGuest } from "../guest";
import type { Options } from "../options";
import { querySqlAsRoot, quoteSqlString, rootSqlClientCommand } from "../sql";
import { accountOf, runStatements, userLoginsByVendor } from "./userLogins";

const read = ["SELECT", "SHOW VIEW"];
const write = [...read, "INSERT", "UPDATE", "DELETE", "EXECUTE", "CREATE TEMPORARY TABLES", "LOCK TABLES"];
const definition = ["CREATE", "ALTER", "DROP", "INDEX", "REFERENCES", "TRIGGER", "EVENT"];
const levels: PrivilegeLevels = {
  read,
  write,
  owner: [...write, ...definition, "CREATE VIEW", "CREATE ROUTINE", "ALTER ROUTINE"],
};

const quoteName = (name: string): string => ["`", name.replaceAll("`", "``"), "`"].join("");

/** Reads the accounts. Every value is hexadecimal, so that no name can be mistaken for the end of a column or a row. */
async function queryAccounts(guest: GaleraGuest) {
  const { users, name: vendor } = guest.vendor;
  const output = await querySqlAsRoot(
    guest,
    `SELECT 'database', HEX(SCHEMA_NAME) FROM information_schema.SCHEMATA;
SELECT 'user', HEX(User), HEX(Host), HEX(${userLoginsByVendor[vendor].column}) FROM ${users};
SELECT 'grant', HEX(GRANTEE), HEX(TABLE_SCHEMA), HEX(PRIVILEGE_TYPE) FROM information_schema.SCHEMA_PRIVILEGES;
SHOW GLOBAL VARIABLES WHERE Variable_name IN ('partial_revokes', 'lower_case_table_names')`,
  );
  const rows = output.split("\n").map((line) => line.split("\t"));
  const rowsOf = (kind: string) =>
    rows.flatMap(([first, ...row]) => (first === kind ? [row.map((hex) => Buffer.from(hex, "hex").toString())] : []));
  const isOn = (variable: string) => rows.some(([name, value]) => name === variable && ["ON", "1"].includes(value!));
  return {
    databases: rowsOf("database").flat(),
    users: rowsOf("user"),
    grants: rowsOf("grant"),
    hasLowerCaseNames: isOn("lower_case_table_names"),
    /** In a grant, `_` and `%` are wildcards, unless MySQL's partial revokes are on. */
    patternOf: (database: string) => (isOn("partial_revokes") ? database : database.replace(/[_%]/g, "\\$&")),
  };
}

type Accounts = Awaited<ReturnType<typeof queryAccounts>>;

/** Returns the GRANT and REVOKE statements that a user needs. */
function privilegeStatements(found: Accounts, user: DeclaredUser, databases: string[]): string[] {
  const grants = databases.flatMap((database) =>
    found.grants
      .filter(([grantee, pattern]) => grantee === `'${user.name}'@'%'` && pattern === found.patternOf(database))
      .map(([, , privilege]) => ({ user: user.name, database, privilege: privilege! })),
  );
  return privilegeChanges(levels, user, databases, grants).map((change) =>
    privilegeStatement(change, `${quoteName(found.patternOf(change.database))}.*`, accountOf(user.name)),
  );
}

async function hasCurrentLogin(guest: GaleraGuest, found: Accounts, user: DeclaredUser): Promise<boolean> {
  const [, , login] = found.users.find(([name, host]) => name === user.name && host === "%") ?? [];
  return login !== undefined && userLoginsByVendor[guest.vendor.name].isCurrent(guest, user, login);
}

function refuseUpperCase({ hasLowerCaseNames }: Accounts, { databases }: AccountScope): void {
  const name = databases.find((each) => each !== each.toLowerCase());
  if (hasLowerCaseNames && name !== undefined)
    throw new Refused(
      "cannot have a database with capital letters while lower_case_table_names is 1",
      `\`databases\` has ${name}`,
      `write it as ${name.toLowerCase()}`,
    );
}

/** Ends a user's sessions on one member. They would keep their privileges after the user is dropped. */
async function endSessions(guest: GaleraGuest, user: string): Promise<void> {
  const query = `SELECT CONCAT('KILL ', ID, ';') FROM information_schema.PROCESSLIST WHERE CAST(USER AS BINARY) = ${quoteSqlString(user)}`;
  // A session may end by itself before its turn.
  await guest.run(`${rootSqlClientCommand(guest)} --force 2>/dev/null || true`, await querySqlAsRoot(guest, query));
}

const storeOn = (cluster: RunContext<Options>, guest: GaleraGuest): AccountStore => ({
  async read(scope) {
    const found = await queryAccounts(guest);
    refuseUpperCase(found, scope);
    const outdated: string[] = [];
    for (const user of scope.users)
      if (privilegeStatements(found, user, scope.databases).length > 0 || !(await hasCurrentLogin(guest, found, user)))
        outdated.push(user.name);
    const declared = scope.users.map(({ name }) => name);
    // An account of the same name for a single host would take precedence over a declared one.
    const users = found.users.flatMap(([name, host]) => (host === "%" || declared.includes(name!) ? [name!] : []));
    return { databases: found.databases.map((name) => ({ name })), users, outdated };
  },
  async setUsers({ users, databases }) {
    const found = await queryAccounts(guest);
    for (const user of users)
      if (!(await hasCurrentLogin(guest, found, user))) await userLoginsByVendor[guest.vendor.name].set(guest, user);
    await runStatements(
      guest,
      users.flatMap((user) => privilegeStatements(found, user, databases)),
    );
  },
  async dropUser(name) {
    await runStatements(guest, [`DROP USER IF EXISTS ${accountOf(name)}`]);
    for (const member of memberNamesOf(cluster.spec)) {
      const each = await connectToMember(cluster, member);
      // Once a member has applied the statement, no new session can begin there.
      await querySqlAsRoot(each, `SET SESSION wsrep_sync_wait = 1; SELECT User FROM ${each.vendor.users} LIMIT 1`);
      await endSessions(each, name);
    }
  },
  createDatabase: async ({ name }) =>
    void (await runStatements(guest, [`CREATE DATABASE IF NOT EXISTS ${quoteName(name)}`])),
  dropDatabase: async (name) => void (await runStatements(guest, [`DROP DATABASE IF EXISTS ${quoteName(name)}`])),
});

export const accountSupport: AccountSupport<Options> = {
  databases: "created",
  rules: {
    user: {
      pattern: /^(?! )[^\p{Cc}\u{10000}-\u{10ffff}]{1,32}(?<! )$/u,
      description: "1 to 32 characters, without control characters, emoji, or spaces at its ends",
    },
    database: {
      // The server's table of grants has room for 64 characters, including the escapes.
      pattern:
        /^(?! )(?:(?:[^\p{Cc}\u{10000}-\u{10ffff}\\]){1,32}|(?=(?:[^_%]*[_%]){0,16}[^_%]*$)[\w%$-]{33,48})(?<! )$/u,
      description:
        "1 to 32 characters, or up to 48 letters, digits and underscores, without backslashes, emoji, or spaces at its ends",
    },
  },
  reserved: {
    users: [
      "root",
      "mysql",
      "public",
      "mariadb.sys",
      "mysql.sys",
      "mysql.session",
      "mysql.infoschema",
      "datastores-metrics",
    ],
    databases: ["mysql", "information_schema", "performance_schema", "sys"],
  },
  maxFormerPasswords: ({ vendor }) => (vendor === "percona" ? 1 : 3),
  open: async (cluster, { name }) => storeOn(cluster, await connectToMember(cluster, name)),
};
