import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import execa from "execa";
import { newAuthority, newLeafCertificate } from "../../../../provider/security/certificates";
import { CommandFailed } from "../../../../provider/errors";
import type { GaleraGuest } from "../../../../provider/datastores/galera/guest";
import { mariadb } from "../../../../provider/datastores/galera/vendors/vendor";
import { mariaDbEnvironment, unpackMariaDb } from "../../../../tools/mariadb";
import { killMarked, markedAs } from "../../../support/processes";

/** The ports on each member's own address: for clients, group communication and incremental transfers. */
const ports = { clients: 13306, group: 14567, missed: 14568 };
/**
 * The first port for full state transfers. These listen on all addresses, so each member needs its own port. It is
 * random to avoid clashes with other runs.
 */
const firstPort = 20_000 + 10 * Math.floor(Math.random() * 1000);

/**
 * A shell prefix that turns standard input into a pipe, as on a guest. Node passes a socket, which MariaDB's client
 * cannot open as a file.
 */
const asPipe = 'input=$(cat; echo .); exec < <(printf %s "${input%.}"); unset input\n';

export interface Loopback {
  /**
   * Returns a guest whose commands run locally against the member's server. Writes below /etc/mysql go to the member's
   * folder.
   */
  guest(name: string): GaleraGuest;
  /** Starts a member and waits until it has joined. The first member bootstraps the cluster. */
  start(name: string, options?: string[]): Promise<void>;
  /** Starts a member without waiting. */
  begin(name: string, options?: string[]): void;
  stop(name: string): Promise<void>;
  /** Kills a member, as in a crash. */
  crash(name: string): Promise<void>;
  /** Freezes a member like a hung machine. After `SIGCONT` it rejoins by itself. */
  signal(name: string, signal: "SIGSTOP" | "SIGCONT"): void;
  /** Sets the open file limit of a server and its children, from its next start. */
  limitFiles(name: string, count?: number): void;
  /** Runs statements as the administrator and returns the output. */
  sql(name: string, statements: string): Promise<string>;
  /** Returns the log of a member's server. */
  log(name: string): string;
  folder(name: string): string;
  /** Returns the address that clients connect to. */
  endpoint(name: string): string;
  /** The CA certificate with which clients verify a member. */
  caCertificate: string;
  /** Kills all servers and removes their files. */
  end(): Promise<void>;
}

