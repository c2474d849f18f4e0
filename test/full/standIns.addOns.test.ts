import { equal, match, rejects } from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { createConnection } from "mysql2/promise";
import { folder } from "../../devcloud";
import { until } from "../devcloud/cloud";
import { change, testAddOns, testRemoval, type Login, type Subject } from "../harness/addOns";
import { servePercona } from "../harness/galera/percona";
import { dumpAsDocumented } from "../harness/movingIn";
import { rowsOf } from "../harness/vertica/client";
import { serveVertica } from "../harness/vertica/fixture";
import { Cluster, numbered } from "../steps/cluster";

let count = 0;
const statementsFor = (database: string) => ({
  create: () => `CREATE TABLE ${database}.t${count++} (id int PRIMARY KEY)`,
  write: () => `INSERT INTO ${database}.t0 VALUES (${count++})`,
  read: () => `SELECT id FROM ${database}.t0`,
});

describe("the optional features on Percona's stand-in", function () {
  const cluster = new Cluster(this, {
    datastore: "galera",
    port: 3306,
    options: async () => ({ vendor: "percona", version: "8.4", packages: await servePercona("8.4") }),
  });
  before(() => (count = 0));
  const subject: Subject = {
    members: numbered(1),
    odd: { user: "o'bü_%", database: "my_sh`öp", password: `pä'ss"\\word; #` },
    metrics: [/^mysql_up 1/m],
    async perform(login, operation) {
      const { addresses, caCertificate: ca } = cluster.access;
      const connection = await createConnection({ host: addresses[0], ...login, ssl: { ca } });
      return connection.query(statementsFor("`my_sh``öp`")[operation]()).finally(() => connection.destroy());
    },
  };
  testAddOns(cluster, subject);
  testRemoval(cluster, subject, async () =>
    (await cluster.runOn("db-1", "mysql -N -B --default-character-set=utf8mb4", "SHOW DATABASES")).split("\n"),
  );

  it("include an endpoint that returns after a restart", async () => {
    const { addresses, password, caCertificate: ca } = cluster.access;
    const host = addresses[0]!.replace(/\d+$/, "200");
    const logIn = async () => {
      (await createConnection({ host, user: "root", password, ssl: { ca }, connectTimeout: 2000 })).destroy();
      return true;
    };
    cluster.arguments = { endpoint: {}, endpointAddress: host };
    match(await cluster.up(cluster.names, { hasEndpoint: true }), /verify-endpoint db-1$/);
    await logIn();
    match(await cluster.up(cluster.names, { restartTrigger: "1" }), /restart db-1/);
    await until("a login through the endpoint", logIn, 15);
    equal(await cluster.up(cluster.names), "");
  });
});

describe("the optional features on Vertica's stand-in", function () {
  const cluster = new Cluster(this, {
    datastore: "vertica",
    port: 5433,
    options: async () => ({ version: "24.4.0-0", deb: await serveVertica("24.4.0-0"), kSafety: 0 }),
  });
  before(() => (count = 0));
  function sql(statement: string, login?: Login) {
    const authorities = join(folder, "authorities.pem");
    writeFileSync(authorities, cluster.access.caCertificate);
    return rowsOf({ ...cluster.access, authorities, ...login }, statement);
  }
  const subject: Subject = {
    members: numbered(1),
    odd: { user: "the_owner", database: "my_shop", password: `pa'ss"\\word; --` },
    perform: (login, operation) => sql(statementsFor("my_shop")[operation](), login),
  };
  testAddOns(cluster, subject);

  it("load a dump as the manual describes", async () => {
    await sql("CREATE SCHEMA shop DEFAULT INCLUDE SCHEMA PRIVILEGES");
    const create = "CREATE TABLE shop.orders (id int, text varchar(20))";
    await cluster.feed("db-1", Buffer.from(`${create}; INSERT INTO shop.orders VALUES (1, 'it''s'); COMMIT;`));
    const login = 'SOURCE=127.0.0.1; vsql() { (cd /; runuser -u dbadmin -- /opt/vertica/bin/vsql "$@"); }';
    const stream = await dumpAsDocumented(cluster, "Vertica", login);
    await cluster.feed("db-1", Buffer.concat([Buffer.from(`DROP TABLE shop.orders; ${create};\n`), stream]));
    equal((await sql("SELECT text FROM shop.orders"))[0]!.text, "it's");
    await sql("DROP SCHEMA shop CASCADE");
  });

  it("keep the tables of a user that is removed", async () => {
    await rejects(
      change(cluster, { users: { web: { access: { my_shop: "write" } } } }),
      /cannot drop a user that owns tables/,
    );
    equal((await sql("SELECT table_name FROM tables")).length, 1);
    await sql("ALTER TABLE my_shop.t0 OWNER TO dbadmin");
    await change(cluster, {});
  });

  testRemoval(cluster, subject, async () =>
    (await sql("SELECT schema_name FROM schemata")).map((row) => row.schema_name as string),
  );
});
