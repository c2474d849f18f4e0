import { deepEqual } from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { concurrent, type Client as Driver } from "cassandra-driver";
import { serveCassandra } from "../../../devcloud";
import type { Major } from "../../../tools/cassandra";
import { Fixture, until, type Lost } from "../fixture";
import type { Database } from "../writer";
import { Client, driverOf, type Access } from "./client";

/** Three JVMs that start in parallel take minutes on a busy machine. */
const untilAll = (holds: () => Promise<boolean>): Promise<void> => until("each member to see all others", holds, 300);

/** The cluster `events` of the program beside this file. */
export class CassandraFixture extends Fixture {
  /** A run may repair all members before its step comes. */
  protected override readonly runMinutes = 40;
  private writing: Client | undefined;

  /** `copies` is the replication factor of the rows that the client writes. */
  constructor(
    suite: Mocha.Suite,
    private readonly copies = 3,
  ) {
    super(suite, { program: join(__dirname, "program"), cluster: "events", model: join(__dirname, "compared") });
    // A member joins in minutes, and a change may have each member restart.
    suite.timeout("60m");
    suite.beforeAll(() => this.takePackagesOf("5.0"));
  }

  /** Configures the program with the package source of this major version. */
  async takePackagesOf(major: Major): Promise<void> {
    const { source, key } = await serveCassandra(major, () => undefined);
    const keyFile = join(this.stack.program, "packages.asc");
    writeFileSync(keyFile, key);
    await this.setConfig({ source: `deb ${source}`, keyFile });
  }

  /** Asserts that the cluster has exactly these members, and that each reports all of them as up and normal. */
  async whole(names: string[]): Promise<void> {
    await this.again();
    deepEqual(this.cluster.names, names);
    await this.settled();
  }

  /** Returns a member's view of the ring, by address. `UN` means up and normal. */
  async ring(name: string): Promise<Record<string, string>> {
    const status = await this.cluster.guest(name).probe("nodetool status || true");
    return Object.fromEntries(
      [...status.matchAll(/^([UD?][NLJM]) +(\S+)/gm)].map(([, letters, address]) => [address, letters!]),
    );
  }

  /** Returns the systemd invocation ID of each member's server, which changes at a restart. */
  async starts(): Promise<Record<string, string>> {
    const started = async (name: string) => [
      name,
      await this.cluster.guest(name).probe("systemctl show -P InvocationID cassandra"),
    ];
    return Object.fromEntries(await Promise.all(this.cluster.names.map(started))) as Record<string, string>;
  }

  /** Acts as the administrator, on a connection of its own. */
  async asClient<T>(act: (driver: Driver) => Promise<T>): Promise<T> {
    const access = await this.outputs<Access>();
    const driver = driverOf(access, "admin", access.password);
    return act(driver).finally(() => driver.shutdown());
  }

  /** Writes rows of random bytes, which do not compress, into the table `rows_` of a keyspace. Creates both if need be. */
  fill(keyspace: string, { copies = 3, first = 0, rows = 1, bytes = 100 * 1024 }): Promise<void> {
    return this.asClient(async (driver) => {
      const replication = `{'class': 'NetworkTopologyStrategy', 'dc1': ${copies}}`;
      await driver.execute(`CREATE KEYSPACE IF NOT EXISTS ${keyspace} WITH replication = ${replication}`);
      await driver.execute(`CREATE TABLE IF NOT EXISTS ${keyspace}.rows_ (id int PRIMARY KEY, filler blob)`);
      const insert = `INSERT INTO ${keyspace}.rows_ (id, filler) VALUES (?, ?)`;
      const filler = randomBytes(bytes);
      const values = Array.from({ length: rows }, (_, index) => [first + index, filler]);
      await concurrent.executeConcurrent(driver, insert, values, { concurrencyLevel: 4 });
    });
  }

  /** Counts the rows that `fill` wrote. */
  count(keyspace: string): Promise<number> {
    return this.asClient(async (driver) => {
      const ids = new Set<unknown>();
      for await (const row of await driver.execute(`SELECT id FROM ${keyspace}.rows_`, [], {
        fetchSize: 100,
        readTimeout: 60_000,
      }))
        ids.add(row.id);
      return ids.size;
    });
  }

  /** Makes the client trust the CAs in the stack's current outputs. */
  async trust(): Promise<void> {
    const { caCertificate } = await this.outputs<Access>();
    this.writing!.trust(caCertificate);
  }

  /** Returns whether a member accepts this account. */
  async letsIn(name: string, account: string, password: string): Promise<boolean> {
    const { caCertificate } = await this.outputs<Access>();
    const driver = driverOf(
      { addresses: [this.cluster.address(name)], caCertificate, dataCenter: "dc1" },
      account,
      password,
    );
    try {
      await driver.connect();
      return true;
    } catch (error) {
      if (
        !/incorrect|credentials/i.test(JSON.stringify((error as { innerErrors?: object }).innerErrors) + String(error))
      )
        throw error;
      return false;
    } finally {
      await driver.shutdown();
    }
  }

  override readonly settled = (): Promise<void> =>
    untilAll(async () => {
      const { names } = this.cluster;
      const addresses = names.map((name) => this.cluster.address(name)).sort();
      const rings = await Promise.all(names.map((name) => this.ring(name)));
      return rings.every(
        (ring) =>
          Object.keys(ring).sort().join() === addresses.join() &&
          Object.values(ring).every((letters) => letters === "UN"),
      );
    });

  protected override async client(): Promise<Database> {
    return (this.writing = await Client.start(await this.outputs<Access>(), this.copies));
  }

  protected override async lostOf(acknowledged: number[]): Promise<Lost[]> {
    const ids = await this.writing!.ids();
    return acknowledged.filter((id) => !ids.has(id)).map((id) => ({ id }));
  }
}
