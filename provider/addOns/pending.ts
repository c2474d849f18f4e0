import { isDeepStrictEqual } from "node:util";
import { entryOf, type AddOnInputs } from "../document/addOns";
import { isUnknown } from "../document/unknowns";
import type { MemberStatus } from "../member/status";
import { memberNamesOf, type Member } from "../planning/spec";
import { accountEditorsOf, type AccountSupport } from "./accounts/support";
import { normalizeAccountChanges, withAddOnWork, type AccountChanges, type AddOnStatus } from "./status";
import type { AddOnSupport } from "./support";

type Arguments = AddOnInputs & { members: Member[] };

/** The last run's arguments and the current ones. */
interface Change {
  olds: Arguments;
  news: Arguments;
}

/** Adds the work that a change of the arguments causes to a member's stored status, for a preview. */
export function withPendingAddOns(
  support: AddOnSupport<unknown>,
  change: Change,
  member: string,
  status: MemberStatus & AddOnStatus,
): MemberStatus {
  const { addOns: stored = {} } = status;
  return withAddOnWork(status, { accounts: pendingAccountChanges(support.accounts, change, member, stored.accounts) });
}

const accountArgumentsOf = ({ databases = {}, users = {}, dropDatabases = [] }: AddOnInputs) => ({
  databases: Object.keys(databases),
  users: Object.keys(users),
  dropDatabases,
});

function pendingAccountChanges(
  support: AccountSupport<unknown>,
  { olds, news }: Change,
  member: string,
  stored: AccountChanges | undefined,
): AccountChanges | undefined {
  const isNew = !memberNamesOf(olds).includes(member);
  const isEditor = accountEditorsOf(support, memberNamesOf(news)).includes(member);
  const previous = isNew && support.isPerMember ? {} : olds;
  const changes = differencesBetween(support, isEditor ? previous : news, news, stored ?? {});
  const [before, after] = [accountArgumentsOf(isNew ? {} : olds), accountArgumentsOf(news)];
  const isNeeded = stored !== undefined || Object.keys(changes).length > 0 || !isDeepStrictEqual(before, after);
  return isNeeded ? changes : undefined;
}

/** Combines the differences between two sets of arguments with the stored changes that are still wanted. */
function differencesBetween(
  support: AccountSupport<unknown>,
  olds: AddOnInputs,
  news: AddOnInputs,
  stored: AccountChanges,
): AccountChanges {
  const [before, after] = [accountArgumentsOf(olds), accountArgumentsOf(news)];
  const undeclared = (names: string[], declared: string[]) => names.filter((name) => !declared.includes(name));
  const isStored = (kind: keyof AccountChanges, name: string) => stored[kind]?.includes(name) === true;
  const isNewDatabase = (name: string) =>
    isStored("createDatabases", name) ||
    !isDeepStrictEqual(entryOf(olds.databases, name), entryOf(news.databases, name));
  const kept = [...undeclared(before.databases, stored.createDatabases ?? []), ...(stored.keepDatabases ?? [])];
  return normalizeAccountChanges({
    createDatabases: support.databases === "created" ? after.databases.filter(isNewDatabase) : [],
    setUsers: after.users.filter((name) => isStored("setUsers", name) || isUserChanging(olds, news, name)),
    dropUsers: undeclared([...before.users, ...(stored.dropUsers ?? [])], after.users),
    dropDatabases: after.dropDatabases.filter(
      (name) => isStored("dropDatabases", name) || !before.dropDatabases.includes(name),
    ),
    keepDatabases:
      support.databases === "prefixes" ? [] : undeclared(kept, [...after.databases, ...after.dropDatabases]),
  });
}

function isUserChanging(olds: AddOnInputs, news: AddOnInputs, name: string): boolean {
  const previous = entryOf(olds.users, name);
  if (previous === undefined || isUnknown(news.userPasswords)) return true;
  const [before = {}, after = {}] = [entryOf(olds.userPasswords, name), entryOf(news.userPasswords, name)];
  const password = before.password ?? entryOf(olds.currentPasswords, name);
  return !isDeepStrictEqual(
    [previous.access ?? {}, password, before.formerPasswords ?? []],
    [entryOf(news.users, name)!.access ?? {}, after.password ?? password, after.formerPasswords ?? []],
  );
}
