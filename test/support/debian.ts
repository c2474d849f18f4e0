import { spawn, type ChildProcess } from "node:child_process";
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import execa from "execa";

const openSeconds = 60;

/** How a command ended. */
type Ended = Pick<execa.ExecaReturnValue, "stdout" | "stderr" | "exitCode">;

/**
 * A local Debian sandbox for installing packages and running servers. It overlays an unchanged base tree, has its own
 * processes and loopback interface, and leaves nothing behind.
 */
export class Debian {
  private constructor(
    private readonly folder: string,
    private readonly holder: ChildProcess,
    /** The PID of the sandbox's first process. All others end with it. */
    private readonly pid: number,
  ) {}

  /** `shared` is a folder of this machine that is read there as /srv. */
  static async open(tree: string, shared: string): Promise<Debian> {
    const folder = mkdtempSync(join(tmpdir(), "debian-"));
    writeFileSync(join(folder, "begin"), begin);
    const apart = ["--mount", "--pid", "--net", "--uts", "--ipc", "--fork", "--kill-child", "--propagation", "private"];
    const holder = spawn("unshare", [...apart, "bash", join(folder, "begin"), tree, folder, shared], {
      stdio: "ignore",
    });
    const log = join(folder, "log");
    const said = () => (existsSync(log) ? readFileSync(log, "utf8") : "");
    for (const deadline = Date.now() + openSeconds * 1000; !said().endsWith("ready\n"); await sleep(50)) {
      if (holder.exitCode === null && Date.now() < deadline) continue;
      holder.kill("SIGKILL");
      rmSync(folder, { recursive: true, force: true });
      throw new Error(`this Debian does not open: ${said()}`);
    }
    const [first] = readFileSync(`/proc/${holder.pid}/task/${holder.pid}/children`, "utf8").split(" ");
    return new Debian(folder, holder, Number(first));
  }

  /** Runs a shell command as root in the sandbox. The command may fail. */
  async try(command: string, input = ""): Promise<Ended> {
    return this.enter(["--net"], command, input);
  }

  /** Returns the output of a shell command. */
  async run(command: string, input = ""): Promise<string> {
    return printed(command, await this.try(command, input));
  }

  /** Runs a command that downloads packages, using the host's network. */
  async fetch(command: string): Promise<string> {
    return printed(command, await this.enter([], command));
  }

  private enter(network: string[], command: string, input = "") {
    const inside = ["--mount", "--pid", "--uts", "--ipc", ...network, "--target", String(this.pid)];
    // Without a run level Debian's scripts start no server.
    const settings = ["RUNLEVEL=2", "PREVLEVEL=N", "DEBIAN_FRONTEND=noninteractive", "HOME=/root", "LC_ALL=C.UTF-8"];
    const clean = ["env", "--ignore-environment", "PATH=/usr/sbin:/usr/bin:/sbin:/bin", ...settings];
    return execa("nsenter", [...inside, ...clean, "bash", "-c", command], { input, reject: false, timeout: 300_000 });
  }

  /** Links this sandbox to another, with one address for each. */
  async connect(address: string, other: Debian, itsAddress: string): Promise<void> {
    const [one, two] = [this.pid, other.pid].map((pid) => ["name", "eth0", "netns", String(pid)]);
    await execa("ip", ["link", "add", ...one!, "type", "veth", "peer", ...two!]);
    await this.run(`ip address add ${address}/24 dev eth0 && ip link set eth0 up`);
    await other.run(`ip address add ${itsAddress}/24 dev eth0 && ip link set eth0 up`);
  }

  async end(): Promise<void> {
    const ended = new Promise((resolve) => this.holder.once("exit", resolve));
    process.kill(this.pid, "SIGKILL");
    await ended;
    rmSync(this.folder, { recursive: true, force: true });
  }
}

function printed(command: string, { stdout, stderr, exitCode }: Ended): string {
  if (exitCode !== 0) throw new Error(`${command}: ${exitCode}\n${stdout}\n${stderr}`);
  return stdout;
}

/** Makes the tree the root instead of using chroot, because Debian's scripts start no server in a chroot. */
const begin = `set -e
umask 022
tree=$1 folder=$2 shared=$3
exec >"$folder/log" 2>&1
mkdir "$folder/upper" "$folder/work" "$folder/root"
mount -t overlay overlay -o "lowerdir=$tree,upperdir=$folder/upper,workdir=$folder/work" "$folder/root"
cd "$folder/root"
mount --rbind /dev dev
mount -t sysfs -o ro sysfs sys
mount -t tmpfs tmpfs run
mount -t tmpfs tmpfs tmp
mount --bind "$shared" srv
mount -o remount,bind,ro srv
cat /etc/resolv.conf >run/resolv.conf
ln -sf /run/resolv.conf etc/resolv.conf
hostname debian
echo 127.0.0.1 localhost debian >etc/hosts
ip link set lo up
mkdir .host
pivot_root . .host
mount -t proc proc /proc
umount -l /.host
echo ready
# This shell buries the processes that end here.
sleep 1800 &
wait
`;
