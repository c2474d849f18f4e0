import { deepEqual, equal, match, ok } from "node:assert/strict";
import { join } from "node:path";
import execa from "execa";
import { guestImage } from "../../devcloud/image";
import { detectMirror } from "../../devcloud/mirror";
import { perconaRepositories, placeOf, series, suite } from "../percona/repository";
import { Debian } from "../support/debian";
import { inOrder } from "../support/inOrder";

const [old, next] = Object.keys(series["pxc-80"]);
const [later] = Object.keys(series["pxc-84-lts"]);
const apt = "apt-get -q -y --no-install-recommends install";
const addresses = ["198.18.5.1", "198.18.5.2"] as const;

/** All packages by their version: what depends on them takes any that is newer. */
const packages = (version = "") =>
  ["", "-common", "-client", "-server"].map((part) => `percona-xtradb-cluster${part}=${version}`).join(" ");

const sources = (Object.keys(series) as (keyof typeof series)[])
  .map((name) => `deb [signed-by=/etc/apt/keyrings/percona.asc] file:/srv/${placeOf(name)} ${suite} main`)
  .join("\n");

/** What the units do, where there is no systemd. Galera says how its threads are scheduled, which is a privilege. */
const begin = (name = "") => `EXTRA_ARGS= ${name && `; . /etc/default/mysql.${name}`}
(mysql-systemd start-pre) && position=$(mysql-systemd galera-recovery) || exit 1
setpriv --reuid=mysql --regid=mysql --init-groups --inh-caps=+sys_nice --ambient-caps=+sys_nice \\
  mysqld $EXTRA_ARGS $position >/dev/null 2>&1 &
timeout 100 mysql-systemd start-post $!`;

