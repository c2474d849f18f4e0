import { createConnection, type Connection } from "mysql2/promise";
import type { Database } from "../writer";

export interface Access {
  endpoints: string[];
  /** The default is root. */
  user?: string;
  password: string;
  caCertificate: string;
}

/** A TLS client that uses one member until that member fails, then moves to the next. */
export class Client implements Database {
  private at = 0;
  private connection: Connection | undefined;

  private constructor(private readonly access: Access) {}

  static async start(access: Access): Promise<Client> {
    const connection = await connect(access, 0, 15_000);
    await connection.query("CREATE DATABASE IF NOT EXISTS written");
    await connection.query(
      "CREATE TABLE IF NOT EXISTS written.rows_ (id INT PRIMARY KEY, filler CHAR(200)) ENGINE=InnoDB",
    );
    connection.destroy();
    return new Client(access);
  }

  /** The endpoint that it writes to. */
  get to(): string {
    return this.access.endpoints[this.at]!;
  }

  async put(id: number, waitOptions: number): Promise<void> {
    this.connection ??= await connect(this.access, this.at, waitOptions);
    await this.connection.query({
      sql: `INSERT INTO written.rows_ VALUES (${id}, REPEAT('x', 200))`,
      timeout: waitOptions,
    });
  }

  /** Uses these CAs from the next connection on. */
  trust(caCertificate: string): void {
    this.access.caCertificate = caCertificate;
  }

  /** Uses this password from the next connection on. */
  changeOver(password: string, user = this.access.user): void {
    Object.assign(this.access, { password, user });
  }

  failed(): void {
    this.end();
    this.at = (this.at + 1) % this.access.endpoints.length;
  }

  end(): void {
    this.connection?.destroy();
    this.connection = undefined;
  }
}

async function connect(
  { endpoints, user = "root", password, caCertificate }: Access,
  at: number,
  waitOptions: number,
): Promise<Connection> {
  const [host, port] = endpoints[at]!.split(":");
  const connection = await createConnection({
    host,
    port: Number(port),
    user,
    password,
    connectTimeout: waitOptions,
    ssl: { ca: caCertificate },
  });
  // An error on an idle connection is reported by the next write.
  connection.on("error", () => undefined);
  return connection;
}
