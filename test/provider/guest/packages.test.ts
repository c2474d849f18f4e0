import { deepEqual, ok } from "node:assert/strict";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import execa from "execa";
import { mariadb } from "../../../provider/datastores/galera/vendors/vendor";
import { hostRequirements } from "../../../provider/datastores/galera/requirements";
import { checksForEveryHost, type PreflightHost } from "../../../provider/member/preflight";
import type { Guest } from "../../../provider/guest/guest";
import {
  holdPackages,
  printMajorVersionScript,
  printInstalledVersionScript,
  installPackages,
  printCandidateVersionScript,
  excludeFromUnattendedUpgrades,
  excludeFromNeedrestart,
  listPackagesNotOnHoldScript,
} from "../../../provider/guest/packages";

/** Returns the file that excludes packages with these prefixes from unattended upgrades. */
async function written(beginnings: string[]): Promise<[path: string, content: string]> {
  const files: [string, string][] = [];
  const guest: Pick<Guest, "write"> = {
    write: async (path, content) => {
      files.push([path, content]);
      return true;
    },
  };
  await excludeFromUnattendedUpgrades(guest as Guest, beginnings);
  deepEqual(files.length, 1);
  return files[0]!;
}

describe("the version that package sources offer", () => {
  const offered = async (candidate: string) =>
    (
      await execa("bash", [
        "--norc",
        "-euo",
        "pipefail",
        "-c",
        `apt-cache() { [ "$*" = "policy mariadb-server" ] && printf '%s\\n' mariadb-server: '  Installed: (none)' '  Candidate: ${candidate}' '  Version table:' '     1:10.11.19-0+deb12u1 500'; }
${printCandidateVersionScript("mariadb-server")}`,
      ])
    ).stdout;

  it("is apt's candidate, or empty if there is none", async () =>
    deepEqual([await offered("1:10.11.19-0+deb12u1"), await offered("(none)")], ["1:10.11.19-0+deb12u1", ""]));
});

describe("held packages", () => {
  /** The packages that a fake `dpkg-query` reports. The fake `apt-mark` prints its arguments. */
  const known =
    "ii mariadb-server 1:10.11.19-0+deb12u1\nhi galera-4 26.4.22-0+deb12u1\nrc mariadb-client-10.5 1:10.5.1\nun galera-3\nii socat 1.7";
  const dpkg = `dpkg-query() { format=$3; shift 3
  for each; do while read -r state name version; do case "$name" in $each) continue 2;; esac; done <<<'${known}'; unknown=yes; done
  while read -r state name version; do for each; do case "$name" in $each) case "$format" in *Package*) echo "$state $name";; *) echo "$state $version";; esac;; esac; done; done <<<'${known}'; [ -z "\${unknown:-}" ]; }
apt-mark() { echo "$@" >&2; }`;
  const shell = async (command: string) =>
    execa("bash", ["--norc", "-euo", "pipefail", "-c", `${dpkg}\n${command}`], { all: true });

  it("count as installed", async () => {
    deepEqual(
      [
        (await shell(printInstalledVersionScript("galera-4"))).stdout,
        (await shell(`${printInstalledVersionScript("galera-3")} || true`)).stdout,
      ],
      ["26.4.22-0+deb12u1", ""],
    );
    deepEqual(
      [
        (await shell(printMajorVersionScript("mariadb-server"))).stdout,
        (await shell(printMajorVersionScript("galera-3"))).stdout,
      ],
      ["10.11", ""],
    );
  });

  it("are skipped, so that only the remaining packages are put on hold", async () => {
    deepEqual((await shell(listPackagesNotOnHoldScript(["mariadb", "galera", "valkey"]))).stdout, "mariadb-server");
    let told = "";
    await holdPackages(
      {
        run: async (command: string) => {
          told = command;
          return "";
        },
      } as unknown as Guest,
      ["mariadb", "galera", "valkey"],
    );
    deepEqual((await shell(told.replace(">/dev/null", ""))).all, "hold mariadb-server");
  });
});

