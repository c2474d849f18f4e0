import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import execa from "execa";
import { guestImage } from "../../devcloud/image";
import { Debian } from "../support/debian";
import { releases, verticaPackages } from "./packages";

type Ended = Awaited<ReturnType<Debian["try"]>>;

const waitSeconds = 40;

export const addressOf = (number: number): string => `198.18.7.${number}`;

/** Returns the path of a release's package on the hosts. */
export const debOf = (release: string): string => `/srv/vertica_${release}_amd64.deb`;

/** A prelude for every command on a host: the addresses of the first hosts, and helper functions. */
const shorthand = `PATH=$PATH:/opt/vertica/bin:/opt/vertica/sbin
A=${addressOf(1)} B=${addressOf(2)} C=${addressOf(3)} D=${addressOf(4)} E=${addressOf(5)} SPARE=${addressOf(9)}
ALL=$A,$B,$C
at() { runuser -u dbadmin -- admintools -t "$@"; }
setup() {
  install_vertica --ssh-identity /root/key --deb ${debOf(releases[0])} --dba-user-password-disabled --data-dir /data \\
    --point-to-point --accept-eula --license CE --failure-threshold NONE "$@"
}
without() { local file=/opt/vertica/config/$1; shift; mv $file $file.away; "$@"; mv $file.away $file; }
beside_session() {
  mkfifo /tmp/in /tmp/out; vsql -U dbadmin -At </tmp/in >/tmp/out &
  exec 3>/tmp/in 4</tmp/out; echo 'SELECT 1;' >&3; read -r <&4
  "$@"; local status=$?; exec 3>&-; wait; rm /tmp/in /tmp/out; return $status
}
`;

/** Starts an SSH server tuned for fast logins, and mounts a 16 MiB in-memory disk. */
const boot = `set -e
mkdir -p /run/sshd /data /root/.ssh
mount -t tmpfs -o size=16m,mode=755 tmpfs /data
ssh-keygen -q -t ed25519 -N '' -f /etc/ssh/ssh_host_ed25519_key
printf 'UsePAM no\\nKexAlgorithms curve25519-sha256\\n' >/etc/ssh/sshd_config.d/00-quick.conf
(umask 077; cat >/root/key; ssh-keygen -y -f /root/key >/root/.ssh/authorized_keys)
/usr/sbin/sshd`;

/** Marks `dialog` as installed. Vertica's package depends on it and the image lacks it, but no test uses it. */
export const withoutDialog = `printf '\\nPackage: dialog\\nStatus: install ok installed\\nVersion: 1\\nArchitecture: all
Maintainer: none\\nDescription: none\\n' >>/var/lib/dpkg/status; touch /var/lib/dpkg/info/dialog.list`;

/** A Debian system with an SSH server, and with its own processes and network. */
export class Host {
  constructor(readonly debian: Debian) {}

  try(command: string, input = ""): Promise<Ended> {
    return this.debian.try(shorthand + command, input);
  }

  run(command: string, input = ""): Promise<string> {
    return this.debian.run(shorthand + command, input);
  }

  /** Runs a vsql script as the superuser on this host. Does not throw if it fails. */
  trySql(script: string): Promise<Ended> {
    return this.try("vsql -U dbadmin -XAtq -v ON_ERROR_STOP=on", script);
  }

  sql(script: string): Promise<string> {
    return this.run("vsql -U dbadmin -XAtq -v ON_ERROR_STOP=on", script);
  }

  /** Commits rows with the ids `from` to `to` to table t. Each has a string of `bytes` bytes. */
  async write(from: number, to: number, bytes = 1): Promise<void> {
    const rows = Array.from({ length: to - from + 1 }, (_, at) => `${from + at}|${"x".repeat(bytes)}\n`);
    await this.sql(`COPY t FROM STDIN ABORT ON ERROR;\n${rows.join("")}\\.\n`);
  }

  /** Sends a signal to the host's node, unless it has exited. */
  async signal(name: string): Promise<void> {
    await this.try(`kill -${name} $(cat /data/db/*_catalog/vertica.pid)`);
  }

