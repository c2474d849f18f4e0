import { deepEqual, doesNotMatch, equal, match, notEqual, ok, rejects } from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { nextSecond } from "../../../harness/backups";
import { slow } from "../../../support/depth";
import { firstRelease } from "../../../support/loopbackAgent";
import { BackupLab } from "./backupLab";
import { wideColumns, workload, workloadSettings } from "./backupWorkload";

const emptyCopy = "CREATE TABLE shop.copy (PRIMARY KEY (id)) AS SELECT * FROM shop.item WHERE 0";

describe("backups of a real MariaDB cluster on loopback", function () {
  this.timeout("10m");
  let lab: BackupLab;
  afterEach(async function () {
    if (this.currentTest!.state === "failed")
      for (const name of lab.names)
        console.log(
          lab.cluster
            .log(name)
            .match(/.*ERROR.*/g)
            ?.slice(0, 5)
            .join("\n") ?? "",
        );
    await lab.end();
  });

  const assertRestoresExactly = async (restoreFrom: object = {}, configuration?: Record<string, string>) => {
    const remarks = await lab.restore(restoreFrom, configuration);
    equal(...(await lab.dumps()));
    return remarks;
  };
  const newestBackup = async () => (await lab.agents[0]!.report()).backups.at(-1)!;
  const gtids = () => Promise.all(lab.names.map((name) => lab.sql("SELECT WSREP_LAST_SEEN_GTID()", name)));
  const addColumnMemberByMember = async (prefix = "") => {
    for (const name of lab.names)
      await lab.sql(`${prefix} SET wsrep_osu_method = RSU; ALTER TABLE shop.item ADD n INT`, name);
    await lab.sql("UPDATE shop.item SET n = 7");
  };
  /** Leaves what a move-in from a source with a high GTID leaves on a member that was copied from the first. */
  const rememberSourcePosition = () =>
    lab.sql("SET GLOBAL gtid_slave_pos = '0-77-900000000'", lab.names.at(-1)).then(() => undefined);

  it("proves and restores statements of many kinds, and a rolling schema upgrade", async () => {
    lab = await BackupLab.start(2, { configuration: workloadSettings });
    lab.agentSettings = { verify: "daily" };
    await lab.install();
    await rememberSourcePosition();
    await lab.backUp();
    await addColumnMemberByMember();
    await lab.sql(workload);
    await lab.sql("DROP USER web, nobody").catch(() => undefined);
    await lab.ship();
    // The new cluster has none of the old one's settings.
    await assertRestoresExactly({}, {});
    equal(
      await lab.restoredSql("SELECT row_format FROM information_schema.tables WHERE table_name = 'wide'"),
      "Compact",
    );
    await lab.backUp();
    const { backups, provenWindows, problems } = await lab.agents[0]!.report();
    deepEqual([problems, provenWindows], [[], [{ from: backups[0]!.time, until: backups[1]!.time }]]);
    ok(backups[1]!.restoreSeconds! > 0);
  });

  for (const release of [undefined, firstRelease]) {
    const writer = release ? "that the first release wrote" : "that this release wrote";
    async function start(...args: Parameters<typeof BackupLab.start>) {
      lab = await BackupLab.start(...args);
      lab.release = release;
      await lab.install();
    }

    describe(`${writer}, are restored exactly`, () => {
      slow("after CREATE EVENT", async () => {
        await start(1);
        await lab.backUp();
        await lab.sql("CREATE EVENT shop.e ON SCHEDULE EVERY 1 DAY DO DO 1; INSERT INTO shop.item VALUES (2)");
        await lab.ship();
        await assertRestoresExactly();
      });

      slow("if the members' GTIDs differed when the logs were switched on", async () => {
        await start(3, { hasLogs: false });
        await lab.sql(`${emptyCopy}; INSERT INTO shop.item VALUES (2)`);
        await lab.switchLogsOn();
        notEqual(new Set(await gtids()).size, 1);
        await lab.ship();
        await lab.sql("INSERT INTO shop.item VALUES (3)");
        const name = await lab.backUp();
        await lab.sql("CREATE TABLE shop.later (id INT PRIMARY KEY); INSERT INTO shop.item VALUES (4)");
        await lab.sql("SET sql_log_bin = 0; INSERT INTO shop.later VALUES (1)", "db-3");
        await lab.ship();
        // Only the member that counted differently ships the last writes.
        await lab.sql("ALTER TABLE shop.later ADD n INT; INSERT INTO shop.item VALUES (5)");
        await lab.ship(lab.agents.slice(-1));
        await assertRestoresExactly();
        await lab.restore({ at: name });
        equal(await lab.restoredSql("SELECT GROUP_CONCAT(id) FROM shop.item"), "1,2,3");
        if (!release) equal(new Set(await gtids()).size, 1);
      });

      slow("if the member remembers the position of a move-in's source", async () => {
        await start(2);
        await rememberSourcePosition();
        await lab.sql("INSERT INTO shop.item VALUES (2); CREATE TABLE shop.before (id INT PRIMARY KEY)");
        await lab.backUp();
        await lab.sql("CREATE TABLE shop.later (id INT PRIMARY KEY); INSERT INTO shop.item VALUES (3)");
        await lab.ship();
        await assertRestoresExactly();
      });

      slow("after a column was added member by member", async () => {
        await start(3);
        await lab.backUp();
        await addColumnMemberByMember();
        await lab.ship();
        await assertRestoresExactly();
      });

      slow("with a table that needs innodb_strict_mode to be off", async () => {
        await start(1, { configuration: { innodb_strict_mode: "OFF" } });
        await lab.backUp();
        await lab.sql(`CREATE TABLE shop.wide (id INT PRIMARY KEY, ${wideColumns}) CHARSET utf8mb4`);
        await lab.ship();
        await assertRestoresExactly();
      });

      slow("if the last write before the backup was not in its member's log", async () => {
        await start(2);
        await lab.duringBackup("db-2", {
          before: "SET sql_log_bin = 0; CREATE TABLE shop.t (id INT PRIMARY KEY); INSERT INTO shop.t VALUES (1)",
        });
        await lab.sql("INSERT INTO shop.t VALUES (2)");
        await lab.ship();
        await assertRestoresExactly();
      });

      slow("if a table existed only during the backup", async () => {
        await start(1);
        lab.agentSettings = { verify: "daily" };
        await lab.install();
        const hooks = { before: "CREATE TABLE shop.brief (id INT PRIMARY KEY)", after: "DROP TABLE shop.brief" };
        // The first release fails here, and marks the backup as damaged.
        await lab.duringBackup("db-1", hooks).catch((error: unknown) => ok(release, error as Error));
        await lab.ship();
        await assertRestoresExactly();
        if (!release) ok((await newestBackup()).verified);
      });
    });
  }

  slow("realigns GTIDs that drift apart while the logs are shipped", async () => {
    lab = await BackupLab.start(2);
    await lab.install();
    await lab.backUp();
    await lab.sql(
      "SET wsrep_gtid_seq_no = 1000500; CREATE TABLE shop.t (id INT PRIMARY KEY); INSERT INTO shop.t VALUES (1)",
    );
    notEqual(new Set(await gtids()).size, 1);
    await lab.ship();
    equal(new Set(await gtids()).size, 1);
    await lab.sql("INSERT INTO shop.t VALUES (2)");
    await lab.ship();
    await assertRestoresExactly();
  });

  slow("enables the events that another member had enabled, and names those that it does not know", async () => {
    lab = await BackupLab.start(2);
    await lab.install();
    const event = (name: string, status = "") => `EVENT shop.${name} ON SCHEDULE EVERY 1 DAY ${status} DO DO 1;`;
    await lab.sql(`CREATE USER app; CREATE DEFINER = app ${event("active")} CREATE ${event("paused", "DISABLE")}`);
    await lab.agents[1]!.work();
    await lab.sql(`CREATE ${event("recent")}`);
    match(await lab.backUp().then(() => lab.restore()), /these events stay disabled.*: shop\.recent\. /);
    const script = readFileSync(join(lab.restoredFolder, ".restore/enable-events.sql"), "utf8");
    equal(
      await lab.restoredSql(`${script} SELECT name, definer FROM mysql.event WHERE status = 'ENABLED'`),
      "active\tapp@%",
    );
  });

  slow("takes a backup after a major upgrade, and after a change of a setting that a replay needs", async () => {
    lab = await BackupLab.start(1);
    await lab.install();
    const agent = lab.agents[0]!;
    const name = await lab.backUp();
    await agent.python(`import catalog
backup = catalog.get(store, "backups/${name}")
backup["parts"]["data"]["version"] = "10.6"
catalog.put(store, "backups/${name}", backup)`);
    await lab.install();
    await agent.work();
    equal((await newestBackup()).reason, "upgrade");
    await lab.sql("SET GLOBAL innodb_default_row_format = compact");
    await lab.install();
    await agent.work();
    equal((await newestBackup()).reason, "settings");
  });

  slow("names a transaction that cannot be replayed, and each remedy works", async () => {
    lab = await BackupLab.start(1);
    await lab.install();
    await lab.backUp();
    await lab.sql(
      "INSERT INTO shop.item VALUES (2); SET sql_log_bin = 0; CREATE TABLE shop.hidden (id INT PRIMARY KEY)",
    );
    const insert = async (id: number) =>
      lab.sql(`INSERT INTO shop.hidden VALUES (${id}); SELECT WSREP_LAST_WRITTEN_GTID()`);
    const [first, second] = [await insert(4711), await insert(4712)];
    await lab.sql("INSERT INTO shop.item VALUES (3)");
    await lab.ship();
    const message = await lab.restore().catch((error: Error) => error.message);
    match(
      message,
      new RegExp(`transaction ${first}.*rows in shop.hidden .* error 1146.*add "${first}" to restoreFrom.skip`),
    );
    doesNotMatch(message, /4711/);
    const ids = () => lab.restoredSql("SELECT GROUP_CONCAT(id) FROM shop.item");
    await lab.restore({ at: /restoreFrom\.at to "(.*?)"/.exec(message)![1] });
    equal(await ids(), "1,2");
    await rejects(lab.restore({ skipTransactions: [first] }), new RegExp(`transaction ${second}.*allowDifferences`));
    match(await lab.restore({ skipTransactions: [first, second] }), /left out/);
    equal(await ids(), "1,2,3");
    match(await lab.restore({ skipTransactions: [first], allowDifferences: true }), /left out .* error 1146/);
    equal(await ids(), "1,2,3");
  });

  slow("refuses data that lack a table of the backup, or a column of the logs", async () => {
    lab = await BackupLab.start(2);
    await lab.install();
    await new Promise((resolve) => setTimeout(resolve, 2000));
    const name = await lab.backUp();
    await addColumnMemberByMember("SET sql_log_bin = 0;");
    await lab.ship();
    await rejects(lab.restore(), /shop\.item lacks columns that the logs have values for/);
    match(await lab.restore({ allowDifferences: true }), /warning: .*shop\.item lacks columns/);
    const removeTable = `rm ${lab.restoredFolder}/.restore/work/data/shop/item.ibd`;
    await rejects(lab.restore({ at: name }, undefined, removeTable), /0 tables in shop instead of 1/);
  });

  slow("fails the proof if a write is in no log, and refuses to rely on those logs", async () => {
    lab = await BackupLab.start(1);
    lab.agentSettings = { verify: "daily" };
    await lab.install();
    await lab.backUp();
    await lab.sql("SET sql_log_bin = 0; INSERT INTO shop.item VALUES (2)");
    const at = await nextSecond();
    await lab.backUp();
    const { problems, backups } = await lab.agents[0]!.report();
    match(
      problems.join(),
      /failed their proof: after their replay, the data of shop\.item has 1 rows .* instead of 2 rows/,
    );
    equal(backups.at(-1)!.reason, "proof");
    await rejects(lab.restore({ at }), /cannot rely on the logs .*allowDifferences/);
    await lab.restore({ at, allowDifferences: true });
    equal(await lab.restoredSql("SELECT id FROM shop.item"), "1");
    await lab.backUp();
    deepEqual((await lab.agents[0]!.report()).problems, []);
  });

  slow("proves the logs between backups that are taken under writes and changes of the schema", async () => {
    lab = await BackupLab.start(2);
    lab.agentSettings = { verify: "daily" };
    await lab.install();
    let isWriting = true;
    const write = async (name: string) => {
      const rows =
        `INSERT INTO shop.item VALUES (RAND() * 2e9) ON DUPLICATE KEY UPDATE id = id; DO SLEEP(0.005);`.repeat(50);
      const table = `shop.\`${name}\``;
      while (isWriting)
        await lab.sql(`CREATE TABLE ${table} LIKE shop.item; ${rows} DROP TABLE ${table}; ${rows}`, name);
    };
    const writers = Promise.all(lab.names.map(write));
    const backUpAndCheck = async () => {
      for (let count = 0; count < 3; count++) await lab.backUp();
    };
    await Promise.all([writers, backUpAndCheck().finally(() => (isWriting = false))]);
    const { backups, problems } = await lab.agents[0]!.report();
    deepEqual([problems, backups[1]!.proof?.failure], [[], null]);
    await lab.ship();
    await assertRestoresExactly();
  });
});
