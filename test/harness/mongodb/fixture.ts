import { deepEqual, equal } from "node:assert/strict";
import { join } from "node:path";
import type { MongoClient } from "mongodb";
import { serveMongoDb } from "../../../devcloud";
import { vendors } from "../../../provider/datastores/mongodb/vendor";
import type { Major } from "../../../tools/mongodb";
import { Fixture, until, type Lost } from "../fixture";
import type { Database } from "../writer";
import { Client, driverOf, type Access } from "./client";

async function madePackages(version: Major): Promise<{ source: string; key: string }> {
  const { source, key } = await serveMongoDb(version, () => undefined);
  return { source: `deb ${source}`, key };
}

/**
 * MongoDB's own repository. Guests reach it through the devcloud's cache, which speaks no HTTPS: apt checks signatures.
 */
async function ownPackages(version: Major): Promise<{ source: string; key: string }> {
  const { source, key } = vendors.mongodb.repository(version);
  const answer = await fetch(key!);
  if (!answer.ok) throw new Error(`${key} answered ${answer.status}`);
  return { source: source.replace("https:", "http:"), key: await answer.text() };
}

/** The cluster `catalog` of a program beside this file. */
export class MongoDbFixture extends Fixture {
  protected override readonly runMinutes = 40;
  private writing: Client | undefined;

  constructor(suite: Mocha.Suite, version: Major = "8.0", program: "program" | "replica-set" = "program") {
    super(suite, { program: join(__dirname, program), cluster: "catalog", model: join(__dirname, "compared") });
    suite.timeout("45m");
    suite.beforeAll(() => this.wantVersion(version));
  }

  /** Configures the program with this major version and its packages. */
  async wantVersion(version: Major): Promise<void> {
    const packagesOf = process.env.MONGODB_PACKAGES === "own" ? ownPackages : madePackages;
    await this.setConfig({ version, packages: await packagesOf(version) });
  }

  /** Evaluates an expression in a member's shell, and returns the output. */
  async said(name: string, expression: string): Promise<string> {
    const { exitCode, stdout, all } = await this.cli("client", name, expression);
    equal(exitCode, 0, all);
    return stdout.trimEnd();
  }

  /** Acts as the administrator, through a router, on a connection of its own. */
  async asClient<T>(act: (driver: MongoClient) => Promise<T>): Promise<T> {
    const driver = driverOf(await this.outputs<Access>());
    return act(driver).finally(() => driver.close());
  }

  /** Asserts that the cluster has exactly these shards, and that each responds. */
  async hasShards(names: string[]): Promise<void> {
    await this.again();
    await this.settled();
    const { shards } = await this.asClient((driver) => driver.db("admin").command({ listShards: 1 }));
    deepEqual(
      (shards as { _id: string }[]).map(({ _id }) => _id),
      names,
    );
  }

  /** Makes the client use the password and CAs in the stack's current outputs. */
  async changeOver(): Promise<void> {
    await this.writing!.changeOver(await this.outputs<Access>());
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
