import { MongoClient, type Collection } from "mongodb";
import type { Database } from "../writer";

export interface Access {
  connectionString: string;
  caCertificate: string;
}

export const driverOf = ({ connectionString, caCertificate }: Access): MongoClient =>
  new MongoClient(connectionString, { ca: caCertificate, serverSelectionTimeoutMS: 15_000 });

/** A client that writes with majority concern, alternating between a sharded and an unsharded collection. */
export class Client implements Database {
  readonly pause = 100;

  private constructor(private driver: MongoClient) {}

  static async start(access: Access): Promise<Client> {
    const driver = driverOf(access);
    if (!access.connectionString.includes("replicaSet="))
      await driver.db("admin").command({ shardCollection: "written.sharded", key: { _id: "hashed" } });
    return new Client(driver);
  }

  /** Reconnects with a changed password or changed CAs. */
  async changeOver(access: Access): Promise<void> {
    const former = this.driver;
    this.driver = driverOf(access);
    await former.close();
  }

  private get collections(): Collection<{ _id: number; filler: string }>[] {
    return ["sharded", "unsharded"].map((name) => this.driver.db("written").collection(name));
  }

  async put(id: number, waitOptions: number): Promise<void> {
    const options = { writeConcern: { w: "majority" as const }, timeoutMS: waitOptions };
    await this.collections[id % 2]!.insertOne({ _id: id, filler: "x".repeat(200) }, options);
  }

  async ids(): Promise<Set<number>> {
    const idsIn = this.collections.map((each) => each.distinct("_id", {}, { readConcern: { level: "majority" } }));
    return new Set((await Promise.all(idsIn)).flat());
  }

  /** The driver fails over to another router by itself. */
  failed(): void {}

  end(): void {
    void this.driver.close();
  }
}
