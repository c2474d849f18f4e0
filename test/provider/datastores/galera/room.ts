import { spawn, type ChildProcess } from "node:child_process";
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import execa from "execa";
import { mariadb, type Vendor } from "../../../../provider/datastores/galera/vendors/vendor";
import { CommandFailed } from "../../../../provider/errors";
import type { GaleraGuest } from "../../../../provider/datastores/galera/guest";
import { unpackDebianPackage, type DebianSuite } from "../../../../tools/unpacked";

/**
 * A local sandbox with Debian's MariaDB installed, in its own mount, PID and network namespaces. The provider's
 * commands work as on a guest, except that systemd is faked. It leaves nothing behind when it ends.
 */
export class Room {
  /** The lines that the provider logged. */
  readonly said: string[] = [];

  private constructor(
    private readonly folder: string,
    private readonly holder: ChildProcess,
    /** The PID of the sandbox's first process. Killing it ends all the others. */
    private readonly pid: number,
    private readonly vendor: Vendor,
  ) {}

  static async open(suite: DebianSuite = "bookworm"): Promise<Room> {
    return Room.with(await unpackDebianPackage(suite, "mariadb-server", console.log), mariadb);
  }

  /** Opens a sandbox with the files of the `packages` folder installed, which must contain this vendor's server. */
  static async with(packages: string, vendor: Vendor): Promise<Room> {
    const folder = mkdtempSync(join(tmpdir(), "room-"));
    writeFileSync(join(folder, "begin"), begin);
    const apart = ["--mount", "--pid", "--net", "--fork", "--kill-child", "--propagation", "private"];
    const holder = spawn("unshare", [...apart, "bash", join(folder, "begin"), packages, folder], { stdio: "ignore" });
    for (const deadline = Date.now() + openSeconds * 1000; !existsSync(join(folder, "ready")); await sleep(50)) {
      if (holder.exitCode === null && Date.now() < deadline) continue;
      holder.kill("SIGKILL");
      const said = readFileSync(join(folder, "log"), "utf8");
      rmSync(folder, { recursive: true, force: true });
      throw new Error(`the room does not open: ${said}`);
    }
    const [first] = readFileSync(`/proc/${holder.pid}/task/${holder.pid}/children`, "utf8").split(" ");
    return new Room(folder, holder, Number(first), vendor);
  }

  private async shell(command: string, input = ""): Promise<string> {
    const { stdout, stderr, exitCode } = await execa(
      "nsenter",
      ["--mount", "--pid", "--net", "--target", String(this.pid), "bash", "-euo", "pipefail", "-c", command],
      { ...(input === "" ? { stdin: "ignore" } : { input }), reject: false, stripFinalNewline: false },
    );
    if (exitCode !== 0) throw new CommandFailed("db-1", command, exitCode, stderr);
    return stdout;
  }

  readonly guest: GaleraGuest = {
    vendor: mariadb,
    name: "db-1",
    log: (line) => this.said.push(line),
    probe: (command, input) => this.shell(command, input),
    run: (command, input) => this.shell(command, input),
    write: async (path, text) => {
      await this.shell(`cat >'${path}'`, text);
      return true;
    },
  };

  /** Starts MariaDB as Debian's unit does, waits until it responds or exits, and returns its output. */
  async start(...options: string[]): Promise<string> {
    await this.shell(`install -d -o mysql /run/mysqld
setsid runuser -u mysql -- ${this.vendor.daemon} ${options.join(" ")} >/run/log 2>&1 &
echo $! >/run/server
for i in $(seq 300); do
  ${this.vendor.client} -e 'SELECT 1' >/dev/null 2>&1 && exit
  kill -0 $(cat /run/server) 2>/dev/null || exit 0
  sleep 0.1
done`);
    return this.shell("cat /run/log");
  }

  async stop(): Promise<void> {
    await this.shell(`kill $(cat /run/server)
for i in $(seq 300); do kill -0 $(cat /run/server) 2>/dev/null || exit 0; sleep 0.1; done
exit 1`);
  }

  ask = async (statements: string): Promise<string> =>
    (await this.shell(`${this.vendor.client} --batch --skip-column-names`, statements)).trim();

  async end(): Promise<void> {
    const ended = new Promise((resolve) => this.holder.once("exit", resolve));
    process.kill(this.pid, "SIGKILL");
    await ended;
    rmSync(this.folder, { recursive: true, force: true });
  }
}

const openSeconds = 60;

/** Sets up the sandbox. Overlays protect the host's folders. The packages' `/lib` is copied to `/usr/lib`. */
const begin = `set -e
packages=$1 folder=$2
exec >"$folder/log" 2>&1
for each in usr etc var; do
  mkdir -p "$folder/$each/upper" "$folder/$each/work"
  mount -t overlay overlay -o "lowerdir=$packages/$each:/$each,upperdir=$folder/$each/upper,workdir=$folder/$each/work" /$each
done
[ ! -d "$packages/lib" ] || cp --archive --no-clobber "$packages/lib/." /usr/lib/
mount -t tmpfs tmpfs /run
mount -t proc proc /proc
ip link set lo up
mkdir -p /var/lib/datastore /etc/mysql/conf.d /run/datastores
grep -q ^mysql: /etc/passwd || echo 'mysql:x:199:199::/nonexistent:/bin/false' >>/etc/passwd
grep -q ^mysql: /etc/group || echo 'mysql:x:199:' >>/etc/group
[ -e "$packages/etc/mysql/my.cnf" ] || ln -sf mariadb.cnf /etc/mysql/my.cnf
cat >/usr/bin/systemctl <<'unit'
#!/bin/sh
# Says of MariaDB what systemd would.
kill -0 "$(cat /run/server 2>/dev/null)" 2>/dev/null && echo ActiveState=active || echo ActiveState=inactive
unit
for last in 11 12 13; do ip address add 198.18.0.$last/32 dev lo; done
touch "$folder/ready"
# This shell buries the processes that end here.
sleep 600 &
wait
`;
