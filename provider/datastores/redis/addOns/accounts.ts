import { isDeepStrictEqual } from "node:util";
import type { AccountStore, AccountSupport, DeclaredUser } from "../../../addOns/accounts/support";
import type { Guest } from "../../../guest/guest";
import { isUnitDown, readUnitState } from "../../../guest/unit";
import { isErrorReply, runReadCommands, runWriteCommands, type RedisContext } from "../cluster/client";
import type { Options } from "../options";
import { sha256, usersFile, vendorPackagesAndUser } from "../settings/configuration";
import { aclLine, readAclFile, writeAclFile } from "./aclFile";

/** Key patterns decide what a user may read and write. These commands would ignore them, or affect other users. */
const commands = [
  ...["+@all", "-@dangerous", "-@admin", "+info"],
  ...["-scan", "-randomkey", "-cluster|getkeysinslot", "-pubsub", "-function", "-script|flush", "-script|kill"],
];
/** These commands show the names of all keys, whatever their prefix. */
const ownerCommands = ["+scan", "+keys"];

function patternsOf({ access }: DeclaredUser): string[] {
  return access.flatMap(([prefix, level]) => {
    const pattern = `${prefix.replace(/[*?[\]\\]/g, "\\$&")}:*`;
    return level === "read" ? [`%R~${pattern}`] : [`~${pattern}`, `&${pattern}`];
  });
}

const hashesOf = ({ passwords }: DeclaredUser): string[] => passwords.map((password) => `#${sha256(password)}`);
const isOwner = ({ access }: DeclaredUser): boolean => access.some(([, level]) => level === "owner");

const rulesOf = (user: DeclaredUser): string[] => [
  ...["reset", "resetchannels", "on"],
  ...hashesOf(user),
  ...patternsOf(user),
  ...commands,
  ...ownerCommands.filter(() => isOwner(user)),
];

/** Compares a user's line of `ACL LIST` with its declaration. Versions list the commands in different forms. */
function isAsDeclared(user: DeclaredUser, [, , ...rules]: string[] = []): boolean {
  const found = rules.filter((rule) => /^(on|nopass|[#~%&].*)$/.test(rule));
  return isDeepStrictEqual(found.sort(), ["on", ...hashesOf(user), ...patternsOf(user)].sort());
}

const isRunning = async ({ spec }: RedisContext, guest: Guest): Promise<boolean> =>
  !isUnitDown(await readUnitState(guest, vendorPackagesAndUser(spec.options).server));

const linesOf = (text: string): string[] => text.split(/(?<=\n)/).filter(Boolean);
const withoutUsers = (text: string, names: string[]): string =>
  linesOf(text)
    .filter((line) => !names.some((name) => line.startsWith(`${aclLine(name, []).trimEnd()} `)))
    .join("");

/** Each change goes to the running server first, so that an up-to-date file proves that the server has it too. */
const storeOn = (cluster: RedisContext, guest: Guest): AccountStore => ({
  async read({ users }) {
    const [list] = await runReadCommands(guest, cluster.authority, [["ACL", "LIST"]]);
    if (isErrorReply(list)) throw new Error(`ACL LIST on ${guest.name}: ${list.error}`);
    const found = new Map((list as string[]).map((line) => line.split(" ")).map((words) => [words[1]!, words]));
    const lines = linesOf(await readAclFile(guest, usersFile));
    const outdated = users.filter(
      (user) => !isAsDeclared(user, found.get(user.name)) || !lines.includes(aclLine(user.name, rulesOf(user))),
    );
    return { databases: [], users: [...found.keys()], outdated: outdated.map(({ name }) => name) };
  },
  async setUsers({ users }) {
    const others = withoutUsers(
      await readAclFile(guest, usersFile),
      users.map(({ name }) => name),
    );
    // One command replaces all of a user's rules at once.
    const changes = users.map((user) => ["ACL", "SETUSER", user.name, ...rulesOf(user)]);
    if (await isRunning(cluster, guest)) await runWriteCommands(guest, cluster.authority, changes);
    await writeAclFile(
      cluster,
      guest,
      usersFile,
      others + users.map((user) => aclLine(user.name, rulesOf(user))).join(""),
    );
  },
  async dropUser(name) {
    await writeAclFile(cluster, guest, usersFile, withoutUsers(await readAclFile(guest, usersFile), [name]));
    await runWriteCommands(guest, cluster.authority, [["ACL", "DELUSER", name]]);
  },
});

export const accountSupport: AccountSupport<Options> = {
  databases: "prefixes",
  isPerMember: true,
  rules: {
    user: { pattern: /^[^\s\p{Cc}]{1,64}$/u, description: "1 to 64 characters without spaces" },
    database: { pattern: /^[^\s\p{Cc}:]{1,64}$/u, description: "1 to 64 characters without spaces or colons" },
  },
  reserved: { users: ["default", "datastores", "replica", "datastores-metrics"], databases: [] },
  maxFormerPasswords: () => 3,
  open: async (cluster, { name }) => storeOn(cluster, await cluster.guest(name)),
  async needsUsersBeforeStart(cluster, { name }) {
    const guest = await cluster.guest(name);
    return (await readAclFile(guest, usersFile)) === "" && !(await isRunning(cluster, guest));
  },
};
