import { deepEqual, equal, match, ok } from "node:assert/strict";
import { existsSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { copyDataToNewMember } from "../../../../provider/datastores/galera/join/initialCopy";
import { binaryLogSettings } from "../../../../provider/datastores/galera/settings/binaryLog";
import type { GaleraGuest } from "../../../../provider/datastores/galera/guest";
import { loopback, type Loopback } from "./loopback";

describe("the initial copy between real Galera members", function () {
  this.timeout(120_000);
  let members: Loopback;
  const said: string[] = [];
  const guest = (name: string): GaleraGuest => ({ ...members.guest(name), log: (line) => void said.push(line) });
  const hasData = (name: string) => existsSync(join(members.folder(name), "data/ibdata1"));
  const copied = async () => {
    await copyDataToNewMember(guest("db-1"), guest("db-2"));
    return hasData("db-2");
  };

  before(async function () {
    if (process.getuid?.() !== 0) this.skip();
    members = await loopback(["db-1", "db-2", "db-3"]);
    await members.start("db-1");
    await members.sql("db-1", "CREATE DATABASE shop; CREATE TABLE shop.orders (id INT PRIMARY KEY)");
    await members.sql("db-1", "CREATE USER clerk IDENTIFIED BY 'x'; INSERT INTO shop.orders VALUES (1)");
  });
  after(() => members?.end());

  it("is skipped for a verified cluster, which may be large and in use", async () => {
    const marker = join(members.folder("db-1"), ".datastore.json");
    writeFileSync(marker, '{ "hasHadData": true }');
    equal(await copied(), false);
    writeFileSync(marker, '{ "hasHadData": false }');
  });

  it("never replaces existing data", async () => {
    const own = join(members.folder("db-2"), "data/own");
    writeFileSync(own, "");
    equal(await copied(), false);
    ok(existsSync(own));
    await members.guest("db-2").run(`rm ${own}`);
  });

  it("falls back to MariaDB's state transfer if it fails", async () => {
    const tool = join(members.folder("db-2"), "bin/mbstream");
    writeFileSync(tool, "#!/bin/sh\necho no room >&2; exit 1\n", { mode: 0o755 });
    equal(await copied(), false);
    match(said.join(), /^cannot copy the data from db-1, so MariaDB will use its own state transfer: .*no room/);
    await members.guest("db-2").run(`rm ${tool}`);
  });

  it("fills an empty member, which then joins by an incremental transfer", async () => {
    ok(await copied(), said.join("\n"));
    match(await guest("db-2").probe("cat /var/lib/datastore/mysql/*_upgrade_info"), /^\d+\.\d+\.\d+-MariaDB/);
    await members.sql("db-1", "INSERT INTO shop.orders VALUES (2)");
    await members.start("db-2");
    deepEqual((await members.sql("db-2", "SELECT id FROM shop.orders")).trim().split("\n"), ["1", "2"]);
    equal((await members.sql("db-2", "SELECT COUNT(*) FROM mysql.user WHERE user = 'clerk'")).trim(), "1");
    match(members.log("db-2"), /Receiving IST: /);
    ok(!members.log("db-2").includes("Proceeding with SST"));
  });

  it("is consistent while clients keep writing", async () => {
    await members.sql("db-1", "CREATE TABLE shop.lines (id INT PRIMARY KEY AUTO_INCREMENT, text VARCHAR(500))");
    let isWriting = true;
    let written = 0;
    const write = async () => {
      for (; isWriting; written += 40)
        await members.sql("db-1", "INSERT INTO shop.lines (text) VALUES (REPEAT('x', 400));".repeat(40));
    };
    const writers = [write(), write(), write()];
    await copyDataToNewMember(guest("db-1"), guest("db-3"));
    ok(hasData("db-3"), said.join("\n"));
    await members.start("db-3");
    isWriting = false;
    await Promise.all(writers);
    ok(written > 0 && !members.log("db-3").includes("Proceeding with SST"));
    const count = "SET SESSION wsrep_sync_wait = 1; SELECT COUNT(*) FROM shop.lines";
    equal(Number(await members.sql("db-3", count)), written);
  });
});

describe("the initial copy between real Galera members that keep binary logs", function () {
  this.timeout(120_000);
  let members: Loopback;
  const start = (name: string) =>
    members.start(
      name,
      Object.entries(binaryLogSettings(name)).map(([key, value]) => `--${key}=${value}`),
    );
  const positionOf = async (name: string) =>
    /\b0-1-\d+/.exec(
      await members.sql(name, "SET SESSION wsrep_sync_wait = 1; SELECT 1; SELECT @@gtid_binlog_pos"),
    )![0];

  before(async function () {
    if (process.getuid?.() !== 0) this.skip();
    members = await loopback(["db-1", "db-2", "db-3"]);
    await start("db-1");
    await members.sql("db-1", "CREATE DATABASE shop; CREATE TABLE shop.orders (id SERIAL PRIMARY KEY)");
  });
  after(() => members?.end());

  const insert = "INSERT INTO shop.orders VALUES ();";
  for (const [name, donor, before, during] of [
    ["db-2", "db-1", "CREATE USER clerk", "DO 0"],
    ["db-3", "db-2", insert, `${insert} CREATE USER auditor`],
  ] as const)
    it(`gives ${name} the cluster's GTIDs`, async () => {
      await members.sql(donor, before);
      await copyDataToNewMember(members.guest(donor), members.guest(name));
      await members.sql(donor, during);
      await start(name);
      ok(!members.log(name).includes("Proceeding with SST"));
      for (const writer of [name, "db-1"]) {
        await members.sql(writer, insert);
        equal(await positionOf(name), await positionOf("db-1"));
      }
    });
});
