import { deepEqual, equal, match, ok } from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import execa from "execa";

interface Rule {
  match?: string;
  name?: string;
  only?: string;
  strict?: string;
  try: string;
  says: string;
  page?: string;
  seen?: string;
}

interface Fixture {
  version: string;
  strict?: string;
  statement?: string;
  options?: string;
}

const versions = ["8.0", "8.4"];
const syntax =
  "ERROR 1064 (42000): You have an error in your SQL syntax; check the manual that corresponds to your MySQL server " +
  "version for the right syntax to use";

const python = (args: string[], input = "") =>
  execa("python3", ["-m", "stand_in.fixture", ...args], { cwd: __dirname, input });

/** Returns the fake's result for each fixture: the statement translated for MariaDB, or the error. */
async function tried(trials: Fixture[]): Promise<string[]> {
  const { stdout } = await python([], trials.map((fixture) => `${JSON.stringify(fixture)}\n`).join(""));
  return stdout.split("\n").map((line) => JSON.parse(line) as string);
}

const one = async (statement: string, version = "8.4") => (await tried([{ version, statement }]))[0]!;

describe("the fake Percona XtraDB Cluster", () => {
  before(async function () {
    const { failed } = await execa("python3", ["-c", "import tomllib"], { reject: false });
    if (failed) this.skip();
  });

  describe("its rules", () => {
    let table: Record<string, Rule[]> & { pages: Record<string, string> };
    before(async () => {
      table = JSON.parse((await python(["--rules"])).stdout);
    });

    it("each reject their example with the error that they name", async () => {
      const rules = ["statement", "looked", "option"].flatMap((kind) =>
        table[kind]!.flatMap((rule) =>
          (rule.only ? [rule.only] : versions).map((version) => {
            const what = kind === "option" ? { options: rule.try } : { statement: rule.try };
            return { rule, fixture: { version, strict: rule.strict?.split(" ")[0], ...what } };
          }),
        ),
      );
      const answers = await tried(rules.map(({ fixture }) => fixture));
      const wanted = rules.map(({ rule }) => rule.says.replace("ERROR 1064 (42000): …", syntax));
      deepEqual(answers, wanted);
    });

    it("each cite a documentation page, or were observed on a real server", () => {
      for (const rule of ["statement", "looked", "option", "server"].flatMap((kind) => table[kind]!))
        match(rule.page ? table.pages[rule.page]! : `seen ${rule.seen}`, /^https:|^seen 8/, rule.try);
    });

    it("apply only to their own version and strict mode", async () => {
      equal(await one("SHOW BINARY LOG STATUS"), "SHOW MASTER STATUS");
      equal(await one("SHOW SLAVE STATUS", "8.0"), "SHOW SLAVE STATUS");
      deepEqual(
        await tried([
          { version: "8.4", strict: "MASTER", statement: "LOCK TABLES t WRITE" },
          { version: "8.4", strict: "DISABLED", statement: "INSERT INTO keyless VALUES (1)" },
        ]),
        ["LOCK TABLES t WRITE", "INSERT INTO keyless VALUES (1)"],
      );
    });

    it("ignore keywords in strings, identifiers and comments", async () => {
      for (const statement of [
        "INSERT INTO t VALUES ('@@no IDENTIFIED VIA x', \"it's\\\" RETURNING\")",
        "SELECT `returning` FROM t -- IDENTIFIED VIA x",
        "SELECT 1 /* BACKUP STAGE START */ + @@max_connections * 0",
      ])
        equal(await one(statement), statement);
    });
  });

  describe("statements of MySQL 8 that MariaDB lacks", () => {
    it("store the password hash that MySQL would store, and never the password", async () => {
      const made = await one("CREATE USER 'a'@'%' IDENTIFIED WITH caching_sha2_password BY 'secret' REQUIRE SSL");
      match(
        made,
        /^CREATE USER 'a'@'%' +IDENTIFIED VIA mysql_native_password .* 'caching_sha2_password:2441.*::' +REQUIRE SSL$/,
      );
      ok(!made.includes("secret"));
    });

    it("keep the old password beside the new one until it is discarded", async () => {
      const kept = /caching_sha2_password:(\w{140}):(\w*):'/;
      const [, , old] = kept.exec(await one("ALTER USER t IDENTIFIED BY 'new' RETAIN CURRENT PASSWORD"))!;
      const [, only, none] = kept.exec(await one("ALTER USER t DISCARD OLD PASSWORD"))!;
      deepEqual([old, none], [only, ""]);
    });

    it("return the names and values of the variables that the fake adds", async () => {
      equal(await one("SELECT @@pxc_strict_mode"), "SELECT 'ENFORCING' AS `@@pxc_strict_mode`");
      match(await one("SHOW VARIABLES LIKE 'pxc_maint_mode'"), /'pxc_maint_mode' n, 'DISABLED' v/);
    });

    it("are rejected by name if the fake does not support them", async () => {
      match(await one("CREATE USER a IDENTIFIED BY 'x' PASSWORD HISTORY 5"), /does not imitate PASSWORD HISTORY$/);
      match(await one("SELECT * FROM performance_schema.pxc_cluster_view"), /does not imitate .*pxc_cluster_view$/);
    });
  });

  it("has no MariaDB options in its lists of Percona options", () => {
    for (const version of versions) {
      const names = readFileSync(join(__dirname, "known", `${version}.txt`), "utf8").split("\n");
      ok(names.length > 700);
      deepEqual(
        names.filter((name) => /^(aria|wsrep_sst_auth|galera)/.test(name)),
        [],
      );
    }
  });
});
