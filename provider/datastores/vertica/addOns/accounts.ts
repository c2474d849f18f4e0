import { privilegeChanges, privilegeStatement, type PrivilegeLevels } from "../../../addOns/accounts/privileges";
import type { AccountScope, AccountStore, AccountSupport, DeclaredUser } from "../../../addOns/accounts/support";
import { CommandFailed, Refused } from "../../../errors";
import type { Guest } from "../../../guest/guest";
import { connectToMembers } from "../hosts";
import { adminUser, type VerticaContext } from "../layout";
import type { Options } from "../options";
import { readVolumeMetadata, secretDigest, writeMetadataToAllVolumes } from "../volumeNotes";
import { executeStatements, runQueries, sqlLiteral } from "../vsql";

const write = ["USAGE", "SELECT", "INSERT", "UPDATE", "DELETE"];
/** The tables of a schema inherit these privileges. */
const levels: PrivilegeLevels = {
  read: ["USAGE", "SELECT"],
  write,
  owner: [...write, "CREATE", "REFERENCES", "TRUNCATE", "ALTER", "DROP"],
};

const queries = {
  schemas: "SELECT lower(schema_name) FROM schemata",
  users: "SELECT lower(user_name), is_locked FROM users",
  grants: "SELECT lower(grantee), lower(object_name), privileges_description FROM grants WHERE object_type = 'SCHEMA'",
};

/** Declared names have no character that needs an escape, but may be keywords. */
const quoteName = (name: string): string => `"${name}"`;

/** vsql takes a password only as an argument, so a note on the volumes records the passwords that were set. */
const noteLineOf = (cluster: VerticaContext, { name, passwords }: DeclaredUser): string =>
  secretDigest(cluster, `${name} ${passwords[0]}`);

/** Returns the accounts, and the statements that each declared user needs. */
async function compare(cluster: VerticaContext, guest: Guest, { users, databases }: AccountScope) {
  const rows = await runQueries(guest, queries);
  const notes = await Promise.all((await connectToMembers(cluster)).map((each) => readVolumeMetadata(each, "users")));
  const grants = rows.grants.flatMap(([user = "", database = "", list = ""]) =>
    (list.match(/\w+/g) ?? []).map((privilege) => ({ user, database, privilege })),
  );
  const needed = users.map((user) => {
    const [name, line] = [quoteName(user.name), noteLineOf(cluster, user)];
    const [, isLocked] = rows.users.find(([each]) => each === user.name) ?? [];
    const hasPassword = notes.some(Boolean) && notes.filter(Boolean).every((note) => note.includes(line));
    const login = `USER ${name} IDENTIFIED BY ${sqlLiteral(user.passwords[0]!)}`;
    const statements = [
      isLocked === undefined ? `CREATE ${login}` : !hasPassword && `ALTER ${login}`,
      isLocked === "t" && `ALTER USER ${name} ACCOUNT UNLOCK`,
      ...privilegeChanges(levels, user, databases, grants).map((change) =>
        privilegeStatement(change, `SCHEMA ${quoteName(change.database)}`, name),
      ),
    ];
    return { name: user.name, line, hasPassword, statements: statements.filter((statement) => statement !== false) };
  });
  return { rows, needed };
}

/** Never uses CASCADE, which would drop the tables that the user has created. */
async function dropUser(guest: Guest, name: string): Promise<void> {
  if (!(await runQueries(guest, queries)).users.some(([each]) => each === name)) return;
  const lock = `ALTER USER ${quoteName(name)} ACCOUNT LOCK`;
  await executeStatements(guest, [lock, `SELECT close_user_sessions(${sqlLiteral(name)})`]);
  await executeStatements(guest, [`DROP USER IF EXISTS ${quoteName(name)}`]).catch((error: unknown) => {
    if (!(error instanceof CommandFailed && /depend/i.test(error.stderr))) throw error;
    throw new Refused(
      "cannot drop a user that owns tables or other objects",
      `${name} is locked, and objects depend on it`,
      "give them to another user with ALTER TABLE … OWNER TO, and run `pulumi up` again",
    );
  });
}

const storeOn = (cluster: VerticaContext, guest: Guest): AccountStore => ({
  async read(scope) {
    const { rows, needed } = await compare(cluster, guest, scope);
    return {
      databases: rows.schemas.map(([name]) => ({ name: name! })),
      users: rows.users.map(([name]) => name!),
      outdated: needed.filter(({ statements }) => statements.length > 0).map(({ name }) => name),
    };
  },
  async setUsers(scope) {
    const { needed } = await compare(cluster, guest, scope);
    const writeNote = (users: typeof needed) =>
      writeMetadataToAllVolumes(cluster, "users", `${users.map(({ line }) => line).join("\n")}\n`);
    // An interrupted run must not leave the hash of a password that it has replaced.
    await writeNote(needed.filter(({ hasPassword }) => hasPassword));
    await executeStatements(
      guest,
      needed.flatMap(({ statements }) => statements),
    );
    await writeNote(needed);
  },
  dropUser: (name) => dropUser(guest, name),
  createDatabase: async ({ name }) =>
    void (await executeStatements(guest, [
      `CREATE SCHEMA IF NOT EXISTS ${quoteName(name)} DEFAULT INCLUDE SCHEMA PRIVILEGES`,
    ])),
  dropDatabase: async (name) =>
    void (await executeStatements(guest, [`DROP SCHEMA IF EXISTS ${quoteName(name)} CASCADE`])),
});

const name = {
  pattern: /^[a-z][a-z0-9_]{0,29}$/,
  description: "1 to 30 lower-case letters, digits and underscores, and begin with a letter",
};

export const accountSupport: AccountSupport<Options> = {
  databases: "created",
  rules: {
    user: name,
    database: name,
    password: { pattern: /^[ -~]{8,100}$/, description: "at most 100 ASCII characters" },
  },
  reserved: {
    users: [adminUser, "public", "dbduser", "pseudosuperuser", "sysmonitor"],
    databases: ["public", "v_catalog", "v_monitor", "v_internal", "v_func", "v_txtindex"],
  },
  maxFormerPasswords: () => 0,
  open: async (cluster, member) => storeOn(cluster, await cluster.guest(member.name)),
};