/** Creates a real Galera cluster on the loopback interface, with Debian's MariaDB. */
export async function loopback(names: string[]): Promise<Loopback> {
  const software = await unpackMariaDb((line) => console.log(line));
  // The client would spend most of each query on loading the system's certificate authorities.
  const env: Record<string, string> = { ...mariaDbEnvironment(software), SSL_CERT_FILE: "/dev/null" };
  const root = mkdtempSync(join(tmpdir(), "galera-"));
  const net = `127.${1 + Math.floor(Math.random() * 250)}.${Math.floor(Math.random() * 250)}`;
  const address = (name: string) => `${net}.${names.indexOf(name) + 1}`;
  const folder = (name: string) => join(root, name);
  const servers = new Map<string, execa.ExecaChildProcess>();
  // MariaDB's script waits ten seconds before each transfer, for the other side to listen: here that takes less.
  mkdirSync(join(root, "bin"));
  writeFileSync(join(root, "bin/sleep"), `#!/bin/sh\n[ "$1" != 10 ] || set 3\nexec /bin/sleep "$@"\n`, { mode: 0o755 });
  const files = new Map<string, number>();
  const authority = await newAuthority("loopback");
  for (const name of names) await prepare(name);

  async function prepare(name: string) {
    const [own, etc] = [folder(name), join(folder(name), "etc")];
    for (const part of ["data", "bin", "etc/datastore", "etc/mariadb.conf.d"])
      mkdirSync(join(own, part), { recursive: true });
    const { certificate, key } = await newLeafCertificate(authority, name, address(name));
    for (const [file, text] of [
      ["ca", authority.certificate],
      ["server", certificate],
    ] as const)
      writeFileSync(join(etc, `datastore/${file}.pem`), text);
    writeFileSync(join(etc, "datastore/server.key"), key);
    const provider = [
      `gmcast.listen_addr=tcp://${address(name)}:${ports.group}`,
      `base_host=${address(name)}`,
      `base_port=${ports.group}`,
      `ist.recv_addr=${address(name)}:${ports.missed}`,
    ];
    writeFileSync(
      join(own, "my.cnf"),
      `[mysqld]
basedir = ${software}/usr
lc_messages_dir = ${software}/usr/share/mysql
plugin_dir = ${software}/usr/lib/mysql/plugin
datadir = ${own}/data
socket = ${own}/socket
pid_file = ${own}/pid
log_error = ${own}/server.err
bind_address = ${address(name)}
port = ${ports.clients}
skip_name_resolve = ON
ssl_ca = ${etc}/datastore/ca.pem
ssl_cert = ${etc}/datastore/server.pem
ssl_key = ${etc}/datastore/server.key
binlog_format = ROW
innodb_autoinc_lock_mode = 2
innodb_buffer_pool_size = 32M
innodb_log_file_size = 16M
innodb_flush_log_at_trx_commit = 0
wsrep_on = ON
wsrep_provider = ${software}/usr/lib/galera/libgalera_smm.so
wsrep_provider_options = "${provider.join(";")}"
wsrep_cluster_name = loopback
wsrep_cluster_address = gcomm://${names.map((each) => `${address(each)}:${ports.group}`).join(",")}
wsrep_node_name = ${name}
wsrep_node_address = ${address(name)}
wsrep_sst_receive_address = ${address(name)}:${firstPort + names.indexOf(name)}
wsrep_sst_method = mariabackup
wsrep_sst_auth = "root:"
[mariabackup]
socket = ${own}/socket
!includedir ${etc}/mariadb.conf.d/
`,
    );
    // A wrapper that connects the client to this member's server.
    writeFileSync(
      join(own, "bin/mariadb"),
      `#!/bin/bash
case "$1" in
  --defaults-file=*) exec ${software}/usr/bin/mariadb "$1" --host=${address(name)} --port=${ports.clients} "\${@:2}";;
  *) exec ${software}/usr/bin/mariadb --no-defaults --socket=${own}/socket "$@";;
esac
`,
      { mode: 0o755 },
    );
    writeFileSync(
      join(own, "bin/mariadb-backup"),
      `#!/bin/bash\nexec ${software}/usr/bin/mariadb-backup --defaults-file=${own}/my.cnf "$@"\n`,
      { mode: 0o755 },
    );
    // Provides what a member's unit and volume provide on a guest.
    // These servers run as root, and the machine has no user `mysql`.
    for (const stub of ["settle", "chown"]) writeFileSync(join(own, "bin", stub), "#!/bin/sh\n", { mode: 0o755 });
  }

  const shell = async (name: string, command: string, stdin = "") => {
    const here = (text: string) =>
      text
        .replaceAll("/etc/mysql", join(folder(name), "etc"))
        .replaceAll("/var/lib/datastore/mysql", join(folder(name), "data"))
        .replaceAll("/var/lib/datastore/", `${folder(name)}/`)
        .replaceAll("/usr/local/lib/datastores/", `${join(folder(name), "bin")}/`);
    const { stdout, stderr, exitCode } = await execa(
      "bash",
      ["--norc", "-euo", "pipefail", "-c", `${stdin === "" ? "" : asPipe}${here(command)}`],
      {
        ...(stdin === "" ? { stdin: "ignore" } : { input: here(stdin) }),
        reject: false,
        stripFinalNewline: false,
        env: { ...env, PATH: `${join(folder(name), "bin")}:${env.PATH}` },
      },
    );
    if (exitCode !== 0) throw new CommandFailed(name, command, exitCode, stderr);
    return stdout;
  };
  const log = (name: string) => readFileSync(join(folder(name), "server.err"), "utf8");
  const begin = (name: string, options: string[] = []) => {
    const within = files.has(name)
      ? ["prlimit", `--nofile=${files.get(name)}:${files.get(name)}`, "setpriv", "--bounding-set=-sys_resource"]
      : [];
    const [program = "", ...words] = [...within, "mariadbd"];
    const server = execa(
      program,
      [...words, `--defaults-file=${join(folder(name), "my.cnf")}`, "--user=root", ...options],
      {
        env: { ...env, ...markedAs(folder(name)), PATH: `${join(root, "bin")}:${env.PATH}` },
        reject: false,
        stdio: "ignore",
      },
    );
    servers.set(name, server);
  };
  /** The scripts of a state transfer outlive their server, and keep its port. */
  const ended = async (name: string) => {
    await servers.get(name);
    await killMarked(folder(name));
  };
  const stop = async (name: string) => {
    servers.get(name)?.kill("SIGTERM", { forceKillAfterTimeout: 10_000 });
    await ended(name);
    servers.delete(name);
  };
  const crash = async (name: string) => {
    servers.get(name)?.kill("SIGKILL");
    await ended(name);
  };
  const isIn = (name: string) =>
    shell(name, "mariadb --batch -e \"SHOW STATUS LIKE 'wsrep_local_state_comment'\" 2>&1 || true");
  return {
    folder,
    log,
    begin,
    stop,
    crash,
    signal: (name, signal) => void servers.get(name)!.kill(signal),
    endpoint: (name) => `${address(name)}:${ports.clients}`,
    caCertificate: authority.certificate,
    limitFiles: (name, count) => void (count === undefined ? files.delete(name) : files.set(name, count)),
    guest: (name) => ({
      vendor: mariadb,
      name,
      log: () => undefined,
      probe: (command, stdin) => shell(name, command, stdin),
      run: (command, stdin) => shell(name, command, stdin),
      write: async (path, content) => {
        writeFileSync(
          path.replace("/etc/mysql", join(folder(name), "etc")),
          content.replaceAll("/etc/mysql", join(folder(name), "etc")),
        );
        return true;
      },
    }),
    async start(name, options = []) {
      const first = servers.size === 0 && !options.includes("--wsrep-new-cluster");
      if (first)
        await execa("cp", ["--recursive", "--no-target-directory", join(software, "data"), `${folder(name)}/data`]);
      begin(name, [...(first ? ["--wsrep-new-cluster"] : []), ...options]);
      const hasEnded = () => servers.get(name)!.exitCode !== null || servers.get(name)!.signalCode !== null;
      for (const deadline = Date.now() + 80_000; !(await isIn(name)).includes("Synced"); await sleep(100))
        if (Date.now() > deadline || hasEnded()) {
          await crash(name);
          throw new Error(`${name} does not start:\n${log(name).split("\n").slice(-20).join("\n")}`);
        }
    },
    sql: (name, statements) => shell(name, "mariadb --batch --skip-column-names", statements),
    async end() {
      await Promise.all(names.map(crash));
      rmSync(root, { recursive: true, force: true });
    },
  };
}
