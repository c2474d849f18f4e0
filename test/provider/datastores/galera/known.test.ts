import { mkdtempSync, readdirSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { golden } from "../../../support/goldens";
import { wordsIn } from "../words";
import { help, programsOf, releases, type Version } from "./versions";

const known = join(__dirname, "../../../../provider/datastores/galera/known");

describe("galera: the options that a preview knows", function () {
  this.timeout(60_000);
  const folder = mkdtempSync(join(tmpdir(), "options-"));
  after(() => rmSync(folder, { recursive: true, force: true }));

  const plain = (names: Iterable<string>) =>
    [...new Set([...names].map((name) => name.toLowerCase().replaceAll("-", "_")))].sort();
  const found = (text: string, pattern: RegExp) => plain([...text.matchAll(pattern)].map(([, name = ""]) => name));

  /** Returns the options that a server lists with all bundled plugins loaded. */
  const listed = async (version: Version) => {
    const plugins = join(await programsOf(version), "usr/lib/mysql/plugin");
    const load = readdirSync(plugins)
      .filter((file) => file.endsWith(".so"))
      .map((file) => `--plugin-load-add=${file}`);
    const { stdout } = await help(version, folder, [`--plugin-dir=${plugins}`, "--plugin-maturity=unknown", ...load]);
    return found(stdout, /^ +(?:-\S, )?--([\w-]+)/gm);
  };

  /** Returns the options that a server does not list, but ignores with a warning. */
  const readOver = async (version: Version, others: string[]) => {
    const words = plain(wordsIn(join(await programsOf(version), "usr/sbin/mariadbd"))).filter(
      (word) => !/^(loose|skip|disable|enable|maximum|autoset)(_|$)/.test(word),
    );
    const file = join(folder, "options.cnf");
    writeFileSync(
      file,
      `[mysqld]\n${words
        .filter((word) => !others.some((name) => name.startsWith(word)))
        .map((word) => `loose_${word}\n`)
        .join("")}`,
    );
    return found(
      (await help(version, folder, [`--defaults-file=${file}`])).stderr,
      /\[Warning\] '([\w-]+)' (?:was removed|is MySQL)/g,
    );
  };

  for (const version of Object.keys(releases) as Version[])
    it(`are those that MariaDB ${version} knows`, async () => {
      const names = await listed(version);
      golden(
        join(known, `MariaDB-${version}.txt`),
        `${plain([...names, ...(await readOver(version, names))]).join("\n")}\n`,
      );
    });
});
