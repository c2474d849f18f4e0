import { deepEqual, equal, match } from "node:assert/strict";
import { GaleraFixture } from "../harness/galera/fixture";

const three = ["orders-1", "orders-2", "orders-3"];

describe("a Galera cluster that gets another major version, on real guests", function () {
  const fixture = new GaleraFixture(this);
  const each = (command: string) =>
    Promise.all(three.map(async (name) => (await fixture.cluster.guest(name).probe(command)).trim()));
  const held = () => each("apt-mark showhold | grep -cxE 'mariadb-(server|server-core|backup)|galera-4' || true");

  /** Runs a query on all members, checks that they agree, and returns the result. */
  const same = async (query: string): Promise<string> => {
    const answers = await Promise.all(
      three.map((name) => fixture.cluster.sql(name, `SET SESSION wsrep_sync_wait = 15; ${query}`)),
    );
    deepEqual(
      answers,
      answers.map(() => answers[0]),
    );
    return answers[0]!.trim();
  };
  /**
   * Writes to tables with the server's default collation, using rows that are equal in some collations, and to a
   * system-versioned table that the previous version created.
   */
  const writeToAll = async () => {
    for (const [index, name] of three.entries()) {
      const table = `shop.words_${index}_${Date.now()}`;
      await fixture.cluster.sql(
        name,
        `CREATE TABLE ${table} (id INT PRIMARY KEY, word VARCHAR(20) CHARACTER SET utf8mb4, UNIQUE (word)); ALTER TABLE ${table} CONVERT TO CHARACTER SET utf8mb4`,
      );
      for (const [id, word] of ["s", "ß"].entries())
        await fixture.cluster.sql(three[(index + id) % 3]!, `INSERT IGNORE INTO ${table} VALUES (${id}, '${word}')`);
      await same(`SELECT * FROM ${table}`);
      await fixture.cluster.sql(name, `UPDATE shop.history SET word = '${table}' WHERE id = ${index}`);
    }
    await same("SELECT * FROM shop.history ORDER BY id");
    await fixture.whole(three);
  };

  it("is created with packages that are held, and written to", async () => {
    await fixture.up();
    await fixture.whole(three);
    await fixture.cluster.sql(
      "orders-1",
      "CREATE DATABASE IF NOT EXISTS shop; CREATE TABLE shop.history (id INT PRIMARY KEY, word VARCHAR(60)) WITH SYSTEM VERSIONING; INSERT INTO shop.history VALUES (0, 'a'), (1, 'b'), (2, 'c')",
    );
    deepEqual(await held(), ["4", "4", "4"]);
    await fixture.write();
  });

  it("holds packages again that were unheld manually, without a restart", async () => {
    const before = await fixture.starts();
    await fixture.cluster.guest("orders-2").probe("apt-mark unhold mariadb-server >/dev/null");
    await fixture.refresh();
    deepEqual(await fixture.previewed(), ["install orders-2", `verify ${three.join(" ")}`]);
    await fixture.during("hold packages again", () => fixture.up(), { within: 5 });
    deepEqual(await held(), ["4", "4", "4"]);
    deepEqual(await fixture.starts(), before);
    await fixture.nothingToDo();
  });

  it("refuses a version without a new image, an unsupported upgrade path, and a downgrade", async () => {
    await fixture.setConfig({ version: "11.8" });
    match(
      await fixture.refused(["preview"]),
      /refused: cannot change `version` without changing `image`.*orders-1, orders-2, orders-3 have 10\.11 installed.*the desired version is 11\.8/,
    );
    await fixture.setConfig({ version: "12.3", image: "debian-13" });
    match(
      await fixture.refused(["preview"]),
      /refused: cannot upgrade between these major versions, because the vendor does not support that path.*upgrade to "11\.4" or "11\.8" first/,
    );
    await fixture.setConfig({ version: "10.6" });
    match(
      await fixture.refused(["preview"]),
      /refused: cannot downgrade a member whose data were opened by a newer version/,
    );
  });

  it("enlarges its gcache, one member at a time", async () => {
    await fixture.setConfig({ gcacheSize: "192M", version: "10.11", image: "debian-12" });
    deepEqual(await fixture.previewed(), [
      `configure ${three.join(" ")} (gcacheSize at a restart)`,
      ...three.map((name) => `restart ${name}`),
      `verify ${three.join(" ")}`,
    ]);
    await fixture.during("a larger gcacheSize", () => fixture.up(), { within: 5 });
    for (const name of three)
      match(await fixture.cluster.sql(name, "SELECT @@wsrep_provider_options"), /gcache\.size = 192M/);
    await fixture.nothingToDo();
  });

  it("upgrades one member at a time with incremental state transfers, although the run is killed", async () => {
    await fixture.setConfig({ version: "11.8", image: "debian-13" });
    const anew = (name: string) => [
      `rebuild ${name} (debian-13, 10.11 to 11.8)`,
      `install ${name} (10.11 to 11.8)`,
      ...["mount", "configure", "join"].map((step) => `${step} ${name}`),
      `upgrade ${name} (system tables of 11.8)`,
    ];
    deepEqual(await fixture.previewed(), [
      ...three.flatMap(anew),
      `configure ${three.join(" ")} (defaults of 11.8)`,
      `verify ${three.join(" ")}`,
    ]);
    const tablespaces = await fixture.tablespaces();
    await fixture.during(
      "10.11 to 11.8, killed",
      async () => {
        await fixture.cutAt(["join"], "kill -9 of the CLI", 500);
        await fixture.cutAt(["upgrade"], "kill -9 of the CLI", 0);
        await fixture.whole(three);
        equal(
          (await Promise.all(three.map((name) => fixture.cluster.sql(name, "SELECT @@version")))).filter((version) =>
            version.startsWith("11.8"),
          ).length,
          1,
        );
        await writeToAll();
        await fixture.up();
      },
      { within: 5 },
    );
    await fixture.whole(three);
    deepEqual(await fixture.gotAllAnew(tablespaces), []);
    equal(await same("SELECT @@GLOBAL.character_set_collations, @@GLOBAL.collation_server"), "utf8mb4_uca1400_ai_ci");
    await writeToAll();
    deepEqual(await held(), ["4", "4", "4"]);
    for (const name of three) match(await fixture.cluster.sql(name, "SELECT @@version"), /^11\.8\./);
    for (const version of await each(
      "cat /var/lib/datastore/.written-by; cut -d . -f 1,2 /var/lib/datastore/mysql/mariadb_upgrade_info; stat -c %U /var/lib/datastore/mysql/ibdata1",
    ))
      equal(version, "11.8\n11.8\nmysql");
    await fixture.nothingToDo();
  });

  it("refuses a downgrade afterwards", async () => {
    await fixture.setConfig({ version: "10.11", image: "debian-12" });
    match(
      await fixture.refused(["preview"]),
      /refused: cannot downgrade a member whose data were opened by a newer version.*orders-1, orders-2, orders-3 have 11\.8 installed and data written by 11\.8; the desired version is 10\.11.*set `version` to "11\.8"/,
    );
    await fixture.setConfig({ version: "11.8", image: "debian-13" });
    await fixture.nothingToDo();
  });

  it("has lost no acknowledged row", () => fixture.nothingLost());
});
