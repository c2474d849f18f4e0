import { createRequire } from "node:module";
import { setTimeout as sleep } from "node:timers/promises";
import type { Database } from "../writer";

/** The parts of Vertica's client that the tests use. The package has no types. */
interface Connection {
  connect(): Promise<void>;
  query(text: string): Promise<{ rows: Record<string, unknown>[] }>;
  on(event: "error", listener: () => void): void;
  connection: { stream: { destroy(): void } };
}
const vertica = createRequire(__filename)("vertica-nodejs") as { Client: new (settings: object) => Connection };

export interface Access {
  addresses: string[];
  /** The default is the superuser. */
  user?: string;
  password: string;
  /** The file with the authorities. Without it there is no TLS. */
  authorities?: string;
}

/** Logs in to a node, and verifies its certificate and address. */
export async function connectTo(
  host: string,
  { user = "dbadmin", password, authorities }: Access,
): Promise<Connection> {
  const tls = authorities ? { tls_mode: "verify-full", tls_trusted_certs: authorities } : { tls_mode: "disable" };
  const connection = new vertica.Client({ host, port: 5433, database: "db", user, password, ...tls });
  connection.on("error", () => undefined);
  await within(15_000, connection.connect()).catch((error: unknown) => {
    close(connection);
    throw error;
  });
  return connection;
}

export const close = ({ connection }: Connection): void => connection.stream.destroy();

async function within<T>(milliseconds: number, answer: Promise<T>): Promise<T> {
  const ended = new AbortController();
  const late = sleep(milliseconds, undefined, { signal: ended.signal }).then(() => {
    throw new Error(`no answer within ${milliseconds} ms`);
  });
  return Promise.race([answer, late]).finally(() => ended.abort());
}

/** The rows of the last of these statements, on a connection of its own. */
export async function rowsOf(access: Access, ...statements: string[]): Promise<Record<string, unknown>[]> {
  const connection = await connectTo(access.addresses[0]!, access);
  try {
    let rows: Record<string, unknown>[] = [];
    for (const statement of statements) ({ rows } = await within(120_000, connection.query(statement)));
    return rows;
  } finally {
    close(connection);
  }
}

/** A client that commits one row after another, and goes to the next node when one fails. */
export class Client implements Database {
  readonly pause = 200;
  private connection: Connection | undefined;
  private turn = 0;

  constructor(public access: Access) {}

  async put(id: number, waitOptions: number): Promise<void> {
    const { addresses } = this.access;
    this.connection ??= await connectTo(addresses[this.turn % addresses.length]!, this.access);
    await within(waitOptions, this.connection.query(`INSERT INTO written VALUES (${id})`));
    await within(waitOptions, this.connection.query("COMMIT"));
  }

  failed(): void {
    this.end();
    this.turn += 1;
  }

  end(): void {
    if (this.connection) close(this.connection);
    this.connection = undefined;
  }
}
