import type { Document, MongoClient } from "mongodb";
import { serveMongoDb } from "../../../devcloud";
import { memberHasDataVolume } from "../../../provider/datastores/mongodb/roles";
import type { Major } from "../../../tools/mongodb";
import { absent, Cluster } from "../../steps/cluster";
import { Client, driverOf, type Access } from "./client";

/** Returns the options that select a major version and its packages. */
export async function optionsForVersion(version: Major): Promise<object> {
  const { source, key } = await serveMongoDb(version, console.log);
  return { version, packages: { source: `deb ${source}`, key } };
}

/** Without these settings, moving a collection takes five minutes, and deleting the moved chunks fifteen. */
export const shortWaits = {
  config: { "setParameter.reshardingMinimumOperationDurationMillis": 3000 },
  shard: { "setParameter.orphanCleanupDelaySecs": 1 },
};

/** The component demands three members in each replica set. The steps also work with fewer, which is cheaper. */
export const withShards = (...members: string[]): string[] => ["db-router-1", "db-config-1", ...members];

/** A sharded cluster or a replica set on guests without OpenStack. */
export class BareMongoDb extends Cluster {
  constructor(
    suite: Mocha.Suite,
    private readonly datastore: "mongodb" | "mongodb-replica-set",
    version: Major,
  ) {
    super(suite, {
      datastore,
      port: 27017,
      hasVolume: memberHasDataVolume,
      options: async () => ({
        ...(await optionsForVersion(version)),
        configuration: datastore === "mongodb" ? shortWaits : {},
      }),
    });
  }

  get driverAccess(): Access {
    const { password, endpoints, caCertificate } = this.access;
    const target =
      this.datastore === "mongodb" ? `${endpoints[0]}/?` : `${endpoints.join()}/?replicaSet=${this.name}-rs&`;
    return { connectionString: `mongodb://admin:${encodeURIComponent(password)}@${target}tls=true`, caCertificate };
  }

  /** Acts as the administrator, on a connection of its own. */
  asClient<T>(act: (driver: MongoClient) => Promise<T>): Promise<T> {
    const driver = driverOf(this.driverAccess);
    return act(driver).finally(() => driver.close());
  }

  admin(command: Document): Promise<Document> {
    return this.asClient((driver) => driver.db("admin").command(command));
  }

  /** Starts the client that writes until the suite ends. */
  async startWriting(): Promise<void> {
    const client = await Client.start(this.driverAccess);
    await this.write(client, async (ids) => absent(ids, await client.ids()));
  }
}
