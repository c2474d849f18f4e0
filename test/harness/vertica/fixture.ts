import { deepEqual, ok } from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { basename, join } from "node:path";
import { powerCut, powerOn, servePackages } from "../../../devcloud";
import { vsqlCommand } from "../../../provider/datastores/vertica/vsql";
import { verticaPackages, type Release } from "../../vertica/packages";
import { Fixture, until, type Lost } from "../fixture";
import type { Database } from "../writer";
import { Client, rowsOf, type Access } from "./client";

const quiet = () => undefined;
const rowsPerMib = 256;

/** Serves the stand-in's packages to guests, and returns the URL of one release. */
export async function serveVertica(release: Release): Promise<string> {
  const { folder, debs } = await verticaPackages(quiet);
  const { address } = await servePackages("vertica", { folder, key: "" }, quiet);
  return `${address}/${basename(debs[release])}`;
}

/** The cluster `warehouse` of the program beside this file, with the stand-in for Vertica. */
export class VerticaFixture extends Fixture {
  protected override readonly runMinutes = 28;
  private writing: Client | undefined;

  constructor(suite: Mocha.Suite) {
    super(suite, { program: join(__dirname, "program"), cluster: "warehouse", model: join(__dirname, "compared") });
    suite.timeout("30m");
    suite.beforeAll(() => this.wantRelease("24.4.0-0"));
  }

  /** Configures the program with this release, and with the package of `packaged`. */
  async wantRelease(version: Release, packaged: Release = version): Promise<void> {
    await this.setConfig({ version, deb: await serveVertica(packaged) });
  }

  /** Configures the program with the license for 16 nodes, and returns its file. */
  async wantLicense(): Promise<string> {
    const { licence } = await verticaPackages(quiet);
    await this.setConfig({ licenseFile: licence });
    return licence;
  }

  /** Returns a client's connection settings, from the stack's current outputs. */
  async access(): Promise<Access> {
    const outputs = await this.outputs<{ addresses: string[]; dbadminPassword: string; caCertificate: string }>();
    const authorities = join(this.stack.program, `authorities-${Date.now()}.pem`);
    writeFileSync(authorities, outputs.caCertificate);
    return { addresses: outputs.addresses, password: outputs.dbadminPassword, authorities };
  }

  /** Makes the client use the members, password and CAs in the stack's current outputs. */
  async changeOver(): Promise<void> {
    this.writing!.access = await this.access();
  }

  /** The first column of a query's rows, as a client gets it. */
  async column(...statements: string[]): Promise<string[]> {
    return (await rowsOf(await this.access(), ...statements)).map((row) => String(Object.values(row)[0]));
  }

  /** Asserts that the database is healthy and has this K-safety and this number of nodes, each with rows. */
  async isWell(count: number, kSafety: number): Promise<void> {
    await this.changeOver();
    const holders = await this.column("SELECT DISTINCT node_name FROM projection_storage WHERE row_count > 0");
    deepEqual([(await this.servers()).length, holders.length], [count, count]);
    deepEqual(await this.column("SELECT designed_fault_tolerance FROM system"), [String(kSafety)]);
    await this.assertHealthy();
  }

  /** Commits so many MiB of rows to a new table. The stand-in takes four seconds to move one. */
  async loadBallast(mib: number): Promise<void> {
    const rows = Array.from({ length: mib * rowsPerMib }, (_, id) => `${id}|${"x".repeat(4096)}\n`).join("");
    const script = `CREATE TABLE ballast (id int, filler varchar(5000)) SEGMENTED BY HASH(id) ALL NODES;
COPY ballast FROM STDIN ABORT ON ERROR;\n${rows}\\.\n`;
    await this.cluster.guest(this.cluster.names[0]!).probe(`cd /; ${vsqlCommand.join(" ")}`, script);
  }

  /** The table of `loadBallast` has each of its rows once. */
  async hasBallast(mib: number): Promise<void> {
    const counts = ["count(*)", "count(DISTINCT id)"].map((count) => this.column(`SELECT ${count} FROM ballast`));
    deepEqual((await Promise.all(counts)).flat().map(Number), [mib * rowsPerMib, mib * rowsPerMib]);
  }

  /** Power-cycles all members. Returns the next run's refusal, and the `recovery` argument that it prints. */
  async loseAllPower(): Promise<{ said: string; recovery: { from: string; evidence: string } }> {
    await powerCut(this.cluster.names);
    await powerOn(this.cluster.names);
    await this.refresh();
    const said = await this.refused(["up", "--yes", "--skip-preview"]);
    const [, from, evidence] = /recovery: \{ from: "(.*?)", evidence: "(.*?)" \}/.exec(said) ?? [];
    ok(from && evidence, said);
    return { said, recovery: { from, evidence } };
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
