import { deepEqual, equal, match } from "node:assert/strict";
import { relative } from "node:path";
import { guestImage } from "../../devcloud/image";
import { cacheFolder } from "../../tools/cache";
import { type Major, mongoDbRepository, releases } from "../../tools/mongodb";
import { until } from "../devcloud/cloud";
import { Debian } from "../support/debian";
import { inOrder } from "../support/inOrder";
import { makersOnly } from "../support/programs";

const apt = "apt-get -q -y --no-install-recommends install";

/** A cluster member's security settings: other members authenticate it by the key file, and clients by the CA. */
const secure = `
net: { port: 27017, bindIp: 127.0.0.1, tls: { mode: requireTLS, certificateKeyFile: /etc/mongo/own.pem, CAFile: /etc/mongo/ca.pem,
  allowConnectionsWithoutCertificates: true } }
security: { keyFile: /etc/mongo/key }
`;
const files = `set -e
install -d -o mongodb -g mongodb -m 700 /etc/mongo && cd /etc/mongo
openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:prime256v1 -nodes -days 2 -subj /CN=localhost \
  -addext subjectAltName=DNS:localhost -keyout own.key -out ca.pem 2>/dev/null
cat ca.pem own.key >own.pem
openssl rand -base64 96 >key
chown mongodb: *; chmod 400 *`;

