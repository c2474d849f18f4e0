import { spawn, type ChildProcess } from "node:child_process";
import { once } from "node:events";
import { cpSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import execa from "execa";
import type { GaleraContext } from "../../../../provider/datastores/galera/actions/gates";
import { CommandFailed } from "../../../../provider/errors";
import type { GaleraGuest } from "../../../../provider/datastores/galera/guest";
import { mariadb } from "../../../../provider/datastores/galera/vendors/vendor";
import { unpackDebianPackage, type DebianSuite } from "../../../../tools/unpacked";
import { cluster } from "../../../support/cluster";

/** The Debian release of each MariaDB version, with its file locations and default settings. */
export const releases = {
  "10.11": {
    suite: "bookworm",
    share: "usr/share/mysql",
    own: "character-set-server = utf8mb4\ncollation-server = utf8mb4_general_ci\n",
  },
  "11.8": { suite: "trixie", share: "usr/share/mariadb", own: "" },
} as const satisfies Record<string, { suite: DebianSuite; share: string; own: string }>;
export type Version = keyof typeof releases;

export const programsOf = (version: Version): Promise<string> =>
  unpackDebianPackage(releases[version].suite, "mariadb-server", () => undefined);

/** Returns the server's `--help --verbose` output for the given options. `folder` must be empty. */
export async function help(version: Version, folder: string, options: string[] = []): Promise<execa.ExecaReturnValue> {
  const programs = await programsOf(version);
  const place = [`--lc-messages-dir=${programs}/${releases[version].share}`, `--datadir=${folder}`];
  const [first = "", ...others] = options;
  const file = first.startsWith("--defaults-file=")
    ? [first, ...place, ...others]
    : ["--no-defaults", ...place, ...options];
  return execa(join(programs, "run"), ["../sbin/mariadbd", ...file, "--help", "--verbose"], { reject: false });
}

/**
 * A real Galera cluster on the loopback interface, whose members run the MariaDB of Debian 12 or 13. They start with
 * the same data, and catch up by incremental transfers.
 */
export class Versions {
  private readonly folder = mkdtempSync(join(tmpdir(), "galera-versions-"));
  private readonly network = `127.${1 + Math.floor(Math.random() * 250)}.${Math.floor(Math.random() * 250)}.`;
  private readonly servers = new Map<string, ChildProcess>();

  private constructor(readonly members: string[]) {}

  /** Starts a cluster of the older version. */
  static async of(members: string[]): Promise<Versions> {
    const lab = new Versions(members);
    try {
      for (const name of members) await lab.install(name, "10.11");
      await lab.begin();
      return lab;
    } catch (error) {
      await lab.end();
      throw error;
    }
  }

  private place = (name: string, ...parts: string[]): string => join(this.folder, name, ...parts);
  private address = (name: string): string => `${this.network}${this.members.indexOf(name) + 1}`;

  /** Installs a version on a member as a rebuild does, keeping only its data. */
  async install(name: string, version: Version): Promise<void> {
    const programs = await programsOf(version);
    const { share, own } = releases[version];
    const address = this.address(name);
    const [etc, bin] = [this.place(name, "etc"), this.place(name, "bin")];
    for (const folder of [etc, bin]) rmSync(folder, { recursive: true, force: true });
    for (const folder of [join(etc, "mariadb.conf.d"), bin, this.place(name, "data")])
      mkdirSync(folder, { recursive: true });
    writeFileSync(
      join(etc, "my.cnf"),
      `[mysqld]
basedir = ${programs}/usr
lc_messages_dir = ${programs}/${share}
character_sets_dir = ${programs}/${share}/charsets
plugin_dir = ${programs}/usr/lib/mysql/plugin
datadir = ${this.place(name, "data")}
socket = ${this.place(name, "socket")}
pid_file = ${this.place(name, "pid")}
log_error = ${this.place(name, "log.err")}
bind_address = ${address}
skip_name_resolve = ON
binlog_format = ROW
innodb_autoinc_lock_mode = 2
innodb_buffer_pool_size = 32M
innodb_log_file_size = 8M
wsrep_on = ON
wsrep_provider = ${programs}/usr/lib/galera/libgalera_smm.so
wsrep_provider_options = "gcache.size=16M;gmcast.listen_addr=tcp://${address}:4567;base_host=${address};ist.recv_addr=${address}:4568"
wsrep_cluster_name = versions
wsrep_cluster_address = gcomm://${this.members.map(this.address).join(",")}
wsrep_node_name = ${name}
wsrep_node_address = ${address}
wsrep_sst_method = nothing
!includedir ${etc}/mariadb.conf.d/
`,
    );
    writeFileSync(join(etc, "mariadb.conf.d/50-server.cnf"), `[mysqld]\n${own}`);
    const program = (file: string, text: string) =>
      writeFileSync(join(bin, file), `#!/bin/bash\n${text}\n`, { mode: 0o755 });
    program(
      "mariadbd",
      `exec setpriv --pdeathsig KILL ${programs}/run ../sbin/mariadbd --defaults-file=${etc}/my.cnf "\${@/--user=mysql/--user=root}"`,
    );
    program(
      "mariadb",
      `exec ${programs}/run mariadb --no-defaults --socket=${this.place(name, "socket")} --user=root --default-character-set=utf8mb4 "$@"`,
    );
    program(
      "mariadb-check",
      `exec ${programs}/run mariadb-check --no-defaults --socket=${this.place(name, "socket")} --user=root "$@"`,
    );
    program("dpkg-query", `echo "ii 1:${version}.0-0+deb"`);
    program("install", "");
    // Fakes systemd: a unit runs to completion immediately, and its journal is a file.
    program(
      "systemctl",
      `case $1 in is-active) echo inactive;; is-failed) [ "$(cat ${this.place(name, "ended")})" != 0 ];; esac`,
    );
    program("pgrep", "exit 1");
    program(
      "systemd-run",
      `while [ "$1" != /bin/bash ]; do shift; done\n"$@" >${this.place(name, "journal")} 2>&1; echo $? >${this.place(name, "ended")}`,
    );
    program("journalctl", `cat ${this.place(name, "journal")}`);
    // mariadb-upgrade runs the client programs from its own folder.
    mkdirSync(join(bin, "beside"));
    cpSync(join(programs, "usr/bin/mariadb-upgrade"), join(bin, "beside/mariadb-upgrade"), { dereference: true });
    for (const file of ["mariadb", "mariadb-check"]) program(`beside/${file}`, `exec ${programs}/run ${file} "$@"`);
    program(
      "mariadb-upgrade",
      `libraries=$(printf '%s:' ${programs}/lib/*-linux-gnu ${programs}/usr/lib/*-linux-gnu)
exec ${programs}/usr/lib64/ld-linux-x86-64.so.2 --library-path "$libraries" ${bin}/beside/mariadb-upgrade --no-defaults --socket=${this.place(name, "socket")} --user=root "$@"`,
    );
    program("wsrep_sst_nothing", transfer(this.folder));
  }

  private async begin(): Promise<void> {
    const [first = "", ...others] = this.members;
    const tables = ["mysql_system_tables", "mysql_performance_tables", "mysql_system_tables_data"];
    const share = join(await programsOf("10.11"), releases["10.11"].share);
    mkdirSync(this.place(first, "data/mysql"));
    const input = ["USE mysql;", ...tables.map((file) => readFileSync(join(share, `${file}.sql`), "utf8"))].join("\n");
    await execa(
      this.place(first, "bin/mariadbd"),
      ["--user=mysql", "--wsrep-on=OFF", "--wsrep-provider=none", "--bootstrap"],
      { input },
    );
    await this.start(first, ["--wsrep-new-cluster"]);
    // The others start with a copy of its data, whose position is saved only at shutdown.
    await this.stop(first);
    for (const name of others)
      cpSync(this.place(first, "data"), this.place(name, "data"), {
        recursive: true,
        filter: (file) => !/galera\.cache|gvwstate/.test(file),
      });
    await this.start(first, ["--wsrep-new-cluster"]);
    for (const name of others) await this.start(name);
  }

  /** Starts a member, and waits until it is in the cluster. */
  async start(name: string, options: string[] = []): Promise<void> {
    const env = { ...process.env, PATH: `${this.place(name, "bin")}:${process.env.PATH}` };
    const server = spawn(this.place(name, "bin/mariadbd"), ["--user=mysql", ...options], { env, stdio: "ignore" });
    this.servers.set(name, server);
    for (const deadline = Date.now() + 60_000; ; await sleep(100)) {
      if ((await this.sql(name, "SHOW STATUS LIKE 'wsrep_local_state_comment'").catch(() => "")).includes("Synced"))
        return;
      if (server.exitCode !== null || server.signalCode !== null || Date.now() > deadline)
        throw new Error(
          `${name} does not start:\n${this.log(name)
            .split("\n")
            .filter((line) => /ERROR|SST|IST|rror/.test(line))
            .slice(-20)
            .join("\n")}`,
        );
    }
  }

  async stop(name: string): Promise<void> {
    const server = this.servers.get(name);
    this.servers.delete(name);
    if (!server || server.exitCode !== null || server.signalCode !== null) return;
    const ended = once(server, "exit");
    server.kill("SIGTERM");
    const killed = setTimeout(() => server.kill("SIGKILL"), 20_000);
    await ended;
    clearTimeout(killed);
  }

  log = (name: string): string => readFileSync(this.place(name, "log.err"), "utf8");

  /** Runs statements as root on a member, and returns the output. */
  sql = (name: string, statements: string): Promise<string> =>
    this.shell(name, "mariadb --batch --skip-column-names", statements);

  private async shell(name: string, command: string, input = ""): Promise<string> {
    const places = { "/etc/mysql": "etc", "/var/lib/datastore/mysql": "data", "/run/mysqld": "" };
    const here = Object.entries(places).reduce(
      (text, [path, own]) => text.replaceAll(path, this.place(name, own)),
      command,
    );
    const env = { PATH: `${this.place(name, "bin")}:${process.env.PATH}` };
    const answer = await execa("bash", ["-euo", "pipefail", "-c", here], {
      // A command that ends before it was written to fails with a broken pipe.
      ...(input === "" ? { stdin: "ignore" as const } : { input }),
      env,
      reject: false,
      stripFinalNewline: false,
    });
    if (answer.failed) throw new CommandFailed(name, command, answer.exitCode ?? 1, `${answer.stderr}`);
    return answer.stdout;
  }

  /** Returns a guest whose commands run locally against the member's server. */
  guest = (name: string): GaleraGuest => ({
    vendor: mariadb,
    name,
    log: () => undefined,
    probe: (command, stdin) => this.shell(name, command, stdin),
    run: (command, stdin) => this.shell(name, command, stdin),
    write: async (path, content) => {
      const file = path.replace("/etc/mysql", this.place(name, "etc"));
      const before = await this.shell(name, `cat ${path} 2>/dev/null || true`);
      writeFileSync(file, content);
      return before !== content;
    },
  });

  get cluster(): GaleraContext {
    return cluster(this.members, {}, async (name) => this.guest(name));
  }

  /** Stops all servers and removes their files. */
  async end(): Promise<void> {
    await Promise.all(this.members.map((name) => this.stop(name)));
    rmSync(this.folder, { recursive: true, force: true });
  }
}

/** Returns a state transfer script that copies nothing: incremental transfers succeed, and full transfers fail. */
const transfer = (folder: string): string => `
while [ $# -gt 0 ]; do case "$1" in --role) role=$2;; --address) address=$2;; --gtid) gtid=$2;; --bypass) bypass=yes;; esac; shift; done
file=${folder}/transfer-\${address%%[:/]*}
if [ "$role" = joiner ]; then
  rm -f "$file"; echo "ready $address:4444/nothing"
  for try in {1..300}; do [ ! -s "$file" ] || { cat "$file"; exit 0; }; sleep 0.1; done
  exit 1
fi
# What the server writes to it is read: else it meets a broken pipe now and then.
timeout 1 cat >/dev/null
[ -n "\${bypass:-}" ] || exit 1
echo "$gtid" >"$file.new"; mv "$file.new" "$file"; echo "done $gtid"`;
