import { isDeepStrictEqual } from "node:util";
import { desiredAddOnsOf, entryOf, modulesOfMember, type AddOnInputs } from "../document/addOns";
import { isUnknown } from "../document/unknowns";
import type { MemberStatus } from "../member/status";
import { memberNamesOf, type Member } from "../planning/spec";
import { accountEditorsOf, type AccountSupport } from "./accounts/support";
import {
  memberAddOnNames,
  normalizeAccountChanges,
  withAddOnWork,
  type AccountChanges,
  type AddOnStatus,
  type AddOnWork,
  type MemberAddOnName,
} from "./status";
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
  const [had, wanted] = [desiredAddOnsOf(change.olds), desiredAddOnsOf(change.news)];
  const workFor = (name: MemberAddOnName | "system"): AddOnWork[MemberAddOnName] => {
    const isPresent = had[name].includes(member);
    if (!wanted[name].includes(member)) return isPresent || stored[name] ? "unwanted" : undefined;
    const [before, after] = [change.olds, change.news].map((args) => settingsOf(args, member)[name]);
    return !isPresent || stored[name] || !isDeepStrictEqual(before, after) ? "outdated" : undefined;
  };
  return withAddOnWork(status, {
    ...Object.fromEntries(memberAddOnNames.map((name) => [name, workFor(name)])),
    system: workFor("system") === "outdated" ? "outdated" : undefined,
    accounts: pendingAccountChanges(support.accounts, change, member, stored.accounts),
  });
}

/** Returns the arguments on which each feature's installation on a member depends. */
const settingsOf = (args: Arguments & { authorities?: string[] }, member: string) => ({
  system: args.systemUpgradeTrigger,
  modules: modulesOfMember(args, member).map(([name, { members: _, ...module }]) => [name, module]),
  endpoint: [args.endpoint, args.endpointAddress, memberNamesOf(args)],
  repairs: [args.authorities, memberNamesOf(args)],
  metrics: memberNamesOf(args),
  regions: [args.authorities, Object.keys(args.lostAddresses ?? {}).sort()],
});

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