/** The tests depend on their order. */
describe("MongoDB's packages in a Debian 12", function () {
  this.timeout("10m");
  inOrder(this);
  let debian: Debian;

  before(async function () {
    if (process.getuid?.() !== 0) this.skip();
    makersOnly(this, "MongoDB's packages", ["micromamba", "strip", "gpg"]);
    const all = cacheFolder("mongodb");
    const repositories = await Promise.all(
      (["7.0", "8.0"] as const).map((major) => mongoDbRepository(major, console.log)),
    );
    debian = await Debian.open(await guestImage("debian-12", console.log), all);
    await debian.run("install -d /etc/apt/keyrings");
    for (const [index, { folder, key, suite }] of repositories.entries()) {
      const file = `/etc/apt/keyrings/mongodb-${index}.asc`;
      await debian.run(`cat >${file}`, key);
      const source = `deb [signed-by=${file}] file:/srv/${relative(all, folder)} ${suite} main`;
      await debian.run(`echo '${source}' >>/etc/apt/sources.list.d/mongodb.list`);
    }
    await debian.run("apt-get -q update -o Dir::Etc::sourcelist=- ");
  });
  after(() => debian?.end());

  const install = (major: Major, ...names: string[]) =>
    debian.run(`${apt} ${names.map((name) => `${name}=${releases[major]}`).join(" ")}`);

  /** Starts the server as systemd would by its unit, but for the tunable with which 8.0 does not start on Linux 6.19. */
  const start = (unit = "/lib/systemd/system/mongod.service") =>
    debian.run(`command=$(sed -n 's/^ExecStart=//p' ${unit})
install -d -o mongodb -g mongodb /run/mongodb
export $(sed -n 's/^Environment="\\(.*\\)"$/\\1/p' ${unit} | grep -v GLIBC_TUNABLES)
setsid setpriv --reuid=mongodb --regid=mongodb --init-groups $command </dev/null >/dev/null 2>&1 &`);
  const stop = () => debian.run("pkill -x mongod; while pgrep -x mongod >/dev/null; do sleep 0.2; done");
  // The shell opens its standard input by name, which a pipe allows, and a socket does not.
  const shell = (script: string, options = "") =>
    debian.run(`set -o pipefail; cat | mongosh --quiet ${options} --file /dev/stdin`, script);
  const tls = "--tls --tlsCAFile /etc/mongo/ca.pem --host localhost";
  /** Makes the server a set of one, whose user is `root`. */
  const initiate = async () => {
    const made = (script: string) => until("the set", () => shell(`${script}; print("made")`, tls));
    await made(`rs.initiate({ _id: "one", members: [{ _id: 0, host: "localhost" }] })`);
    await made(`db.getSiblingDB("admin").createUser({ user: "root", pwd: "secret", roles: ["root"] })`);
  };
  const asRoot = (script: string, port = 27017) =>
    shell(`db.getSiblingDB("admin").auth("root", "secret"); ${script}`, `${tls} --port ${port}`);

  it("start no server, and have a user, folders, settings and a unit for it", async () => {
    await install("7.0", "mongodb-org-server");
    await debian.run(`${apt} mongodb-mongosh`);
    equal((await debian.try("pgrep mongod")).stdout, "");
    equal(await debian.run("id -nG mongodb"), "nogroup mongodb");
    equal(
      await debian.run("stat -c '%U:%G %a %n' /var/lib/mongodb /var/log/mongodb"),
      "mongodb:mongodb 755 /var/lib/mongodb\nmongodb:mongodb 755 /var/log/mongodb",
    );
    match(await debian.run("mongod --version"), new RegExp(`^db version v${releases["7.0"]}\n`));
  });

  it("have a server that its unit starts, and a shell that reaches it", async () => {
    await start();
    equal(await until("the server", () => shell("print(db.version())")), releases["7.0"]);
    equal(await debian.run("ps -o user= -C mongod"), "mongodb");
    await stop();
  });

  it("have what a replica set needs: TLS, a key and passwords", async () => {
    await debian.run(files);
    await debian.run(
      "sed -i '/^net:/,/^$/d' /etc/mongod.conf; cat >>/etc/mongod.conf",
      `${secure}replication: { replSetName: one }\n`,
    );
    await start();
    await initiate();
    await asRoot(`db.getSiblingDB("shop").things.insertOne({ _id: 1, name: "größe" })`);
    equal(await asRoot(`print(db.getSiblingDB("shop").things.findOne().name)`), "größe");
    const refused = await debian.try(`mongosh --quiet ${tls} --eval 'db.getSiblingDB("shop").things.findOne()'`);
    deepEqual([refused.stdout, refused.exitCode], ["", 1]);
    match(refused.stderr, /requires authentication/);
  });

  it("are upgraded to the next major version with all data and settings, and restart no server", async () => {
    await install("8.0", "mongodb-org-server");
    equal(await asRoot("print(db.version())"), releases["7.0"]);
    await stop();
    await start();
    equal(await until("the server", () => asRoot("print(db.version())")), releases["8.0"]);
    await until("the primary", async () => (await asRoot("print(db.hello().isWritablePrimary)")) === "true");
    equal(await asRoot(`print(db.getSiblingDB("shop").things.findOne().name)`), "größe");
    await asRoot(`db.adminCommand({ setFeatureCompatibilityVersion: "8.0", confirm: true })`);
  });

  it("have a router, and tools that read through it", async () => {
    await install("8.0", "mongodb-org", "mongodb-org-mongos");
    await stop();
    await debian.run("rm -r /var/lib/mongodb/*; sed -i '$a sharding: { clusterRole: configsvr }' /etc/mongod.conf");
    await start();
    await initiate();
    await debian.run(
      "cat >/etc/mongos.conf",
      `${secure.replace("27017", "27018")}sharding: { configDB: "one/localhost:27017" }
systemLog: { destination: file, path: /var/log/mongodb/mongos.log }\n`,
    );
    await debian.run(
      "setsid setpriv --reuid=mongodb --regid=mongodb --init-groups mongos --config /etc/mongos.conf </dev/null >/dev/null 2>&1 &",
    );
    match(await until("the router", () => asRoot("print(db.hello().msg)", 27018)), /^isdbgrid$/);
    await debian.run("umask 077; cat >/root/tools.yaml", "password: secret\n");
    const login = "-u root --authenticationDatabase admin --config /root/tools.yaml";
    const router = "--host localhost --port 27018 --ssl --sslCAFile /etc/mongo/ca.pem";
    match(
      await debian.run(`mongodump ${router} ${login} -d config -c version -o /tmp/dump 2>&1`),
      /done dumping config\.version/,
    );
  });

  it("leave the data when they are removed", async () => {
    await stop();
    await debian.run("apt-get -q -y remove mongodb-org-server mongodb-mongosh");
    match(await debian.run("ls /var/lib/mongodb"), /^WiredTiger$/m);
  });
});