/** The tests depend on their order. */
describe("the packages of the stand-in for Percona XtraDB Cluster in a Debian 12", function () {
  this.timeout("10m");
  inOrder(this);
  let one: Debian;
  let two: Debian;

  async function prepared(folder: string, key: string, address: string): Promise<Debian> {
    const debian = await Debian.open(await guestImage("debian-12", console.log), folder);
    await debian.run("install -d /etc/apt/keyrings; cat >/etc/apt/keyrings/percona.asc", key);
    await debian.run("cat >/etc/apt/apt.conf.d/90fetching", (await detectMirror()).fetching.join("\n"));
    await debian.run("cat >/etc/apt/sources.list.d/percona.list", `${sources}\n`);
    await debian.fetch(`apt-get -q update && ${apt} --download-only ${packages(old)}`);
    await debian.run(`${apt} ${packages(old)}`);
    const settings = `wsrep_node_address=${address}\nwsrep_cluster_address=gcomm://${addresses.join(",")}`;
    await debian.run("cat >/etc/mysql/conf.d/member.cnf", `[mysqld]\n${settings}\nwsrep_node_name=${address}\n`);
    return debian;
  }

  before(async function () {
    if (process.getuid?.() !== 0) this.skip();
    const { folder, key } = await perconaRepositories(console.log);
    one = await prepared(folder, key, addresses[0]);
    two = await prepared(folder, key, addresses[1]);
    await one.connect(addresses[0], two, addresses[1]);
  });
  after(async () => {
    await one?.end();
    await two?.end();
  });

  const sql = (debian: Debian, statements: string, options = "") => debian.run(`mysql -N ${options}`, statements);
  const stop = (debian: Debian) => debian.run("mysql-systemd stop && mysql-systemd stop-post");

  it("enable a server that does not run yet, and whose root logs in by the socket file", async () => {
    equal(await one.run("readlink /etc/systemd/system/mysqld.service"), "/lib/systemd/system/mysql.service");
    equal((await one.try("pgrep -x mysqld")).stdout, "");
    await one.run(begin("bootstrap"));
    equal(await one.run("pgrep -x mysqld"), await one.run("cat /run/mysqld/mysqld.pid"));
    equal(
      await sql(one, "SELECT CURRENT_USER(), VERSION(), @@pxc_strict_mode"),
      "root@localhost\t8.0.36-28.1\tENFORCING",
    );
  });

  it("refuse what the table of rules says of a server", async () => {
    const table = await execa("python3", ["-m", "stand_in.fixture", "--rules"], { cwd: join(__dirname, "../percona") });
    const rules = (JSON.parse(table.stdout) as { server: { try: string; says: string }[] }).server;
    for (const rule of rules) {
      const { stdout, stderr } = await one.try(rule.try);
      ok(`${stdout}\n${stderr}`.includes(rule.says), `${rule.try}: ${stdout}\n${stderr}`);
    }
  });

  it("put no MariaDB program on the PATH", async () => {
    equal((await one.try("command -v mariadb mariadb-backup mariadbd galera_new_cluster")).stdout, "");
  });

  it("reject a member whose certificates another CA signed", async () => {
    const { exitCode } = await two.try(begin().replace("timeout 100", "timeout 15"));
    equal(exitCode, 124);
    match(await two.run("cat /var/log/mysql/error.log"), /Failed to establish connection: /);
    await two.run("pkill -KILL -x mysqld");
  });

  it("copy all data to a second member, encrypted, and replicate", async () => {
    await sql(one, "CREATE DATABASE shop; CREATE TABLE shop.t (id int PRIMARY KEY); INSERT INTO shop.t VALUES (1)");
    const secrets = await one.run("cd /var/lib/mysql && tar c *.pem | base64");
    await two.run("base64 --decode | tar x -C /var/lib/mysql", secrets);
    await two.run(begin());
    match(await two.run("cat /var/log/mysql/error.log"), /encrypt='4'.*xtrabackup-v2 SST completed on joiner/s);
    await sql(two, "INSERT INTO shop.t VALUES (2)");
    equal(await sql(one, "SET SESSION wsrep_sync_wait = 1; SELECT id FROM shop.t"), "1\n2");
    equal(await sql(two, "SHOW STATUS LIKE 'wsrep_cluster_size'"), "wsrep_cluster_size\t2");
  });

  it("show their state while they refuse other questions", async () => {
    await sql(two, "SET GLOBAL wsrep_reject_queries = ALL");
    const { stdout, stderr } = await two.try(
      `mysql -Ne "SHOW STATUS LIKE 'wsrep_cluster_size'; SHOW VARIABLES LIKE 'port'; SELECT id FROM shop.t"`,
    );
    await sql(two, "SET GLOBAL wsrep_reject_queries = NONE");
    equal(stdout, "wsrep_cluster_size\t2\nport\t3306");
    match(stderr, /^ERROR 1047 /m);
  });

  it("have two passwords of an account while they are changed, on all members", async () => {
    await sql(
      one,
      "CREATE USER app@'%' IDENTIFIED BY 'one' REQUIRE SSL; ALTER USER app@'%' IDENTIFIED BY 'two' RETAIN CURRENT PASSWORD",
    );
    const login = async (password: string) => {
      await two.run("umask 077; cat >/root/login", `[client]\nuser=app\npassword=${password}\n`);
      const { stdout, stderr } = await two.try(
        `mysql --defaults-extra-file=/root/login -h ${addresses[0]} -Ne "SHOW STATUS LIKE 'Ssl_cipher'"`,
      );
      return stdout || stderr;
    };
    match(await login("one"), /^Ssl_cipher\tTLS_/);
    match(await login("two"), /^Ssl_cipher\tTLS_/);
    await sql(two, "ALTER USER app@'%' DISCARD OLD PASSWORD");
    match(await login("one"), /^ERROR 1045 \(28000\): Access denied for user 'app'/);
    match(await login("two"), /^Ssl_cipher\tTLS_/);
  });

  it("report a start position, even after the server was killed", async () => {
    await two.run("pkill -KILL -x mysqld; sleep 1");
    match(await two.run("cat /var/lib/mysql/grastate.dat"), /^seqno: +-1$/m);
    match(await two.run("mysql-systemd galera-recovery"), /^--wsrep_start_position=[0-9a-f-]{36}:\d+$/);
    await two.run(begin());
    equal(await sql(two, "SELECT COUNT(*) FROM shop.t"), "2");
  });

  it("are upgraded with all data, to the next release and to the next series", async () => {
    for (const [version, server] of [
      [next, "8.0.40-31.1"],
      [later, "8.4.4-4.1"],
    ]) {
      await stop(two);
      await two.fetch(`${apt} --download-only ${packages(version)}`);
      await two.run(`${apt} ${packages(version)}`);
      await two.run(begin());
      equal(await sql(two, "SELECT VERSION(), COUNT(*) FROM shop.t"), `${server}\t2`);
    }
    match((await two.try("mysql", "SHOW SLAVE STATUS")).stderr, /^ERROR 1064 .*'SLAVE STATUS'/);
  });

  it("keep the data when they are removed", async () => {
    await stop(two);
    await two.run("apt-get -q -y remove percona-xtradb-cluster-server");
    deepEqual((await two.try("command -v mysqld")).exitCode, 1);
    ok((await two.run("ls /var/lib/mysql")).split("\n").includes("shop"));
  });
});
