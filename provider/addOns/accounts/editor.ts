import { entryOf } from "../../document/addOns";
import { Refused } from "../../errors";
import type { Guest } from "../../guest/guest";
import { installPackages } from "../../guest/packages";
import type { RunContext } from "../../member/runContext";
import { memberNamesOf, type Member } from "../../planning/spec";
import { waitUntil } from "../../waiting";
import { declaredDatabasesOf, desiredRecordOf, isAsDeclared, namesOf, recordHoldersOf, scopeOf } from "./declared";
import { newestRecord, readRecordCopy, writeRecord, type AccountRecord } from "./record";
import { clientMembersOf, type AccountStore, type AccountSupport, type FoundAccounts } from "./support";

/** The seconds in which a change of the accounts must reach every member. */
const replicationSeconds = 120;

/** Changes the accounts through one member, and keeps their record. Each operation starts from what it observes. */
export class AccountEditor {
  private constructor(
    private readonly support: AccountSupport<unknown>,
    private readonly cluster: RunContext,
    private readonly on: { member: Member; store: AccountStore; holders: Guest[] },
    private record: AccountRecord,
  ) {}

  static async open(support: AccountSupport<unknown>, cluster: RunContext, member: Member): Promise<AccountEditor> {
    const holders = await Promise.all(recordHoldersOf(support, cluster, member).map(cluster.guest));
    const record = newestRecord(await Promise.all(holders.map(readRecordCopy)));
    const store = await openStore(support, cluster, member);
    return new AccountEditor(support, cluster, { member, store, holders }, record);
  }

  async createDatabases(): Promise<void> {
    await this.createMissingDatabases(await this.claimUsers());
  }

  async setUsers(): Promise<void> {
    const found = await this.claimUsers();
    await this.createMissingDatabases(found);
    if (found.outdated.length > 0) await this.on.store.setUsers(scopeOf(this.cluster, this.record));
  }

  /** Gives the users to a member that is not running, and so has no accounts that could belong to someone else. */
  async setUsersBeforeStart(): Promise<void> {
    const { users, databases } = desiredRecordOf(this.cluster);
    await this.updateRecord({ users, databases });
    await this.on.store.setUsers(scopeOf(this.cluster, this.record));
  }

  async dropUsers(): Promise<void> {
    for (const name of this.removedUsers()) await this.on.store.dropUser(name);
  }

  async dropDatabase(name: string): Promise<void> {
    if (this.record.dropped.includes(name)) return;
    await this.on.store.dropDatabase!(name);
    const { databases, dropped } = this.record;
    await this.updateRecord({ databases: databases.filter((each) => each !== name), dropped: [...dropped, name] });
  }

  /** Waits until every member that clients use has the declared accounts. Only then is a removed user forgotten. */
  async verify(): Promise<void> {
    // A member that was down when the run was planned could not report its accounts.
    await this.setUsers();
    await this.dropUsers();
    const { support, cluster, on } = this;
    const names = support.isPerMember ? [on.member.name] : clientMembersOf(support, memberNamesOf(cluster.spec));
    const members = cluster.spec.members.filter(({ name }) => names.includes(name));
    await Promise.all(members.map((member) => this.waitForAccountsOn(member)));
    await this.updateRecord(desiredRecordOf(cluster));
  }

  private async waitForAccountsOn(member: Member): Promise<void> {
    const store = await openStore(this.support, this.cluster, member);
    const { log } = await this.cluster.guest(member.name);
    await waitUntil(`${member.name} to have the declared accounts`, { seconds: replicationSeconds, log }, async () => {
      const found = await store.read(scopeOf(this.cluster, this.record));
      const remaining = this.removedUsers().filter((name) => found.users.includes(name));
      const wrong = [...namesOf(this.missingDatabases(found)), ...found.outdated, ...remaining];
      return wrong.length === 0 || `these are not as declared: ${wrong.join(", ")}`;
    });
  }

  private removedUsers(): string[] {
    return this.record.users.filter((name) => !desiredRecordOf(this.cluster).users.includes(name));
  }

  private missingDatabases(found: FoundAccounts) {
    const declared = this.support.databases === "created" ? declaredDatabasesOf(this.cluster) : [];
    return declared.filter((database) => !isAsDeclared(database, found.databases));
  }

  private async createMissingDatabases(found: FoundAccounts): Promise<void> {
    for (const database of this.missingDatabases(found)) await this.on.store.createDatabase!(database);
    await this.updateRecord({ databases: scopeOf(this.cluster, this.record).databases });
  }

  /** Refuses whatever must not be changed, and then records the declared users as managed. */
  private async claimUsers(): Promise<FoundAccounts> {
    const found = await this.on.store.read(scopeOf(this.cluster, this.record));
    this.refuseForeignUsers(found);
    this.refuseChangedDatabases(found);
    const { users, databases } = desiredRecordOf(this.cluster);
    await this.updateRecord({
      users: [...this.record.users, ...users],
      dropped: this.record.dropped.filter((name) => !databases.includes(name)),
    });
    return found;
  }

  private refuseForeignUsers(found: FoundAccounts): void {
    const { addOns, restoreFrom } = this.cluster;
    // The accounts of a restored cluster are those of the cluster that was backed up.
    if (restoreFrom !== undefined && this.record.revision === 0) return;
    const foreign = desiredRecordOf(this.cluster).users.filter(
      (name) => found.users.includes(name) && !this.record.users.includes(name) && !entryOf(addOns?.users, name)?.adopt,
    );
    if (foreign.length === 0) return;
    throw new Refused(
      "cannot take over an account that this package did not create",
      `${this.on.member.name} already has ${foreign.join(", ")}`,
      "choose another name, or give the user `adopt: true` to replace its password and its access to the declared databases",
    );
  }

  private refuseChangedDatabases(found: FoundAccounts): void {
    for (const { name, replication } of this.missingDatabases(found)) {
      const existing = found.databases.find((each) => each.name === name);
      if (existing)
        throw new Refused(
          "cannot change the replication factor of a keyspace, because its new replicas would lack the data",
          `${name} has the factor ${existing.replication ?? "0 in this data center"}, and \`replication\` is ${replication}`,
          "remove `replication`, or first change the factor with ALTER KEYSPACE and run `nodetool repair --full` on each member",
        );
      if (this.record.databases.includes(name))
        throw new Refused(
          "cannot create a database again that has disappeared, because clients would mistake it for their data",
          `${name} existed before, and ${this.on.member.name} no longer has it`,
          `restore it from a backup. To start with an empty one, create ${name} yourself and run \`pulumi up\` again`,
        );
    }
  }

  private async updateRecord(changes: Partial<AccountRecord>): Promise<void> {
    this.record = await writeRecord(this.on.holders, this.record, changes);
  }
}

async function openStore(support: AccountSupport<unknown>, cluster: RunContext, member: Member): Promise<AccountStore> {
  if (support.packages) await installPackages(await cluster.guest(member.name), support.packages);
  return support.open(cluster, member);
}
