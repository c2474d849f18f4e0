import { deepEqual } from "node:assert/strict";
import { join } from "node:path";
import type { MongoClient } from "mongodb";
import { exec, serveMongoDb } from "../../../devcloud";
import { Trial, until, type Lost } from "../trial";
import type { Database } from "../writer";
import { Client, driverOf, type Access } from "./client";

/** The cluster `catalog` of the program beside this file. */
export class MongoDbTrial extends Trial {
  private writing: Client | undefined;

  constructor(suite: Mocha.Suite) {
    super(suite, { program: join(__dirname, "program"), cluster: "catalog", model: join(__dirname, "compared") });
    suite.timeout("45m");
    suite.beforeAll(async () => {
      const { source, key } = await serveMongoDb("8.0", () => undefined);
      await this.want({ packages: { source: `deb ${source}`, key } });
    });
  }

  /** Acts as the administrator, through a router, on a connection of its own. */
  async asClient<T>(act: (driver: MongoClient) => Promise<T>): Promise<T> {
    const driver = driverOf(await this.outputs<Access>());
    return act(driver).finally(() => driver.close());
  }

  /** The cluster has just these shards, and each of them answers. */
  async hasShards(names: string[]): Promise<void> {
    await this.again();
    await this.settled();
    const { shards } = await this.asClient((driver) => driver.db("admin").command({ listShards: 1 }));
    deepEqual(
      (shards as { _id: string }[]).map(({ _id }) => _id),
      names,
    );
  }

  /** The client takes the password and the authorities that the cluster tells now. */
  async changeOver(): Promise<void> {
    await this.writing!.changeOver(await this.outputs<Access>());
  }

  /** Deletes a member's server and its volume, as a cloud loses them, and has the stack see that. */
  async loseMember(name: string): Promise<void> {
    await exec(["openstack", "--os-cloud", "devcloud", "server", "delete", "--wait", name]);
    await exec(["openstack", "--os-cloud", "devcloud", "volume", "delete", name]);
    await this.refresh();
  }

  override readonly settled = (): Promise<void> =>
    until(
      "all shards to answer",
      () => this.asClient(async (driver) => !!(await driver.db().admin().listDatabases())),
      300,
    );

  protected override async client(): Promise<Database> {
    return (this.writing = await Client.start(await this.outputs<Access>()));
  }

  protected override async lostOf(acknowledged: number[]): Promise<Lost[]> {
    const ids = await this.writing!.ids();
    return acknowledged.filter((id) => !ids.has(id)).map((id) => ({ id }));
  }
}
