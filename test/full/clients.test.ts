import { deepEqual, equal, match, notEqual } from "node:assert/strict";
import { createHash } from "node:crypto";
import { mkdtempSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import execa from "execa";
import { buildConnectionStrings, type ConnectionStrings } from "../../components/galera";
import { newAuthority } from "../../provider/security/certificates";
import { loopback, type Loopback } from "../provider/datastores/galera/loopback";
import { Lab, until } from "../provider/datastores/redis/lab";
import { codeOf, page } from "./clientsPage";
import { drivers } from "./drivers";

const password = "p@ss/w?rd %41#\"'\\ü:&=+;€";

/** Code that is appended to the page's examples. It writes rows and prints each one once it is acknowledged. */
const rows = 40;
const galera = {
  js: `for (let row = 0; row < ${rows}; row++) {
  await transaction((connection) => connection.query("INSERT INTO things (name) VALUES (?)", [row]));
  console.log(row);
  await sleep(200);
}
process.exit();
`,
  python: `for row in range(${rows}):
    transaction(lambda connection: connection.execute(text("INSERT INTO things (name) VALUES (:name)"), {"name": str(row)}))
    print(row, flush=True)
    time.sleep(0.2)
`,
  java: `class Trial {
  public static void main(String[] args) throws Exception {
    Orders.main(args);
    var orders = new Orders();
    for (int row = 0; row < ${rows}; row++) {
      var statement = "INSERT INTO things (name) VALUES (" + row + ")";
      orders.transaction((connection) -> connection.createStatement().execute(statement));
      System.out.println(row);
      Thread.sleep(200);
    }
    System.exit(0);
  }
}
`,
};
/** Code that is appended instead: a transaction that changes a row, prints `held`, and commits a moment later. */
const held = {
  js: `await transaction(async (connection) => {
  await connection.query("UPDATE things SET id = id + 1000 WHERE name = 'a lamp'");
  console.log("held");
  await sleep(1500);
});
process.exit();
`,
  python: `def change(connection):
    connection.execute(text("UPDATE things SET id = id + 1000 WHERE name = 'a lamp'"))
    print("held", flush=True)
    time.sleep(1.5)
transaction(change)
`,
  java: `class Trial {
  public static void main(String[] args) throws Exception {
    Orders.main(args);
    new Orders().transaction((connection) -> {
      connection.createStatement().execute("UPDATE things SET id = id + 1000 WHERE name = 'a lamp'");
      System.out.println("held");
      try { Thread.sleep(1500); } catch (InterruptedException error) { throw new IllegalStateException(error); }
    });
    System.exit(0);
  }
}
`,
};
const redis = {
  js: `import { setTimeout as sleep } from "node:timers/promises";
for (let row = 0; row < ${rows}; row++) {
  await redis.set(\`row:\${row}\`, row);
  console.log(row);
  await sleep(200);
}
process.exit();
`,
  python: `import time
for row in range(${rows}):
    redis.set(f"row:{row}", row)
    print(row, flush=True)
    time.sleep(0.2)
`,
  java: `class Trial {
  public static void main(String[] args) throws Exception {
    Sessions.main(args);
    var sessions = new Sessions();
    for (int row = 0; row < ${rows}; row++) {
      var key = "row:" + row;
      sessions.command((redis) -> redis.set(key, "there"));
      System.out.println(row);
      Thread.sleep(200);
    }
    System.exit(0);
  }
}
`,
};
/** Programs that read a URL from a file and print `here` if it leads to a server. */
const urls = {
  "`mysql2`": [
    "js",
    `import { readFileSync } from "node:fs";
import mysql from "mysql2/promise";
const connection = await mysql.createConnection(readFileSync("url", "utf8"));
const [[{ answer }]] = await connection.query("SELECT 'here' AS answer");
console.log(answer);
await connection.end();
`,
  ],
  "`mariadb`": [
    "js",
    `import { readFileSync } from "node:fs";
import * as mariadb from "mariadb";
const connection = await mariadb.createConnection(readFileSync("url", "utf8"));
const [{ answer }] = await connection.query("SELECT 'here' AS answer");
console.log(answer);
await connection.end();
`,
  ],
  "SQLAlchemy with PyMySQL": [
    "python",
    `from sqlalchemy import create_engine, text
with create_engine(open("url").read()).connect() as connection:
    print(connection.execute(text("SELECT 'here'")).scalar())
`,
  ],
  "MariaDB Connector/J": [
    "java",
    `import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.File;
import java.nio.file.*;
import java.sql.*;
public class Trial {
  public static void main(String[] args) throws Exception {
    var password = new ObjectMapper().readTree(new File("outputs.json")).get("rootPassword").asText();
    try (var connection = DriverManager.getConnection(Files.readString(Path.of("url")), "root", password)) {
      var answers = connection.createStatement().executeQuery("SELECT 'here'");
      answers.next();
      System.out.println(answers.getString(1));
    }
  }
}
`,
  ],
  ioredis: [
    "js",
    `import { readFileSync } from "node:fs";
import { Cluster } from "ioredis";
const { password } = JSON.parse(readFileSync("outputs.json", "utf8"));
const redis = new Cluster([readFileSync("url", "utf8")], { redisOptions: { password, tls: {} }, clusterRetryStrategy: () => null });
redis.on("error", () => undefined);
for (const key of ["a", "b", "c", "here"]) await redis.set(key, key);
console.log(await redis.get("here"));
redis.disconnect();
`,
  ],
  "node-redis": [
    "js",
    `import { readFileSync } from "node:fs";
import { createCluster } from "redis";
const { password } = JSON.parse(readFileSync("outputs.json", "utf8"));
const redis = createCluster({ rootNodes: [{ url: readFileSync("url", "utf8") }], defaults: { password, socket: { tls: true } } });
redis.on("error", () => undefined);
await redis.connect();
for (const key of ["a", "b", "c", "here"]) await redis.set(key, key);
console.log(await redis.get("here"));
redis.destroy();
`,
  ],
  "redis-py": [
    "python",
    `from redis.cluster import RedisCluster
redis = RedisCluster.from_url(open("url").read(), ssl_ca_certs="ca.pem", decode_responses=True)
for key in ["a", "b", "c", "here"]: redis.set(key, key)
print(redis.get("here"))
`,
  ],
  Lettuce: [
    "java",
    `import io.lettuce.core.SslOptions;
import io.lettuce.core.cluster.*;
import java.io.File;
import java.nio.file.*;
public class Trial {
  public static void main(String[] args) throws Exception {
    var client = RedisClusterClient.create(Files.readString(Path.of("url")));
    client.setOptions(ClusterClientOptions.builder().sslOptions(SslOptions.builder().trustManager(new File("ca.pem")).build()).build());
    var redis = client.connect().sync();
    for (var key : new String[] { "a", "b", "c", "here" }) redis.set(key, key);
    System.out.println(redis.get("here"));
    System.exit(0);
  }
}
`,
  ],
} as const;
type Language = keyof typeof galera;
const languages: Language[] = ["js", "python", "java"];

/** A working folder for the programs, with the stack outputs and the client libraries. */
class Desk {
  readonly folder = mkdtempSync(join(tmpdir(), "clients-of-databases-"));

  constructor(
    private readonly clients: string,
    outputs: object,
  ) {
    symlinkSync(join(clients, "node_modules"), join(this.folder, "node_modules"));
    writeFileSync(join(this.folder, "outputs.json"), JSON.stringify(outputs), { mode: 0o600 });
  }

  /** Starts a program; the last class of one in Java has its `main`. */
  start(language: Language, code: string, env = {}): execa.ExecaChildProcess {
    const options = {
      cwd: this.folder,
      timeout: 120_000,
      env: { PYTHONPATH: join(this.clients, "python"), ...env },
      all: true,
      reject: false,
    };
    if (language === "js") {
      writeFileSync(join(this.folder, "clients.mjs"), code);
      return execa("node", ["clients.mjs"], options);
    }
    if (language === "python") {
      writeFileSync(join(this.folder, "clients.py"), code);
      return execa("python3", ["clients.py"], options);
    }
    const [, name = ""] = /public class (\w+)/.exec(code)!;
    const path = `${join(this.clients, "java")}/*`;
    writeFileSync(join(this.folder, `${name}.java`), code);
    execa.sync("javac", ["-cp", path, `${name}.java`], { cwd: this.folder });
    return execa("java", ["-cp", `${this.folder}:${path}`, "Trial"], options);
  }

  /** Fails unless a client connects with this URL, and only with the right CA certificate. */
  async takes(client: keyof typeof urls, url: string, caCertificate: string): Promise<void> {
    const [language, code] = urls[client];
    writeFileSync(join(this.folder, "url"), url, { mode: 0o600 });
    const answer = async (certificate: string) => {
      writeFileSync(join(this.folder, "ca.pem"), certificate);
      return this.start(language, code, { NODE_EXTRA_CA_CERTS: "ca.pem" });
    };
    const { stdout, all } = await answer(caCertificate);
    equal(stdout, "here", all);
    const refused = await answer((await newAuthority("another")).certificate);
    notEqual(refused.exitCode, 0, "it takes any server");
    match(refused.all!, /certificate|PKIX|startup nodes|root nodes/i);
  }

  remove = (): void => rmSync(this.folder, { recursive: true, force: true });
}

/** Calls `happens` once the program has printed `line`, waits for the program to end, and returns its output lines. */
async function goesOn(
  program: execa.ExecaChildProcess,
  line: string,
  happens: () => Promise<unknown>,
): Promise<string[]> {
  let told = "";
  let happened: Promise<unknown> | undefined;
  program.stdout!.on("data", (text: Buffer) => {
    told += text.toString();
    if (told.split("\n").includes(line)) happened ??= happens();
  });
  const { exitCode, all } = await program;
  await happened;
  equal(exitCode, 0, all);
  return told.trim().split("\n");
}

/** Tests the examples in the docs with third-party clients and real servers. */
describe("docs/clients.md", function () {
  this.timeout("10m");
  const all = Array.from({ length: rows }, (_, row) => `${row}`);

  describe("Galera", () => {
    const members = ["orders-1", "orders-2", "orders-3"];
    let cluster: Loopback;
    let desk: Desk;

    before(async () => {
      const clients = await drivers();
      cluster = await loopback(members);
      for (const name of members) await cluster.start(name);
      const sha1 = (data: string | Buffer) => createHash("sha1").update(data).digest();
      await cluster.sql(
        "orders-1",
        `GRANT ALL PRIVILEGES ON *.* TO root@'%' IDENTIFIED VIA mysql_native_password USING '*${sha1(sha1(password)).toString("hex")}' REQUIRE SSL;
        CREATE DATABASE shop; CREATE TABLE shop.things (id INT AUTO_INCREMENT PRIMARY KEY, name TEXT);`,
      );
      const endpoints = members.map(cluster.endpoint);
      desk = new Desk(clients, {
        endpoints,
        rootPassword: password,
        caCertificate: cluster.caCertificate,
        connectionStrings: buildConnectionStrings(endpoints, password),
      });
    });

    after(async () => {
      desk?.remove();
      await cluster?.end();
    });

    const table = [...page.matchAll(/^\| (.*?) \| `\$\{(\w+)\}(.*?)` \|/gm)].map(
      ([, client, kind, rest]) =>
        ({ client, kind, rest }) as { client: keyof typeof urls; kind: keyof ConnectionStrings; rest: string },
    );
    it("has a URL for each kind of client", () =>
      deepEqual(table.map(({ kind }) => kind).sort(), Object.keys(buildConnectionStrings([], "")).sort()));
    for (const { client, kind, rest } of table)
      it(`${client} accepts its URL and verifies the server`, () =>
        desk.takes(
          client,
          `${buildConnectionStrings(members.map(cluster.endpoint), password)[kind]}${rest}`,
          cluster.caCertificate,
        ));

    /** Isolates a member from the others, or reconnects it. An isolated member still answers clients. */
    const isolate = (member: string, isolated: 0 | 1) =>
      cluster.sql(member, `SET GLOBAL wsrep_provider_options = "gmcast.isolate=${isolated}"`).then(() => undefined);
    const status = (member: string, name: string) => cluster.sql(member, `SHOW STATUS LIKE '${name}'`);
    /** Waits until orders-1 has rejoined. The other members notice its absence before it does. */
    const isIn = () =>
      until("orders-1 to be in again", async () => {
        const observed = [
          await status("orders-3", "wsrep_cluster_size"),
          await status("orders-1", "wsrep_local_state_comment"),
        ].join("");
        return /size\t3\n.*\tSynced/.test(observed) || observed;
      });
    const failures = {
      hangs: {
        fail: async () => cluster.signal("orders-1", "SIGSTOP"),
        mend: async () => {
          cluster.signal("orders-1", "SIGCONT");
          await isIn();
        },
      },
      crashes: { fail: () => cluster.crash("orders-1"), mend: () => cluster.start("orders-1") },
      "is cut off": { fail: () => isolate("orders-1", 1), mend: () => isolate("orders-1", 0).then(isIn) },
    };
    for (const language of languages)
      it(`in ${language}: retries a transaction that conflicts with one on another member`, async () => {
        await cluster.sql("orders-3", "DELETE FROM shop.things");
        const program = desk.start(language, `${codeOf("Galera", language)}${held[language]}`);
        const other = () => cluster.sql("orders-2", "UPDATE shop.things SET id = id + 5000 WHERE name = 'a lamp'");
        deepEqual(await goesOn(program, "held", other), ["held", "held"]);
        equal(Number(await cluster.sql("orders-3", "SELECT id > 6000 FROM shop.things")), 1, "both have changed it");
      });

    const programs = languages.map((language) => ({
      name: language as string,
      language,
      code: `${codeOf("Galera", language)}${galera[language]}`,
    }));
    // The page says what to change.
    const [, line = ""] = /^This example uses `mysql2`.*`(import .*?)`/m.exec(page)!;
    programs.push({
      name: "js with mariadb",
      language: "js",
      code: programs[0]!.code.replace('import mysql from "mysql2/promise"', line),
    });
    for (const { name, language, code } of programs)
      for (const [failure, { fail, mend }] of Object.entries(failures))
        it(`in ${name}: keeps acknowledged writes when the member that receives them ${failure}`, async () => {
          await cluster.sql("orders-3", "DELETE FROM shop.things");
          const told = await goesOn(desk.start(language, code), "5", fail);
          deepEqual(
            told.filter((each) => /^\d+$/.test(each)),
            all,
            told.join("\n"),
          );
          const there = (await cluster.sql("orders-3", "SELECT name FROM shop.things ORDER BY id")).trim().split("\n");
          deepEqual([...new Set(there)], ["a lamp", ...all]);
          await mend();
        });
  });

  describe("Redis and Valkey", () => {
    let lab: Lab;
    let desk: Desk;

    before(async () => {
      const clients = await drivers();
      lab = await Lab.cluster({ members: ["db-1-1", "db-1-2", "db-2-1", "db-2-2", "db-3-1", "db-3-2"] });
      for (const { name } of lab.members) await lab.ask(name, "ACL", "SETUSER", "default", `>${password}`);
      desk = new Desk(clients, {
        endpoints: lab.members.map(({ address }) => `${address}:6379`),
        password,
        caCertificate: lab.authority.certificate,
      });
    });

    after(async () => {
      desk?.remove();
      await lab?.end();
    });

    for (const client of ["ioredis", "node-redis", "redis-py", "Lettuce"] as const)
      it(`${client} accepts connectionString and verifies the server`, () =>
        desk.takes(
          client,
          `rediss://default:${encodeURIComponent(password)}@${lab.members[0]!.address}:6379`,
          lab.authority.certificate,
        ));

    for (const [index, language] of languages.entries()) {
      const code = `${codeOf("Redis and Valkey", language)}${redis[language]}`;
      const name = `db-${index + 1}-1`;
      it(`in ${language}: keeps acknowledged writes when a primary hangs`, async () => {
        deepEqual(await goesOn(desk.start(language, code), "5", async () => void lab.signal(name, "SIGSTOP")), all);
        lab.signal(name, "SIGCONT");
        await lab.settled();
      });

      it(`in ${language}: keeps acknowledged writes when a primary crashes`, async () => {
        const primary = (await lab.info(name, "replication")).role === "master" ? name : `db-${index + 1}-2`;
        deepEqual(await goesOn(desk.start(language, code), "5", () => lab.stop(primary)), all);
        await lab.start(primary);
        await lab.settled();
      });
    }
  });
});
