import { isConnectionLost } from "../../errors";
import type { RunContext } from "../../member/runContext";
import { memberNamesOf, type Member } from "../../planning/spec";
import { normalizeAccountChanges, type AccountChanges } from "../status";
import { declaredDatabasesOf, desiredRecordOf, isAsDeclared, namesOf, recordHoldersOf, scopeOf } from "./declared";
import { emptyRecord, hasSameContent, newestRecord, readRecordCopy, type AccountRecord } from "./record";
import { accountEditorsOf, type AccountSupport, type FoundAccounts } from "./support";

/** Returns the changes that a member's accounts need, or undefined if they are as declared. Changes nothing. */
export async function observeAccounts(
  support: AccountSupport<unknown>,
  cluster: RunContext,
  member: Member,
  isServing: boolean,
): Promise<AccountChanges | undefined> {
  const desired = desiredRecordOf(cluster);
  if (!accountEditorsOf(support, memberNamesOf(cluster.spec)).includes(member.name)) {
    if (member.volume === "") return undefined;
    return hasSameContent(await readRecordCopy(await cluster.guest(member.name)), desired) ? undefined : {};
  }
  const holders = recordHoldersOf(support, cluster, member);
  const copies = await Promise.all(holders.map((name) => cluster.guest(name).then(readRecordCopy, () => emptyRecord)));
  const record = newestRecord(copies);
  const found = isServing ? await tryRead(support, cluster, member, record) : undefined;
  const changes = findAccountChanges(support, cluster, record, found);
  const ownCopy = copies[holders.indexOf(member.name)] ?? record;
  const isUnreadable = isServing && found === undefined;
  return isUnreadable || Object.keys(changes).length > 0 || !hasSameContent(ownCopy, desired) ? changes : undefined;
}

/** A failure must not make a healthy member look unreachable. The step `verify-accounts` reports its cause. */
async function tryRead(support: AccountSupport<unknown>, cluster: RunContext, member: Member, record: AccountRecord) {
  const scope = scopeOf(cluster, record);
  if (scope.users.length + scope.databases.length === 0) return { databases: [], users: [], outdated: [] };
  try {
    return await (await support.open(cluster, member)).read(scope);
  } catch (error) {
    if (isConnectionLost(error)) throw error;
    return undefined;
  }
}

/** Compares the declared accounts with the record, and with the database's own report if there is one. */
function findAccountChanges(
  support: AccountSupport<unknown>,
  cluster: RunContext,
  record: AccountRecord,
  found: FoundAccounts | undefined,
): AccountChanges {
  const { users, databases, dropped } = desiredRecordOf(cluster);
  const missing = declaredDatabasesOf(cluster).filter((database) =>
    found ? !isAsDeclared(database, found.databases) : !record.databases.includes(database.name),
  );
  const undeclared = record.databases.filter((name) => ![...databases, ...dropped].includes(name));
  return normalizeAccountChanges({
    createDatabases: support.databases === "created" ? namesOf(missing) : [],
    setUsers: users.filter((name) => !record.users.includes(name) || found?.outdated.includes(name)),
    dropUsers: record.users.filter((name) => !users.includes(name)),
    dropDatabases: dropped.filter((name) => !record.dropped.includes(name)),
    keepDatabases: support.databases === "prefixes" ? [] : undeclared,
  });
}
