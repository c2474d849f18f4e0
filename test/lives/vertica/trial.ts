import { deepEqual, equal } from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { basename, join } from "node:path";
import { exec, servePackages } from "../../../devcloud";
import { verticaPackages, type Release } from "../../vertica/packages";
import { Trial, until, type Lost } from "../trial";
import type { Database } from "../writer";
import { Client, rowsOf, type Access } from "./client";

const quiet = () => undefined;

/** The cluster `warehouse` of the program beside this file, with the stand-in for Vertica. */
export class VerticaTrial extends Trial {
  private writing: Client | undefined;

  constructor(suite: Mocha.Suite) {
    super(suite, { program: join(__dirname, "program"), cluster: "warehouse", model: join(__dirname, "compared") });
    suite.timeout("30m");
    suite.beforeAll(() => this.wantRelease("24.4.0-0"));
  }

  /** The program names this release from now on, and the package of `packaged`. */
  async wantRelease(version: Release, packaged: Release = version): Promise<void> {
    const { folder, debs } = await verticaPackages(quiet);
    const { address } = await servePackages("vertica", { folder, key: "" }, quiet);
    await this.want({ version, deb: `${address}/${basename(debs[packaged])}` });
  }

  /** The program has the licence for 16 nodes from now on. Returns its file. */
  async wantLicense(): Promise<string> {
    const { licence } = await verticaPackages(quiet);
    await this.want({ licenseFile: licence });
    return licence;
  }

  /** How a client gets in, as the stack's outputs say now. */
  async access(): Promise<Access> {
    const outputs = await this.outputs<{ addresses: string[]; dbadminPassword: string; caCertificate: string }>();
    const authorities = join(this.stack.program, `authorities-${Date.now()}.pem`);
    writeFileSync(authorities, outputs.caCertificate);
    return { addresses: outputs.addresses, password: outputs.dbadminPassword, authorities };
  }

  /** The client takes the members, the password and the authorities that the cluster tells now. */
  async changeOver(): Promise<void> {
    this.writing!.access = await this.access();
  }

  /** The first column of a query's rows, as a client gets it. */
  async column(...statements: string[]): Promise<string[]> {
    return (await rowsOf(await this.access(), ...statements)).map((row) => String(Object.values(row)[0]));
  }

  /** The database has so many nodes, each with rows, and this K-safety; each member is well, and nothing is to do. */
  async isWell(count: number, kSafety: number): Promise<void> {
    await this.changeOver();
    const holders = await this.column("SELECT DISTINCT node_name FROM projection_storage WHERE row_count > 0");
    deepEqual([(await this.servers()).length, holders.length], [count, count]);
    deepEqual(await this.column("SELECT designed_fault_tolerance FROM system"), [String(kSafety)]);
    const { exitCode, all } = await this.cli("status");
    equal(exitCode, 0, all);
    await this.nothingToDo();
  }

  /** Deletes a member's server and its volume, as a cloud loses them, and has the stack see that. */
  async lose(name: string): Promise<void> {
    await exec(["openstack", "--os-cloud", "devcloud", "server", "delete", "--wait", name]);
    await exec(["openstack", "--os-cloud", "devcloud", "volume", "delete", name]);
    await this.refresh();
  }

  override readonly settled = (): Promise<void> =>
    until("all nodes to be up", async () =>
      (await this.column("SELECT node_state FROM nodes")).every((state) => state === "UP"),
    );

  protected override async client(): Promise<Database> {
    await this.column("CREATE TABLE written (id int) SEGMENTED BY HASH(id) ALL NODES");
    return (this.writing = new Client(await this.access()));
  }

  protected override async lostOf(acknowledged: number[]): Promise<Lost[]> {
    const ids = new Set((await this.column("SELECT id FROM written")).map(Number));
    return acknowledged.filter((id) => !ids.has(id)).map((id) => ({ id }));
  }
}
