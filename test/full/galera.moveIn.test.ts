import { deepEqual, equal, match, ok, rejects } from "node:assert/strict";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import execa from "execa";
import { createConnection, type Connection } from "mysql2/promise";
import { runMoveCommand, type MoveCommand } from "../../cli/moveIn";
import { hostAddress } from "../../devcloud";
import { newAuthority, newLeafCertificate } from "../../provider/security/certificates";
import { releases, unpackMySql } from "../../tools/mysql";
import { until } from "../devcloud/cloud";
import { Writer } from "../harness/writer";
import { absent, Cluster, numbered } from "../steps/cluster";

const password = `the s'ource"s \\ #password`;
const accountsSql = (
  plugin: string,
) => `CREATE USER mover IDENTIFIED ${plugin} BY '${password.replace(/['\\]/g, "\\$&")}';
GRANT ALL ON *.* TO mover;
CREATE USER app IDENTIFIED ${plugin} BY 'app-password';
GRANT INSERT ON shop.* TO app;
`;

const moves = [
  { title: "MariaDB 10.11", image: "debian-12", version: "10.11" },
  { title: "MySQL 8.0", image: "debian-13", version: "11.8" },
];

for (const { title, image, version } of moves)
  describe(`moving ${title} into a Galera cluster of ${version}, on real guests`, function () {
    const isMariaDb = title.startsWith("MariaDB");
    // These run before the guests' network is removed, where a client would wait for good.
    const cleanUps: (() => unknown)[] = [];
    after(async () => {
      for (const cleanUp of cleanUps.reverse()) await cleanUp();
    });
    const cluster = new Cluster(this, {
      datastore: "galera",
      port: 3306,
      image,
      options: async () => ({ vendor: "mariadb", version }),
    });
    const sql = (statements: string, name = "db-2") =>
      cluster.runOn(name, "mariadb -N -B", `SET wsrep_sync_wait = 1; ${statements}`);

    async function startMariaDb() {
      const { address } = await cluster.boot("source");
      const authority = await newAuthority("source");
      const { certificate, key } = await newLeafCertificate(authority, "source", address);
      await cluster.runOn("source", "cat >/etc/source.pem; chmod 644 /etc/source.pem", `${certificate}\n${key}`);
      const options = `[mysqld]\nbind_address = 0.0.0.0\nlog_bin\nserver_id = 1\nssl_cert = /etc/source.pem\nssl_key = /etc/source.pem\n`;
      await cluster.runOn(
        "source",
        "mkdir -p /etc/mysql/mariadb.conf.d; cat >/etc/mysql/mariadb.conf.d/99-source.cnf",
        options,
      );
      await cluster.runOn(
        "source",
        "systemd-run --quiet --unit=install sh -c 'apt-get update && apt-get install -y --no-install-recommends mariadb-server'",
      );
      await until(
        "the source",
        async () => (await cluster.runOn("source", "systemctl is-active install || true")) === "inactive",
        180,
      );
      await cluster.runOn("source", "mariadb", accountsSql(""));
      return { host: address, port: 3306, caCertificate: authority.certificate };
    }

    async function startMySql() {
      const base = join(await unpackMySql(releases["8.0"]!, console.log), "usr/lib/conda");
      const folder = mkdtempSync(join(tmpdir(), "source-"));
      const source = { host: hostAddress(), port: 33_306 };
      const flags = [
        "--no-defaults",
        "--user=root",
        `--basedir=${base}`,
        `--datadir=${folder}/data`,
        "--character-set-server=utf8mb4",
      ];
      writeFileSync(join(folder, "init.sql"), accountsSql("WITH mysql_native_password"));
      await execa(`${base}/bin/mysqld`, [...flags, "--initialize-insecure"]);
      const network = [
        `--bind-address=${source.host}`,
        `--port=${source.port}`,
        `--socket=${folder}/socket`,
        "--mysqlx=OFF",
        "--skip-name-resolve",
      ];
      const server = execa(
        `${base}/bin/mysqld`,
        [...flags, ...network, `--init-file=${folder}/init.sql`, "--binlog-format=MIXED"],
        { reject: false },
      );
      cleanUps.push(async () => {
        server.kill("SIGKILL");
        await server;
        rmSync(folder, { recursive: true });
      });
      return source;
    }

    it("creates the cluster", async () => void (await cluster.up(numbered(2))));

    if (isMariaDb)
      it("refuses MySQL 8.0, whose log this version cannot read", async () => {
        const login = { ...(await startMySql()), user: "mover", password };
        const admin = await until("a login", () => createConnection(login));
        await admin.query("SET GLOBAL binlog_format = ROW").finally(() => admin.destroy());
        await rejects(
          runMoveCommand(cluster.state, "start", () => undefined, login),
          /use a cluster with `version: "11.8"`/,
        );
      });

    let source: { host: string; port: number }, admin: Connection, writer: Writer;
    const move = (command: MoveCommand, login = {}) =>
      runMoveCommand(cluster.state, command, () => undefined, { ...source, user: "mover", password, ...login });

    it(`refuses what it cannot copy, until that is corrected`, async () => {
      source = await (isMariaDb ? startMariaDb() : startMySql());
      admin = await until("a login", () =>
        createConnection({ host: source.host, port: source.port, user: "mover", password, multipleStatements: true }),
      );
      cleanUps.push(() => admin.destroy());
      await admin.query(`CREATE DATABASE shop COLLATE utf8mb4_general_ci; USE shop;
        CREATE TABLE orders (id INT PRIMARY KEY, at TIMESTAMP DEFAULT CURRENT_TIMESTAMP); CREATE TABLE old (id INT) ENGINE=MyISAM;
        CREATE TABLE \`it'ems\` (id INT AUTO_INCREMENT PRIMARY KEY, text VARCHAR(20), bytes BLOB, price DOUBLE);
        INSERT INTO \`it'ems\` (text, bytes, price) VALUES ('😀', RANDOM_BYTES(1000), 0.1), (NULL, NULL, 1e20);
        ${"INSERT INTO `it'ems` (text, bytes, price) SELECT text, RANDOM_BYTES(500), RAND() FROM `it'ems`;".repeat(16)}`);
      await rejects(move("start", { password: "a wrong password" }), /cannot log in to the source/);
      await rejects(move("start"), /without a binary log of rows.*MIXED/);
      await admin.query("SET GLOBAL binlog_format = ROW, SESSION binlog_format = ROW");
      await rejects(move("start"), /MyISAM.*shop\.old/);
      await admin.query("ALTER TABLE old ENGINE=InnoDB");
      await rejects(move("start"), /without a primary key.*shop\.old/);
      await admin.query("ALTER TABLE old ADD PRIMARY KEY (id)");
      await sql("CREATE DATABASE IF NOT EXISTS shop; CREATE TABLE shop.mine (id INT PRIMARY KEY)");
      await rejects(move("start"), /a cluster that has tables.*shop\.mine/);
      await sql("DROP DATABASE shop");
    });

    if (isMariaDb)
      it("refuses a source whose certificate another authority signed", async () => {
        // From here on, the source rejects a connection of the move without TLS.
        await admin.query("ALTER USER mover REQUIRE SSL");
        const { certificate: caCertificate } = await newAuthority("another");
        await rejects(move("start", { caCertificate }), /cannot log in to the source.*certificate/s);
      });

    it(`copies the data under writes, and notices a row that differs`, async function () {
      this.timeout("20m");
      await admin.query("CREATE TABLE bulk (id INT PRIMARY KEY, text VARCHAR(1000))");
      if (isMariaDb)
        for (let id = 0; id < 2_000_000; id += 100_000)
          await admin.query(`INSERT INTO bulk SELECT ${id} + seq, REPEAT(MD5(${id} + seq), 31) FROM seq_1_to_100000`);
      const app = await createConnection({
        host: source.host,
        port: source.port,
        user: "app",
        password: "app-password",
      });
      writer = new Writer({
        put: async (id) => void (await app.query(`INSERT INTO shop.orders (id) VALUES (${id})`)),
        failed: () => undefined,
        end: () => app.destroy(),
      });
      cleanUps.push(() => writer.end());
      const { phase, detail } = await move("start");
      deepEqual([phase, detail], ["ready", "4 tables have the same checksums"]);
      await sql("UPDATE shop.`it'ems` SET text = '' WHERE id = 2");
      match((await move("start")).detail, /differ from the source: shop\.it'ems\./);
      await rejects(move("finish"), /have not been found equal/);
      await sql("UPDATE shop.`it'ems` SET text = NULL WHERE id = 2");
      if (isMariaDb) await admin.query("CREATE USER later");
      await cluster.runOn("db-1", "systemctl restart mariadb");
      equal((await move("start")).phase, "ready");
    });

    it("fetches the source's log again if its copy on the member is damaged", async () => {
      await sql("STOP SLAVE SQL_THREAD; DO SLEEP(1); STOP SLAVE", "db-1");
      await cluster.runOn("db-1", "truncate -s -5 $(ls /var/lib/datastore/mysql/*relay-bin.0* | tail -n 1)");
      await sql("FLUSH LOCAL RELAY LOGS; START SLAVE; DO SLEEP(2)", "db-1");
      match((await move("status")).detail, /Relay log read failure/);
      equal((await move("start")).phase, "ready");
    });

    it(`switches over within 30 s, with every acknowledged write on every member`, async () => {
      await rejects(move("finish"), /SET GLOBAL read_only = ON/);
      const began = Date.now();
      await admin.query("SET GLOBAL read_only = ON");
      equal((await move("finish")).phase, "finished");
      const seconds = (Date.now() - began) / 1000;
      await writer.end();
      console.log(`        writes stopped for ${seconds} s; ${writer.soFar().length} writes during the move`);
      ok(seconds < 30);
      for (const name of cluster.names)
        deepEqual(absent(writer.soFar(), (await sql("SELECT id FROM shop.orders", name)).split("\n").map(Number)), []);
      for (const name of cluster.names)
        equal(
          await sql("SHOW SLAVE STATUS; SELECT User FROM mysql.user WHERE User IN ('later', 'app')", name),
          isMariaDb ? "later" : "",
        );
      equal(
        await cluster.runOn(
          "db-1",
          "grep -rlF '#password' /etc /var/lib/datastore/.move-in /var/lib/datastore/mysql/*.info 2>/dev/null || true",
        ),
        "",
      );
      await sql("DROP DATABASE shop; DROP USER IF EXISTS later");
      equal(await cluster.up(numbered(2)), "");
    });
  });
