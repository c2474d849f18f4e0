import { privilegeChanges, type PrivilegeLevels } from "../../../addOns/accounts/privileges";
import type { AccountStore, AccountSupport, DeclaredUser } from "../../../addOns/accounts/support";
import type { Guest } from "../../../guest/guest";
import { memberNamesOf } from "../../../planning/spec";
import type { MongoDbContext } from "../configuration";
import { waitForPrimary } from "../healthChecks";
import {
  majorityWriteConcern,
  readOrThrow,
  requireCommandSuccess,
  runCommand,
  runCommandAllowingFailure,
  serverAcceptsLogin,
  type Command,
  type CommandReply,
} from "../mongosh";
import type { Options } from "../options";
import { roleOf } from "../roles";

/** An owner does not get the role `dbOwner`, with which it could create users. */
const levels: PrivilegeLevels = { read: ["read"], write: ["readWrite"], owner: ["readWrite", "dbAdmin"] };

interface UserInfo {
  user: string;
  roles: { role: string; db: string }[];
}

const listUsers = async (guest: Guest): Promise<UserInfo[]> =>
  (await readOrThrow<CommandReply & { users: UserInfo[] }>(guest, { usersInfo: 1 })).users;

function roleCommands(found: UserInfo[], user: DeclaredUser, databases: string[]): Command[] {
  const grants = found.flatMap((each) =>
    each.roles.map(({ role, db }) => ({ user: each.user, database: db, privilege: role })),
  );
  return privilegeChanges(levels, user, databases, grants).map(({ verb, database, privileges }) => ({
    [verb === "GRANT" ? "grantRolesToUser" : "revokeRolesFromUser"]: user.name,
    roles: privileges.map((role) => ({ role, db: database })),
  }));
}

const acceptsLogin = (guest: Guest, { name, passwords }: DeclaredUser): Promise<boolean> =>
  serverAcceptsLogin(guest, { user: name, password: passwords[0], source: "admin" });

/** Returns the command that creates a user or sets its password, unless the user can log in. */
async function loginCommands(guest: Guest, found: UserInfo[], user: DeclaredUser): Promise<Command[]> {
  const pwd = user.passwords[0];
  if (!found.some((each) => each.user === user.name)) return [{ createUser: user.name, pwd, roles: [] }];
  return (await acceptsLogin(guest, user)) ? [] : [{ updateUser: user.name, pwd }];
}

const clientMembers = (members: string[]): string[] =>
  members.filter((name) => ["router", "replica"].includes(roleOf(name)));

function storeOn(cluster: MongoDbContext, guest: Guest): AccountStore {
  const isRouter = roleOf(guest.name) === "router";
  const findWriter = async () => (isRouter ? guest : (await waitForPrimary(cluster, guest.name)).guest);
  /** The other routers would notice a change only after half a minute. */
  async function refreshRouters(): Promise<void> {
    const routers = isRouter ? clientMembers(memberNamesOf(cluster.spec)) : [];
    await Promise.all(routers.map(async (name) => runCommand(await cluster.guest(name), { invalidateUserCache: 1 })));
  }
  return {
    async read({ users, databases }) {
      const found = await listUsers(guest);
      const outdated: string[] = [];
      for (const user of users)
        if ([...roleCommands(found, user, databases), ...(await loginCommands(guest, found, user))].length > 0)
          outdated.push(user.name);
      return { databases: [], users: found.map(({ user }) => user), outdated };
    },
    async setUsers({ users, databases }) {
      const writer = await findWriter();
      const found = await listUsers(writer);
      for (const user of users)
        for (const command of [...(await loginCommands(writer, found, user)), ...roleCommands(found, user, databases)])
          await runCommand(writer, { ...command, ...majorityWriteConcern });
      await refreshRouters();
    },
    async dropUser(name) {
      const [writer, command] = [await findWriter(), { dropUser: name, ...majorityWriteConcern }];
      const reply = await runCommandAllowingFailure(writer, command);
      if (reply.codeName !== "UserNotFound") requireCommandSuccess(writer, command, reply);
      await refreshRouters();
    },
    dropDatabase: async (name) =>
      runCommand(await findWriter(), { dropDatabase: 1, $db: name, ...majorityWriteConcern }),
  };
}

export const accountSupport: AccountSupport<Options> = {
  databases: "implicit",
  rules: {
    user: { pattern: /^\P{Cc}{1,64}$/u, description: "1 to 64 characters without control characters" },
    database: {
      pattern: /^(?:[!#%&'()+,;=@[\]^`{}~\w-]{1,63}|[^\s\p{Cc}/\\."$*<>:|?]{1,15})$/u,
      description: '1 to 63 ASCII characters, or up to 15 others, without spaces and without /\\."$*<>:|?',
    },
  },
  reserved: { users: ["admin", "datastores"], databases: ["admin", "config", "local"] },
  maxFormerPasswords: () => 0,
  clientMembers,
  open: async (cluster, { name }) => storeOn(cluster, await cluster.guest(name)),
};