  /** Waits until the node's process has exited. */
  ended(): Promise<void> {
    return until("the end of the node", async () => (await this.try("flock -sn /data/db/*/dbLog true")).exitCode === 0);
  }

  /** Waits until a query gives this answer. */
  answers(query: string, wanted: string): Promise<void> {
    return until(`${wanted} from ${query}`, async () => (await this.trySql(query)).stdout === wanted);
  }
}

async function until(what: string, isSo: () => Promise<boolean>): Promise<void> {
  for (const deadline = Date.now() + waitSeconds * 1000; !(await isSo()); await sleep(150))
    if (Date.now() > deadline) throw new Error(`waited ${waitSeconds} s for ${what}`);
}

/** Hosts on one bridge. The bridge is in a separate Debian system, so they are isolated from this machine's network. */
export class Lab {
  private readonly opened: Debian[] = [];
  private hub!: Debian;
  private key = "";

  /** Creates hosts 1 to `count`, and runs `script` on each. Vertica is not installed yet. */
  async open(count: number, script = withoutDialog): Promise<Host[]> {
    this.hub = await this.openDebian();
    await this.hub.run(`ip link add hub up type bridge && ip address add ${addressOf(254)}/24 dev hub`);
    this.key = await this.hub.run("ssh-keygen -q -t ed25519 -N '' -f /tmp/key && cat /tmp/key");
    const hosts: Host[] = [];
    for (let number = 1; number <= count; number++) hosts.push(await this.add(number, script));
    return hosts;
  }

  /** Creates a host with the address for this number. */
  async add(number: number, script = withoutDialog): Promise<Host> {
    const debian = await this.openDebian();
    await this.hub.connect(addressOf(253), debian, addressOf(number));
    const port = `port${this.opened.length}`;
    await this.hub.run(
      `ip address flush eth0 && ip link set eth0 down name ${port} master hub && ip link set ${port} up`,
    );
    await debian.run(`${boot}\nip link set eth0 address 02:00:00:00:07:0${number}\n${script}`, `${this.key}\n`);
    return new Host(debian);
  }

  /** Destroys a host and its disk. */
  async destroy(host: Host): Promise<void> {
    this.opened[this.opened.indexOf(host.debian)] = this.hub;
    await host.debian.end();
  }

  /** Runs statements with Vertica's own client from outside the hosts, and returns each result. See client.mjs. */
  async client(settings: object, statements: object[]): Promise<unknown[]> {
    // The process that owns the hub's network namespace is a private field of `Debian`.
    const network = ["--net", "--target", String(this.hub["pid"])];
    const input = JSON.stringify({ settings: { port: 5433, database: "db", ...settings }, statements });
    const command = [...network, process.execPath, join(__dirname, "client.mjs")];
    return JSON.parse((await execa("nsenter", command, { input, timeout: waitSeconds * 1000 })).stdout) as unknown[];
  }

  async close(): Promise<void> {
    await Promise.all([...new Set(this.opened)].map((debian) => debian.end()));
  }

  private async openDebian(): Promise<Debian> {
    const { folder } = await verticaPackages(console.log);
    const debian = await Debian.open(await guestImage("debian-12", console.log), folder);
    this.opened.push(debian);
    return debian;
  }
}

/** Returns a lab for a suite. The suite is skipped without root. */
export function labFor(suite: Mocha.Suite): Lab {
  const lab = new Lab();
  suite.timeout("10m");
  suite.beforeAll(function () {
    if (process.getuid?.() !== 0) this.skip();
  });
  suite.afterAll(() => lab.close());
  return lab;
}

/** Installs the first release on `hosts` from this host, and creates database db with table t. */
export async function createDatabase(host: Host, hosts: string): Promise<void> {
  await host.run(`dpkg -i ${debOf(releases[0])} && setup --hosts ${hosts} && at create_db -d db -s ${hosts}`);
  await host.sql("CREATE TABLE t (id int NOT NULL, text varchar(5000))");
}
