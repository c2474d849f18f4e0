import { randomInt } from "node:crypto";
import { once } from "node:events";
import { cpSync, mkdirSync, mkdtempSync, openSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { createServer, type AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { auth, Client, types } from "cassandra-driver";
import execa from "execa";
import { backupSupport } from "../../../../provider/datastores/cassandra/backup/support";
import {
  configDirectory,
  dataPath,
  renderCassandraYaml,
} from "../../../../provider/datastores/cassandra/configuration";
import { optionsSchema } from "../../../../provider/datastores/cassandra/options";
import { newAuthority, newLeafCertificate } from "../../../../provider/security/certificates";
import { waitUntil } from "../../../../provider/waiting";
import { cached } from "../../../../tools/cache";
import { cassandraRepository, type Major } from "../../../../tools/cassandra";
import { unpackDebianPackage } from "../../../../tools/unpacked";
import { LoopbackAgent } from "../../../support/loopbackAgent";

const login = { name: "cassandra", password: "cassandra" };
const shortWaits = [
  "ring_delay_ms=0",
  "skip_wait_for_gossip_to_settle=0",
  "superuser_setup_delay_ms=0",
  "auth_bcrypt_gensalt_log2_rounds=4",
  "test.flush_local_schema_changes=false",
];
/** The tests share the processors with others. */
const longTimeouts = ["", "read_", "range_", "write_", "counter_write_"]
  .map((kind) => `${kind}request_timeout: 100s\n`)
  .join("");

/** Returns a folder with the files of a major version's newest package, and with its Java if Debian 12 lacks that. */
export async function unpackCassandra(major: Major): Promise<string> {
  const pool = join((await cassandraRepository(major, console.log)).folder, "pool");
  const script = 'for file in $(ls "$0"/*.deb) $(ls "$0"/main/c/cassandra/* | tail -1); do dpkg -x "$file" "$1"; done';
  return cached(
    {
      name: "unpacked",
      title: `unpacking Cassandra ${major}`,
      from: { pool },
      build: async (folder, run) => void (await run("bash", ["-ce", script, pool, folder])),
    },
    console.log,
  );
}

async function freePort(): Promise<number> {
  const server = createServer().listen(0, "127.0.0.1");
  await once(server, "listening");
  const { port } = server.address() as AddressInfo;
  server.close();
  return port;
}

interface RingSpec {
  size?: number;
  version?: Major;
  dataCenter?: string;
  configuration?: object;
}

/** Real Cassandra servers on loopback addresses, with the provider's cassandra.yaml and a backup agent for each. */
export class LoopbackRing {
  private readonly folder = mkdtempSync(join(tmpdir(), "cassandra-"));
  private readonly servers: execa.ExecaChildProcess[] = [];
  private readonly environments: Record<string, string>[] = [];
  private readonly members;
  private readonly options;
  private caCertificate = "";
  private client: Client | undefined;

  constructor(
    private readonly to: object,
    { size = 1, ...options }: RingSpec = {},
  ) {
    const network = `127.${randomInt(1, 255)}.${randomInt(1, 255)}`;
    this.members = Array.from({ length: size }, (_, index) => ({
      ...{ name: `db-${index + 1}`, address: `${network}.${index + 1}` },
      ...{ server: "server", volume: "volume" },
    }));
    this.options = { racks: ["a"], dataCenter: "dc1", version: "5.0" as Major, configuration: {}, ...options };
  }

  /** Returns a path on a member. */
  path = (index: number, ...names: string[]): string => join(this.folder, this.members[index]!.name, ...names);

  /** Returns the members' agents, of this release or of an older one. `find-backup` needs no running server. */
  agents(release?: string): LoopbackAgent[] {
    const { dataCenter, version, configuration } = this.options;
    const addresses = this.members.map(({ address }) => address);
    const parts = backupSupport.parts(this.members.map(({ name }) => name));
    return this.members.map(({ name, address }, index) => {
      const paths = { caFile: "ca.pem", yaml: "cassandra.yaml", data: "cassandra/data" };
      const database = {
        ...Object.fromEntries(Object.entries(paths).map(([key, path]) => [key, this.path(index, path)])),
        ...{ address, addresses, port: 9042, logins: [login], dataCenter, version, configuration },
      };
      const common = { datastore: "cassandra", member: name, parts, database, to: this.to, release };
      return new LoopbackAgent({ ...common, folder: this.path(index), env: this.environments[index] });
    });
  }

  /** Writes the members' files. The scripts `nodetool` and `systemctl` in each member's path refer to that member. */
  async install(): Promise<this> {
    const root = await unpackCassandra(this.options.version);
    const driver = await unpackDebianPackage("bookworm", "python3-cassandra", console.log);
    const authority = await newAuthority("db");
    this.caCertificate = authority.certificate;
    const spec = { owner: { project: "shop", stack: "test", cluster: "db" }, members: this.members };
    for (const [index, member] of this.members.entries()) {
      const write = (name: string, text: string) => writeFileSync(this.path(index, name), text, { mode: 0o755 });
      for (const name of ["bin", "conf/triggers"]) mkdirSync(this.path(index, name), { recursive: true });
      cpSync(join(root, "etc/cassandra"), this.path(index, "conf"), { recursive: true });
      const { certificate, key } = await newLeafCertificate(authority, member.name, member.address, ["127.0.0.1"]);
      write("ca.pem", authority.certificate);
      write("identity.pem", `${key}${certificate}\n`);
      const options = optionsSchema.parse(this.options);
      const yaml = renderCassandraYaml({ ...spec, options }, member, authority, this.members)
        .replaceAll(configDirectory, this.path(index))
        .replaceAll(dataPath, this.path(index, "cassandra"))
        // All of this machine's connections to loopback addresses come from one address.
        .replace('"require_endpoint_verification":true', '"require_endpoint_verification":false');
      write("cassandra.yaml", yaml + longTimeouts);
      write("conf/cassandra-rackdc.properties", `dc=${options.dataCenter}\nrack=a\n`);
      const include = readFileSync(join(root, "usr/share/cassandra/cassandra.in.sh"), "utf8")
        .replace("=/usr/share", `=${root}/usr/share`)
        .replaceAll(/=\/(etc|var\/l..)\/cassandra/g, `=${this.path(index, "conf")}`);
      write("include.sh", include);
      const jmxPort = await freePort();
      write("bin/nodetool", `#!/bin/sh\nexec ${root}/usr/bin/nodetool --port ${jmxPort} "$@"\n`);
      write("bin/systemctl", `#!/bin/sh\ncat ${this.path(index, "pid")}\n`);
      this.environments.push({
        PATH: `${this.path(index, "bin")}:${root}/usr/sbin:${process.env.PATH}`,
        PYTHONPATH: join(driver, "usr/lib/python3/dist-packages"),
        CASSANDRA_INCLUDE: this.path(index, "include.sh"),
        JVM_EXTRA_OPTS: [`jmx.local.port=${jmxPort}`, ...shortWaits].map((each) => `-Dcassandra.${each}`).join(" "),
        ...{ MAX_HEAP_SIZE: "512M", HEAP_NEWSIZE: "128M" },
        ...(options.version === "4.1" && { JAVA_HOME: join(root, "usr/lib/jvm/java-11") }),
      });
    }
    return this;
  }

  async start(): Promise<this> {
    for (const [index, env] of this.environments.entries()) {
      const log = openSync(this.path(index, "log"), "w");
      const words = ["-f", "-R", `-Dcassandra.config=file://${this.path(index, "cassandra.yaml")}`];
      const server = execa("cassandra", words, { env, stdio: ["ignore", log, log], reject: false });
      writeFileSync(this.path(index, "pid"), String(server.pid));
      this.servers.push(server);
      await this.waitForLogin(index);
    }
    if (this.members.length > 1) await Promise.all(this.members.map((_, index) => this.waitForRing(index)));
    this.client = this.clientOf(0, login);
    return this;
  }

  /** Until a member sees all others as up, it sends them neither rows nor changes of the schema. */
  private waitForRing(index: number): Promise<void> {
    return waitUntil("the members to see each other", { seconds: 120, every: 500, log: () => undefined }, async () => {
      const { stdout } = await execa(this.path(index, "bin/nodetool"), ["status"], { env: this.environments[index] });
      return stdout.match(/^UN /gm)?.length === this.members.length || stdout;
    });
  }

  private async waitForLogin(index: number): Promise<void> {
    for (const deadline = Date.now() + 300_000; ; await sleep(500)) {
      const client = this.clientOf(index, login);
      const failure = await client.connect().then(() => undefined, String);
      await client.shutdown();
      if (!failure) return;
      if (Date.now() > deadline || this.servers[index]!.exitCode !== null)
        throw new Error(`${failure}\n${readFileSync(this.path(index, "log"), "utf8").slice(-3000)}`);
    }
  }

  clientOf(index: number, { name, password }: typeof login): Client {
    return new Client({
      contactPoints: [this.members[index]!.address],
      localDataCenter: this.options.dataCenter,
      authProvider: new auth.PlainTextAuthProvider(name, password),
      sslOptions: { ca: this.caCertificate, checkServerIdentity: () => undefined },
      socketOptions: { readTimeout: 120_000, connectTimeout: 60_000 },
      queryOptions: { consistency: types.consistencies.one, fetchSize: 100_000 },
      isMetadataSyncEnabled: false,
    });
  }

  /** Runs statements in order, and returns the rows of each as JSON. */
  async cql(...statements: string[]): Promise<string[]> {
    const results = [];
    for (const statement of statements) {
      const { rows } = await this.client!.execute(statement).catch((error: Error) => {
        throw new Error(`${statement.slice(0, 200)}: ${error.message}`);
      });
      results.push(JSON.stringify(rows ?? []));
    }
    return results;
  }

  /** Runs the restore's steps on the members on which the provider runs them. Returns the remarks. */
  async restore(steps: string[], restoreFrom: object = {}): Promise<string> {
    const remarks = [];
    for (const step of steps)
      for (const agent of this.agents().slice(0, step.startsWith("create-") ? 1 : undefined))
        remarks.push(await agent.restoreStep(step, restoreFrom));
    return remarks.filter(Boolean).join("\n");
  }

  /** Kills one member's server. */
  async kill(index: number): Promise<void> {
    this.servers[index]?.kill("SIGKILL");
    await this.servers[index];
  }

  async remove(): Promise<void> {
    await this.client?.shutdown();
    for (const index of this.servers.keys()) await this.kill(index);
    rmSync(this.folder, { recursive: true, force: true });
  }
}

export const restoreSteps = ["download", "create-schema", "load", "create-indexes", "check"];
