import { match } from "node:assert/strict";
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import execa from "execa";
import { packagesForVersion } from "../../../../provider/datastores/galera/settings/configuration";
import { mariadb } from "../../../../provider/datastores/galera/vendors/vendor";
import { installDatabase } from "../../../../provider/datastores/galera/actions/prepare";
import { cluster, member } from "../../../support/cluster";

/** The packages of one version in MariaDB's repository. Each depends on exactly the same version of the others. */
const family: [name: string, ...needs: string[]][] = [
  ["mysql-common"],
  ["mariadb-common", "mysql-common"],
  ["libmariadb3", "mariadb-common"],
  ["mariadb-client-core", "libmariadb3"],
  ["mariadb-client", "mariadb-client-core"],
  ["mariadb-server-core", "mariadb-common"],
  ["mariadb-server", "mariadb-server-core", "mariadb-client"],
  ["mariadb-backup", "mariadb-client-core"],
];

describe("galera: package sources that offer several major versions", function () {
  this.timeout(60_000);
  const folder = mkdtempSync(join(tmpdir(), "sources-"));
  after(() => rmSync(folder, { recursive: true, force: true }));

  before(() => {
    for (const part of ["state/lists/partial", "cache/archives/partial", "preferences.d", "repository"])
      mkdirSync(join(folder, part), { recursive: true });
    writeFileSync(join(folder, "status"), "");
    const entry = (name: string, version: string, needs: string[] = []) =>
      [
        `Package: ${name}`,
        `Version: ${version}`,
        "Architecture: all",
        ...(needs.length > 0 ? [`Depends: ${needs.map((each) => `${each} (= ${version})`).join(", ")}`] : []),
        `Filename: ./${name}_${version}.deb`,
        "Size: 1",
        "Description: none",
        "",
      ].join("\n");
    const versions = ["1:10.11.14+maria~deb12", "1:11.4.8+maria~deb12", "1:11.8.3+maria~deb12"];
    writeFileSync(
      join(folder, "repository/Packages"),
      [
        ...versions.flatMap((version) => family.map(([name, ...needs]) => entry(name, version, needs))),
        ...["galera-4", "socat", "xfsprogs"].map((name) => entry(name, "26.4")),
      ].join("\n"),
    );
    writeFileSync(join(folder, "sources.list"), `deb [trusted=yes] file:${folder}/repository ./\n`);
    writeFileSync(
      join(folder, "apt.conf"),
      Object.entries({
        "Dir::State": `${folder}/state`,
        "Dir::State::status": `${folder}/status`,
        "Dir::Cache": `${folder}/cache`,
        "Dir::Etc::sourcelist": `${folder}/sources.list`,
        "Dir::Etc::sourceparts": "/dev/null",
        "Dir::Etc::preferences": "/dev/null",
        "Dir::Etc::preferencesparts": `${folder}/preferences.d`,
        "APT::Sandbox::User": "root",
      })
        .map(([key, value]) => `${key} "${value}";\n`)
        .join(""),
    );
  });

  for (const version of ["10.11", "11.4", "11.8"])
    it(`install all packages in the requested version: ${version}`, async () => {
      const env = { APT_CONFIG: join(folder, "apt.conf") };
      const guest = {
        name: "db-1",
        log: () => undefined,
        run: async () => "",
        probe: async (command: string) =>
          command.includes("dpkg-query -W -f '${db:Status-Abbrev}${Version}'") ? `1:${version}.1\n` : "",
        write: async (path: string, content: string) => {
          if (path.startsWith("/etc/apt/preferences.d/"))
            writeFileSync(join(folder, "preferences.d", path.split("/").at(-1)!), content);
          return true;
        },
      };
      await installDatabase(
        cluster(["db-1"], { version }, async () => guest),
        member("db-1"),
      );
      await execa("apt-get", ["update"], { env });
      const { stdout } = await execa(
        "apt-get",
        ["--simulate", "--no-install-recommends", "install", ...packagesForVersion(mariadb, version)],
        { env },
      );
      match(stdout, new RegExp(`^Inst mariadb-server \\(1:${version.replace(".", "\\.")}\\.`, "m"));
    });
});
