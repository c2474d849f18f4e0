import { deepEqual, match, ok, rejects } from "node:assert/strict";
import { cpSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import execa from "execa";
import { cassandraRepository, releases } from "../../tools/cassandra";
import type { Repository } from "../../tools/repository";
import { mavenOnly } from "../support/maven";
import { withPrograms } from "../support/programs";

describe("the apt repository with Cassandra", function () {
  this.timeout("10m");
  let scratch: string;
  let repository: Repository;

  before(async function () {
    mavenOnly(this);
    repository = await cassandraRepository("5.0", console.log);
  });
  beforeEach(() => {
    scratch = mkdtempSync(join(tmpdir(), "repository-"));
  });
  afterEach(() => rmSync(scratch, { recursive: true, force: true }));

  /** Runs apt on a repository with separate package lists, so that this machine does not change. */
  async function apt(folder: string, ...command: string[]) {
    for (const each of ["lists/partial", "archives/partial"]) mkdirSync(join(scratch, each), { recursive: true });
    writeFileSync(join(scratch, "key.asc"), repository.key);
    writeFileSync(
      join(scratch, "sources.list"),
      `deb [signed-by=${join(scratch, "key.asc")}] copy:${folder} ${repository.suite} main\n`,
    );
    writeFileSync(join(scratch, "status"), "");
    const settings = {
      "Dir::Etc::sourcelist": join(scratch, "sources.list"),
      "Dir::Etc::sourceparts": "-",
      "Dir::State::lists": join(scratch, "lists"),
      "Dir::State::status": join(scratch, "status"),
      "Dir::Cache": scratch,
      "APT::Sandbox::User": "root",
    };
    const options = Object.entries(settings).flatMap(([key, value]) => ["--option", `${key}=${value}`]);
    return execa(command[0]!, [...options, ...command.slice(1)], {
      cwd: scratch,
      env: { LC_ALL: "C" },
      all: true,
      reject: false,
    });
  }

  it("is trusted by apt with its key, and offers every release", async () => {
    const { exitCode, all } = await apt(repository.folder, "apt-get", "update", "--error-on=any");
    deepEqual([exitCode, /^[WE]:.*/m.exec(all!)], [0, null]);
    const { stdout } = await apt(repository.folder, "apt-cache", "madison", "cassandra");
    deepEqual(
      stdout
        .split("\n")
        .map((line) => line.split("|")[1]!.trim())
        .sort(),
      [...releases],
    );
    for (const version of releases)
      deepEqual((await apt(repository.folder, "apt-get", "download", `cassandra=${version}`)).exitCode, 0);
  });

  it("is rejected by apt after it is modified", async () => {
    const changed = join(scratch, "changed");
    cpSync(join(repository.folder, "dists"), join(changed, "dists"), { recursive: true });
    const file = join(changed, "dists", repository.suite, "InRelease");
    writeFileSync(file, readFileSync(file, "utf8").replace("Label: ", "Label: another "));
    match((await apt(changed, "apt-get", "update", "--error-on=any")).all!, /^E: .*not signed/m);
  });

  it("contains no private key", async () => {
    const { stdout } = await execa("find", [join(repository.folder, ".."), "-type", "f"]);
    const names = stdout.split("\n").map((name) => name.split("/").pop()!);
    deepEqual(names.filter((name) => !name.endsWith(".deb")).sort(), [
      "InRelease",
      "Packages",
      "Packages",
      "Release",
      "Release.gpg",
      "key.asc",
    ]);
    ok(repository.key.startsWith("-----BEGIN PGP PUBLIC KEY BLOCK-----"));
  });

  it("names the missing programs if it cannot be built", async () => {
    await withPrograms(["sh", "rm", "flock"], scratch, () =>
      rejects(
        cassandraRepository("5.0", () => undefined),
        /^Error: .* are missing: mvn, gpg, dpkg-deb\. Run "sudo apt-get install maven gnupg dpkg"\.$/,
      ),
    );
  });
});
