import { deepEqual, equal, match, rejects } from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import execa from "execa";
import { inspectCluster } from "../../cli/status";
import { folder } from "../../devcloud";
import { until } from "../devcloud/cloud";
import { change, scrape, testAddOns, testRemoval, type Login, type Subject } from "../harness/addOns";
import { driverOf } from "../harness/cassandra/client";
import { packagesOf } from "../harness/cassandra/packages";
import { shortenWaits } from "../harness/cassandra/waits";
import { documentedMove } from "../harness/movingIn";
import { Cluster, numbered } from "../steps/cluster";

describe("the optional features of a Cassandra cluster, on real guests", function () {
  const cluster = new Cluster(this, {
    datastore: "cassandra",
    port: 9042,
    options: async () => ({ racks: ["a"], heap: "400M", ...(await packagesOf("5.0")) }),
  });
  this.timeout("20m");
  before(shortenWaits);
  const odd = { user: `o\`b"ü%`, database: "My_shop", password: ` pä'ss"\\%word ` };
  let count = 0;

  async function cql(
    statement: string,
    { user, password }: Login = { user: "admin", password: cluster.access.password },
  ) {
    const driver = driverOf({ ...cluster.access, dataCenter: "dc1" }, user, password);
    return (await driver.execute(statement).finally(() => driver.shutdown())).rows;
  }

  const subject: Subject = {
    members: numbered(2),
    odd,
    perform(login, operation) {
      const statements = {
        create: () => `CREATE TABLE "My_shop".t${count++} (id int PRIMARY KEY)`,
        write: () => 'INSERT INTO "My_shop".t0 (id) VALUES (1)',
        read: () => 'SELECT id FROM "My_shop".t0',
      };
      return cql(statements[operation](), login);
    },
  };
  testAddOns(cluster, subject);

  it("take a former owner's tables from it", () =>
    rejects(
      subject.perform({ user: odd.user, password: cluster.state.currentPasswords![odd.user]! }, "write"),
      /no MODIFY permission/,
    ));

  it("refuse another replication factor", async () => {
    await rejects(
      change(cluster, { databases: { My_shop: { replication: 1 } } }),
      /My_shop has the factor 2.*remove `replication`/,
    );
    await change(cluster, { databases: { My_shop: {} } });
  });

  it("repair each keyspace within its gc_grace_seconds, and report one that is overdue", async () => {
    const file = "/var/lib/datastore/.repairs.json";
    const problems = async () =>
      (await inspectCluster(cluster.state, {}, () => undefined)).wrong.map(({ what }) => what);
    const schedule = async (name: string) => JSON.parse(await cluster.runOn(name, `cat ${file}`)).keyspaces;
    await cql('ALTER TABLE "My_shop".t0 WITH gc_grace_seconds = 172800');
    equal(await change(cluster, { repairs: true }), "schedule-repairs db-1 db-2");
    // It is the turn of one of the two members.
    const { repairedAt, dueAt, overdueAt } = await until(
      "a repair",
      async () => {
        await Promise.all(
          cluster.names.map((name) => cluster.runOn(name, "systemctl start --no-block datastores-repair")),
        );
        const entries = await Promise.all(cluster.names.map(async (name) => (await schedule(name)).My_shop));
        return entries.find((entry) => entry?.repairedAt);
      },
      120,
    );
    deepEqual([dueAt - repairedAt, overdueAt - repairedAt].map(Math.round), [86_400, 155_520]);
    deepEqual(await problems(), []);
    await cluster.runOn(
      "db-1",
      `systemctl stop datastores-repair; echo '{"keyspaces": {"My_shop": {"since": 0, "overdueAt": 1}}}' >${file}
systemctl start datastores-measure-slow`,
    );
    match((await problems()).join(), /the repair of My_shop on db-1 is overdue/);
    match(await scrape(cluster, cluster.access.addresses[0]!), /^datastores_repair_overdue 1/m);
    await cluster.runOn("db-1", "systemd-run --quiet --unit=now python3 -B /etc/datastores/repairs/repairs.py now");
    await until("the repair", async () => (await problems()).length === 0, 120);
  });

  it("load a dump as the manual describes", async () => {
    for (const keyspace of ["old_shop", "shop"]) {
      await cql(`CREATE KEYSPACE ${keyspace} WITH replication = {'class': 'NetworkTopologyStrategy', 'dc1': 2}`);
      await cql(`CREATE TABLE ${keyspace}.orders (id int PRIMARY KEY, text text)`);
    }
    await cql(`INSERT INTO old_shop.orders (id, text) VALUES (1, 'Zoë''s, "x"')`);
    const { addresses, password, caCertificate } = cluster.access;
    const source = {
      contactPoints: addresses,
      localDataCenter: "dc1",
      keyspace: "old_shop",
      credentials: { username: "admin", password },
      sslOptions: { ca: caCertificate },
    };
    const files = {
      "outputs.json": JSON.stringify({ ...cluster.access, dataCenter: "dc1" }),
      "source.json": JSON.stringify(source),
      "copy.mjs": documentedMove("Cassandra"),
    };
    for (const [name, text] of Object.entries(files)) writeFileSync(join(folder, name), text);
    await execa("node", ["copy.mjs"], { cwd: folder, timeout: 60_000 });
    equal((await cql("SELECT text FROM shop.orders"))[0]!.text, `Zoë's, "x"`);
  });

  testRemoval(cluster, subject, async () =>
    (await cql("SELECT keyspace_name FROM system_schema.keyspaces")).map((row) => row.keyspace_name as string),
  );
});
