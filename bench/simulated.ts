import { Server, type ServerChannel } from "ssh2";
import { newKey } from "../test/provider/guest/sshd";
import { answer } from "../test/support/machine";

/**
 * The milliseconds that a real guest needs for a command, and to download and install MariaDB. Measured with `npm run bench
 * -- cluster`.
 */
const commandMilliseconds = 30;
export const installationMilliseconds = 15_000;

/** A simulated guest that supports only the parallel phases. */
class Simulated {
  logins = 0;
  private readonly files: Record<string, string> = {};
  private uuid = "";
  private mounted = false;
  private installedAt?: number;

  constructor(private readonly name: string) {}

  private installation(): "none" | "running" | "done" {
    return this.installedAt === undefined ? "none" : Date.now() < this.installedAt ? "running" : "done";
  }

  /** Returns the installed version, the options file and the CA bundle, as the provider observes them. */
  private software(): string {
    const fileNamed = (name: string) => Object.entries(this.files).find(([path]) => path.endsWith(name))?.[1] ?? "";
    const options = fileNamed("/99-datastore.cnf");
    return [
      `version=${this.installation() === "done" ? version : ""}`,
      "guarded=yes",
      `options=${Buffer.from(options).toString("base64")}`,
      `bundle=${Buffer.from(fileNamed("/ca.pem")).toString("base64")}`,
      `record=${/^# Certificates of the authority (.*)/m.exec(options)?.[1] ?? ""}`,
    ].join("\n");
  }

  /** Returns the standard output of a provider command, which it recognizes by substrings. */
  answer(command: string, stdin: string): string {
    const has = (...words: string[]) => words.every((word) => command.includes(word));
    const written = (path: string) => this.files[path] ?? "";
    const marker = written("/var/lib/datastore/.datastore.json").trim();
    if (has("EPOCHREALTIME")) return answer(command, this.name);
    if (has("systemd-run", "datastores-install")) this.installedAt = Date.now() + installationMilliseconds;
    else if (has("ActiveState datastores-install"))
      return this.installation() === "running" ? "activating\n" : "inactive\n";
    else if (has("journalctl")) return "Setting up packages\n";
    else if (has("ActiveState -p Job")) return "ActiveState=inactive\nJob=\n";
    else if (has("new=$(mktemp")) this.files[/mv "\$new" (\S+?);/.exec(command)![1]!] = stdin;
    else if (has("mkfs.xfs")) this.uuid = /uuid=([0-9a-f-]+)/.exec(command)![1]!;
    else if (has("systemctl enable --now var-lib-datastore.mount")) this.mounted = true;
    else if (has("blkid -p -o export"))
      return this.mounted
        ? `TYPE=xfs\nUUID=${this.uuid}\nmounted=yes\nfiles=0\n${marker && `marker=${marker}`}\n---\n`
        : "disk=blank\n";
    else if (has("for name in", "dpkg-query")) return this.installation() === "done" ? "" : "mariadb-server\n";
    else if (has('echo "version=')) return this.software();
    else if (has("dpkg-query -W")) return `${version}\n`;
    return has("new=$(mktemp") ? "changed\n" : "";
  }
}

const version = "1:10.11.14-0+deb12u2";

function serve(guest: Simulated, command: string, channel: ServerChannel): void {
  let stdin = "";
  channel.on("data", (part: Buffer) => {
    stdin += part.toString();
  });
  channel.on("end", () =>
    setTimeout(() => {
      channel.write(guest.answer(command, stdin));
      channel.exit(0);
      channel.end();
    }, commandMilliseconds),
  );
}

/**
 * Serves the guests in a separate process, so that their work does not count as the provider's. Reports when it is
 * ready, and the number of logins to each guest on request.
 */
async function main(addresses: string[], wanted: Buffer): Promise<void> {
  const hostKey = newKey();
  const guests = addresses.map((_, index) => new Simulated(`shop1-${index + 1}`));
  await Promise.all(
    addresses.map(
      (address, index) =>
        new Promise<void>((resolve, reject) =>
          new Server({ hostKeys: [hostKey] }, (connection) => {
            connection.on("error", () => undefined);
            connection.on("authentication", (attempt) =>
              attempt.method === "publickey" && attempt.key.data.equals(wanted)
                ? attempt.accept()
                : attempt.reject(["publickey"]),
            );
            connection.on("ready", () => {
              guests[index]!.logins += 1;
            });
            connection.on("session", (accept) =>
              accept().on("exec", (acceptCommand, _reject, { command }) =>
                serve(guests[index]!, command, acceptCommand()),
              ),
            );
          })
            .once("error", reject)
            .listen(22, address, resolve),
        ),
    ),
  );
  process.on("message", () => process.send!({ logins: guests.map(({ logins }) => logins) }));
  process.on("disconnect", () => process.exit());
  process.send!({ ready: true });
}

if (require.main === module)
  main(process.argv[2]!.split(","), Buffer.from(process.argv[3]!, "base64")).catch((error: NodeJS.ErrnoException) => {
    console.error(
      error.code === "EADDRINUSE"
        ? `${error.message}: the simulated guests need port 22, because the provider connects there. This machine's sshd or a killed benchmark may hold it. Find the process with \`ss -ltnp "sport = :22"\` and stop it, or restrict sshd with ListenAddress in /etc/ssh/sshd_config`
        : error,
    );
    process.exit(1);
  });
