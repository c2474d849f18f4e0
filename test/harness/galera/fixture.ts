import { deepEqual, equal } from "node:assert/strict";
import { join } from "node:path";
import { Fixture, until, type Lost } from "../fixture";
import type { Database } from "../writer";
import { mariadb, type Vendor } from "../../../provider/datastores/galera/vendors/vendor";
import { Client } from "./client";

/** A member's wsrep status variables, by name. */
export type Wsrep = Record<string, string | undefined>;

/** The cluster `orders` of the program beside this file. */
export class GaleraFixture extends Fixture {
  private writing: Client | undefined;

  constructor(
    suite: Mocha.Suite,
    /** The unit and the client of the members' servers. */
    private readonly vendor: Pick<Vendor, "unit" | "client" | "verify"> = mariadb,
  ) {
    super(suite, { program: join(__dirname, "program"), cluster: "orders", model: join(__dirname, "compared") });
  }

  async wsrep(name: string): Promise<Wsrep> {
    return Object.fromEntries(
      (await this.cluster.sql(name, "SHOW GLOBAL STATUS LIKE 'wsrep_%'")).split("\n").map((row) => row.split("\t")),
    );
  }

  override told(name: string, text: string, unit = `-u ${this.vendor.unit}`): Promise<number> {
    return super.told(name, text, unit);
  }

  /** Returns the systemd invocation ID of each member's server, which changes at a restart. */
  async starts(names = this.cluster.names): Promise<Record<string, string>> {
    const started = async (name: string) => [
      name,
      await this.cluster.guest(name).probe(`systemctl show -P InvocationID ${this.vendor.unit}`),
    ];
    return Object.fromEntries(await Promise.all(names.map(started))) as Record<string, string>;
  }

  /** Returns a member's values of these global variables. */
  settings(name: string, ...variables: string[]): Promise<string> {
    return this.cluster.sql(name, `SELECT ${variables.map((variable) => `@@GLOBAL.${variable}`).join(", ")}`);
  }

  /** Identifies each member's tablespace file. A full state transfer recreates it; an incremental one does not. */
  async tablespaces(): Promise<Record<string, string>> {
    const stat = async (name: string) => [
      name,
      await this.cluster.guest(name).probe("stat -c %i:%.9W /var/lib/datastore/mysql/ibdata1"),
    ];
    return Object.fromEntries(await Promise.all(this.cluster.names.map(stat))) as Record<string, string>;
  }

  /** Returns the members that have received a full state transfer since `before` was recorded. */
  async gotAllAnew(before: Record<string, string>): Promise<string[]> {
    const now = await this.tablespaces();
    return Object.keys(now).filter((name) => now[name] !== before[name]);
  }

  /** Asserts that the cluster has exactly these members, all Synced and with the same view. */
  async whole(names: string[]): Promise<void> {
    await this.again();
    deepEqual(this.cluster.names, names);
    await this.settled();
    const views = await Promise.all(names.map((name) => this.wsrep(name)));
    for (const { wsrep_cluster_size, wsrep_cluster_status, wsrep_local_state_comment } of views)
      deepEqual(
        [wsrep_cluster_size, wsrep_cluster_status, wsrep_local_state_comment],
        [String(names.length), "Primary", "Synced"],
      );
    equal(new Set(views.map((view) => `${view.wsrep_cluster_state_uuid}/${view.wsrep_cluster_conf_id}`)).size, 1);
  }

  /** A member counts in the cluster's size before it is Synced, when it comes back by itself. */
  protected override readonly settled = (): Promise<void> =>
    until("all members to be Synced", async () =>
      (await Promise.all(this.cluster.names.map((name) => this.wsrep(name)))).every(
        ({ wsrep_local_state_comment }) => wsrep_local_state_comment === "Synced",
      ),
    );

  /** Returns whether a member accepts this password. */
  async letsIn(name: string, password: string): Promise<boolean> {
    const answer = await this.cluster
      .guest(name)
      .probe(
        `${this.vendor.client} --defaults-file=/dev/stdin --ssl-ca=/etc/mysql/datastore/ca.pem ${this.vendor.verify} -N -B -h ${name} -e 'SELECT 1' 2>&1 || true`,
        `[client]\nuser=root\npassword="${password}"\n`,
      );
    if (answer.trim() !== "1" && !answer.includes("Access denied")) throw new Error(`${name} says ${answer}`);
    return answer.trim() === "1";
  }

  /** Makes the client use this password from its next connection on. */
  changeOver(password: string): void {
    this.writing!.changeOver(password);
  }

  /** The member that the client writes to. */
  get written(): string {
    const address = this.writing!.to.split(":")[0];
    return this.cluster.names.find((name) => this.cluster.address(name) === address)!;
  }

  /** Makes the client trust the current CAs from its next connection on, and returns them. */
  async trust(): Promise<string> {
    const { caCertificate } = await this.outputs<{ caCertificate: string }>();
    this.writing!.trust(caCertificate);
    return caCertificate;
  }

  protected override async client(): Promise<Database> {
    const {
      endpoints,
      rootPassword: password,
      caCertificate,
    } = await this.outputs<{ endpoints: string[]; rootPassword: string; caCertificate: string }>();
    return (this.writing = await Client.start({ endpoints, password, caCertificate }));
  }

  protected override async lostOf(acknowledged: number[]): Promise<Lost[]> {
    const each = await Promise.all(
      this.cluster.names.map(async (name) => {
        const ids = new Set(
          (await this.cluster.sql(name, "SET SESSION wsrep_sync_wait=1; SELECT id FROM written.rows_"))
            .split("\n")
            .map(Number),
        );
        return acknowledged.filter((id) => !ids.has(id)).map((id) => ({ id, on: name }));
      }),
    );
    return each.flat();
  }
}
