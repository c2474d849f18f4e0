import { auth, Client as Driver, policies, types } from "cassandra-driver";
import type { Database } from "../writer";

export interface Access {
  addresses: string[];
  password: string;
  caCertificate: string;
  dataCenter: string;
}

const { consistencies } = types;

/** A TLS client that counts a row as written once a quorum of its replicas has it. */
export class Client implements Database {
  readonly pause = 100;

  private constructor(
    private readonly driver: Driver,
    private readonly authorities: string[],
  ) {}

  static async start(access: Access, copies = 3): Promise<Client> {
    const authorities = [access.caCertificate];
    const driver = driverOf(access, "admin", access.password, authorities);
    await driver.execute(
      `CREATE KEYSPACE IF NOT EXISTS written WITH replication = {'class': 'NetworkTopologyStrategy', '${access.dataCenter}': ${copies}}`,
    );
    await driver.execute("CREATE TABLE IF NOT EXISTS written.rows_ (id int PRIMARY KEY, filler text)");
    return new Client(driver, authorities);
  }

  /** Uses these CAs to verify members, from the next connection on. */
  trust(caCertificate: string): void {
    this.authorities[0] = caCertificate;
  }

  async put(id: number, waitOptions: number): Promise<void> {
    await this.driver.execute("INSERT INTO written.rows_ (id, filler) VALUES (?, ?)", [id, "x".repeat(200)], {
      prepare: true,
      readTimeout: waitOptions,
    });
  }

  /** Returns the ids of all rows, read at quorum. */
  async ids(): Promise<Set<number>> {
    const ids = new Set<number>();
    for await (const row of await this.driver.execute("SELECT id FROM written.rows_", [], {
      fetchSize: 2000,
      readTimeout: 60_000,
    }))
      ids.add(row.get("id") as number);
    return ids;
  }

  /** The driver fails over to another member by itself. */
  failed(): void {}

  end(): void {
    void this.driver.shutdown();
  }
}

export const driverOf = (
  { addresses, caCertificate, dataCenter }: Omit<Access, "password">,
  name: string,
  password: string,
  authorities = [caCertificate],
): Driver =>
  new Driver({
    contactPoints: addresses,
    localDataCenter: dataCenter,
    authProvider: new auth.PlainTextAuthProvider(name, password),
    sslOptions: { ca: authorities, rejectUnauthorized: true },
    // The default backs off for up to ten minutes, which would count as an outage of the cluster.
    policies: { reconnection: new policies.reconnection.ConstantReconnectionPolicy(1000) },
    queryOptions: { consistency: consistencies.localQuorum },
  });
