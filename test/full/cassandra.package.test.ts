import { deepEqual, equal, match } from "node:assert/strict";
import { guestImage } from "../../devcloud/image";
import { detectMirror } from "../../devcloud/mirror";
import { cassandraRepository, releases } from "../../tools/cassandra";
import { Debian } from "../support/debian";
import { inOrder } from "../support/inOrder";
import { until } from "../devcloud/cloud";

const [old, next] = releases;
const apt = "apt-get -q -y --no-install-recommends install";

/** The tests depend on their order. */
describe("the package `cassandra` in a Debian 12", function () {
  this.timeout("10m");
  inOrder(this);
  let debian: Debian;

  before(async function () {
    if (process.getuid?.() !== 0) this.skip();
    const { folder, key, suite } = await cassandraRepository("5.0", console.log);
    debian = await Debian.open(await guestImage("debian-12", console.log), folder);
    await debian.run("install -d /etc/apt/keyrings; cat >/etc/apt/keyrings/cassandra.asc", key);
    await debian.run("cat >/etc/apt/apt.conf.d/90fetching", (await detectMirror()).fetching.join("\n"));
    const source = `deb [signed-by=/etc/apt/keyrings/cassandra.asc] file:/srv ${suite} main`;
    await debian.run(`echo '${source}' >/etc/apt/sources.list.d/cassandra.list`);
    await debian.fetch(`apt-get -q update && ${apt} --download-only cassandra=${old}`);
  });
  after(() => debian?.end());

  const up = () =>
    until(
      "the node to be up",
      async () => /^UN +127\.0\.0\.1 /m.test(await debian.run("sleep 2; nodetool status")),
      240,
    );
  const install = (version: string) =>
    debian.run(`MAX_HEAP_SIZE=256M ${apt} -o Dpkg::Options::=--force-confold cassandra=${version}`);
  const restart = () => debian.run("MAX_HEAP_SIZE=256M /etc/init.d/cassandra restart");
  const cql = (statements: string, options = "") => debian.run(`cqlsh ${options}`, statements);

  it("starts the server once it is installed, as the user cassandra", async () => {
    await install(old);
    await up();
    equal(await debian.run("ps -o user= -p $(cat /run/cassandra/cassandra.pid)"), "cassandra");
    match(await debian.run("/etc/init.d/cassandra status"), /is running/);
  });

  it("has a cqlsh that prints what Apache's does", async () => {
    await cql(`CREATE KEYSPACE shop WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 1};
USE shop; CREATE TABLE things (id int PRIMARY KEY, name text, price double, tags list<text>, stock map<text, int>);
BEGIN BATCH
  INSERT INTO things (id, name, price, tags, stock) VALUES (1, 'it''s; a "cup"', 2.5, ['new', 'b''s'], {'x': 1, 'y': 2});
  INSERT INTO things (id, name) VALUES (2, 'größe'); -- a comment; with an end
APPLY BATCH;`);
    equal(
      await debian.run(
        "cqlsh -e 'SELECT id, name, price, stock, tags FROM shop.things; SELECT id FROM shop.things WHERE id = 3'",
      ),
      `
 id | name          | price | stock            | tags
----+---------------+-------+------------------+-----------------
  1 | it's; a "cup" |   2.5 | {'x': 1, 'y': 2} | ['new', 'b''s']
  2 |         größe |  null |             null |            null

(2 rows)

 id
----


(0 rows)`,
    );
  });

  it("reports errors on standard error and in its exit status", async () => {
    const { stdout, stderr, exitCode } = await debian.try("cqlsh", "SELECT * FROM shop.nothing;\nCONSISTENCY;");
    deepEqual([stdout, exitCode], ["Current consistency level is ONE.", 2]);
    match(stderr, /^<stdin>:2:InvalidRequest: .*nothing/);
    const refused = await debian.try("cqlsh --connect-timeout=2 127.0.0.1 9999");
    deepEqual([refused.stdout, refused.exitCode], ["", 1]);
    match(refused.stderr, /^Connection error: .*9999/);
  });

  it("logs in with a credentials file only if other users cannot read it", async () => {
    await debian.run("echo 'authenticator: PasswordAuthenticator' >>/etc/cassandra/cassandra.yaml");
    await restart();
    await up();
    await debian.run(
      "umask 077; cat >/root/login",
      "[PlainTextAuthProvider]\nusername = cassandra\npassword = cassandra\n",
    );
    const ask = "cqlsh --credentials /root/login -e 'SELECT id FROM shop.things WHERE id = 1'";
    // The first role is made some seconds after the node is up.
    match(await until("the login", () => debian.run(ask)), /\(1 rows\)/);
    const open = await debian.try(`chmod 644 /root/login; ${ask}; ended=$?; chmod 600 /root/login; exit $ended`);
    deepEqual([open.stdout, open.exitCode], ["", 1]);
    match(open.stderr, /Warning: Credentials file '\/root\/login' exists but is not used.*Connection error/s);
  });

  it("is upgraded with all data and settings", async () => {
    await install(next);
    await up();
    const login = "--credentials /root/login";
    match(
      await cql("SELECT release_version FROM system.local;", login),
      new RegExp(` ${next.replaceAll(".", "\\.")}\n`),
    );
    match(await cql("SELECT count(*) FROM shop.things;", login), /\n +2\n/);
  });

  it("stops the server when it is removed, and keeps the data", async () => {
    await debian.run("apt-get -q -y remove cassandra");
    equal((await debian.try("pgrep -f CassandraDaemon")).stdout, "");
    match(await debian.run("ls /var/lib/cassandra/data"), /^shop$/m);
  });
});
