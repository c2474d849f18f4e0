import { deepEqual, rejects } from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { existsSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { aptPreferencesFile, aptPreferences } from "../../../../provider/datastores/redis/settings/configuration";
import { handlersByAction } from "../../../../provider/datastores/redis/actions/handlers";
import type { Guest } from "../../../../provider/guest/guest";
import { fast } from "../../../support/clock";
import { named } from "./model";
import { guests } from "./servers";

/** Package versions from Debian and from the vendors' own repositories. */
const offered = {
  redis: ["5:7.0.15-1~deb12u5", "6:7.2.4-1rl1~bookworm1", "6:7.4.1-1rl1~bookworm1", "5:7.72.0-1"],
  valkey: ["8.0.2+dfsg-1", "8.1.1+dfsg1-3+deb13u3"],
};

const entry = (name: string, version: string, more = ""): string => `Package: ${name}
Version: ${version}
Architecture: all
Maintainer: nobody
${more}Filename: ./${name}
Size: 1
SHA256: ${"0".repeat(64)}
`;

/** A package source that has only an index. */
class Source {
  readonly folder = mkdtempSync(join(tmpdir(), "apt-"));

  constructor() {
    for (const folder of ["source", "lists/partial", "cache/archives/partial", "preferences"])
      mkdirSync(join(this.folder, folder), { recursive: true });
    const packages = Object.entries(offered).flatMap(([vendor, versions]) =>
      versions.flatMap((version) => [
        entry(`${vendor}-server`, version, `Depends: ${vendor}-tools (= ${version})\n`),
        entry(`${vendor}-tools`, version),
      ]),
    );
    writeFileSync(join(this.folder, "source/Packages"), packages.join("\n"));
    writeFileSync(join(this.folder, "sources.list"), `deb [trusted=yes] file:${this.folder}/source ./\n`);
    writeFileSync(join(this.folder, "status"), "");
    this.apt("update");
  }

  private apt(...words: string[]): string {
    const places = {
      "State::lists": "lists",
      "State::status": "status",
      Cache: "cache",
      "Etc::sourcelist": "sources.list",
      "Etc::sourceparts": "none",
      "Etc::preferencesparts": "preferences",
      "Etc::preferences": "none",
    };
    const options = Object.entries(places).flatMap(([key, path]) => ["-o", `Dir::${key}=${join(this.folder, path)}`]);
    try {
      return execFileSync("apt-get", [...options, "-o", "APT::Sandbox::User=root", "-q", ...words], {
        encoding: "utf8",
        stdio: "pipe",
        timeout: 30_000,
      });
    } catch (error) {
      return (error as { stdout: string }).stdout;
    }
  }

  /** Returns the packages that apt would install with these preferences. */
  installs(name: string, preferences: string): string[] {
    writeFileSync(join(this.folder, "preferences/99-datastore"), preferences);
    return [...this.apt("--simulate", "install", name).matchAll(/^Inst (\S+) \((\S+)/gm)].map(
      ([, installed, version]) => `${installed} ${version}`,
    );
  }
}

describe("the packages of a Redis member", function () {
  let source: Source;
  before(function () {
    if (!existsSync("/usr/bin/apt-get")) this.skip();
    source = new Source();
  });
  after(() => source && rmSync(source.folder, { recursive: true }));

  it("are installed only in the requested major version, even from a vendor's repository or when newer ones exist", () => {
    const installed = (vendor: "redis" | "valkey", version: string) =>
      source.installs(`${vendor}-server`, aptPreferences(vendor, version));
    deepEqual(installed("redis", "7.0"), ["redis-tools 5:7.0.15-1~deb12u5", "redis-server 5:7.0.15-1~deb12u5"]);
    deepEqual(installed("redis", "7.2"), ["redis-tools 6:7.2.4-1rl1~bookworm1", "redis-server 6:7.2.4-1rl1~bookworm1"]);
    deepEqual(installed("valkey", "8.0"), ["valkey-tools 8.0.2+dfsg-1", "valkey-server 8.0.2+dfsg-1"]);
    deepEqual(installed("redis", "8.0"), []);
  });

  it("are refused with a list of the offered versions if the requested one is missing", () =>
    fast(async () => {
      const all = guests(named(3, 1));
      const written: string[] = [];
      const guest: Guest = {
        ...(await all.redis.guest("db-1-1")),
        probe: (command) =>
          Promise.resolve(
            command.includes("madison")
              ? " 5:7.0.15-1~deb12u5 \n 5:7.0.11-1 \n"
              : command.startsWith("for name in")
                ? "redis-server"
                : "",
          ),
        run: () => Promise.resolve(""),
        write: (path) => Promise.resolve(written.push(path) > 0),
      };
      const { spec } = all.redis;
      const cluster = {
        ...all.redis,
        spec: { ...spec, options: { ...spec.options, version: "7.2" } },
        guest: () => Promise.resolve(guest),
      };
      await rejects(
        handlersByAction.install(cluster, all.memberOf("db-1-1"), { do: "install", on: ["db-1-1"] }),
        /db-1-1 is offered 5:7\.0\.15-1~deb12u5, 5:7\.0\.11-1, but 7\.2 is required/,
      );
      deepEqual(
        written.filter((path) => path === aptPreferencesFile),
        [aptPreferencesFile],
      );
    }));
});