describe("the download for an installation", () => {
  /**
   * Runs `command` through the installation's `fetch` function, with a timeout of `seconds` per attempt. Returns the
   * number of attempts and the exit code.
   */
  async function fetched(seconds: number, command: string): Promise<[tries: number, ended: number]> {
    let script = "";
    const guest = {
      name: "db-1",
      log: () => undefined,
      probe: async (asked: string) => (asked.includes("ActiveState") ? "inactive" : "mariadb-server"),
      run: async (told: string) => {
        script += told;
        return "";
      },
    };
    await installPackages(guest as unknown as Guest, ["mariadb-server"]).catch(() => undefined);
    const [words] = /^fetch\(\) .*$/m.exec(script)!;
    const { stdout } = await execa("bash", [
      "-c",
      `${words}\nfetch ${seconds} bash -c 'echo tried; ${command}'; echo "ended $?"`,
    ]);
    return [stdout.split("tried").length - 1, Number(/ended (\d+)/.exec(stdout)![1])];
  }

  it("is tried once if it succeeds or fails outright", async () =>
    deepEqual(
      [await fetched(5, "true"), await fetched(5, "exit 100")],
      [
        [1, 0],
        [1, 100],
      ],
    ));
  it("is tried three times if the source hangs", async () => deepEqual(await fetched(0.2, "sleep 5"), [3, 1]));
});

describe("packages excluded from unattended-upgrades", () => {
  it("are given to apt as prefix patterns that match only the database's packages", async function () {
    if ((await execa("apt-config", ["--version"], { reject: false })).failed) this.skip();
    const folder = mkdtempSync(join(tmpdir(), "packages-"));
    try {
      const file = join(folder, "99-datastore");
      writeFileSync(
        file,
        `Dir::Etc { main "/dev/null"; parts "${folder}/none"; };\n${(await written(mariadb.families))[1]}`,
      );
      const { stdout } = await execa("apt-config", ["dump", "Unattended-Upgrade"], { env: { APT_CONFIG: file } });
      const patterns = [...stdout.matchAll(/^Unattended-Upgrade::Package-Blacklist:: "(.*)";$/gm)].map(
        ([, pattern]) => new RegExp(`^(?:${pattern})`),
      );
      const spared = (name: string) => patterns.some((pattern) => pattern.test(name));
      for (const name of [
        ...mariadb.packages.filter((each) => !["socat", "xfsprogs"].includes(each)),
        "mariadb-server-core",
        "mariadb-client",
        "mariadb-common",
      ])
        ok(spared(name), name);
      for (const name of ["socat", "libmariadb3", "libc6", "linux-image-amd64"]) ok(!spared(name), name);
    } finally {
      rmSync(folder, { recursive: true });
    }
  });

  it("are the same as in the preflight's advice for an existing member", async () => {
    const machine = {
      needs: hostRequirements({ vendor: "mariadb", configuration: {} }),
      sight: { upgrades: true, reboots: false, spared: "" },
    } as unknown as PreflightHost;
    const { wayForward } = checksForEveryHost.find(({ name }) => name === "checkUnattendedUpgrades")!(machine, []) as {
      wayForward: string;
    };
    const [path, content] = await written(mariadb.families);
    const [, told, to] = /echo '(.*)' \| sudo tee (.*)`/.exec(wayForward)!;
    deepEqual([content.split("\n").slice(1), path], [[told, ""], to]);
  });
});

describe("the needrestart exclusion", () => {
  it("matches only the datastore's unit", async () => {
    let text = "";
    await excludeFromNeedrestart(
      {
        run: async () => "",
        write: async (_: string, content: string) => {
          text = content;
          return true;
        },
      } as unknown as Guest,
      "redis-server.service",
    );
    // Mimics needrestart, which does not restart a unit whose override is 0.
    const reader = `my %nrconf = (override_rc => { qr(^dbus) => 0 }); eval $ENV{TEXT}; die $@ if $@;
for my $unit (@ARGV) { my ($first) = grep { $unit =~ /$_/ } keys %{$nrconf{override_rc}}; print "$unit\\n" if !defined $first || $nrconf{override_rc}{$first} }`;
    const { stdout } = await execa(
      "perl",
      [
        "-w",
        "-e",
        reader,
        "dbus.service",
        "redis-server.service",
        "redis-server-service",
        "redis-server.service.d",
        "cron.service",
      ],
      { env: { TEXT: text } },
    );
    deepEqual(stdout.split("\n"), ["redis-server-service", "redis-server.service.d", "cron.service"]);
  });
});
