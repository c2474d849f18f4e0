import { deepEqual, ok } from "node:assert/strict";
import { GaleraFixture } from "../harness/galera/fixture";

const rows = 2_000_000;
const batchSize = 50_000;
/** The number of rows that five members on a busy machine can read within a probe's one-minute limit. */
const readable = 200_000;

/** Data that take minutes to transfer. */
describe("a Galera cluster with 2 GB of data, on real guests", function () {
  const fixture = new GaleraFixture(this);
  this.timeout("40m");
  let sums: string[];

  /** Returns the row count and the checksum of each range of rows. */
  const sumsOn = async (name: string) => {
    const parts = [];
    for (let at = 0; at < rows; at += readable)
      parts.push(
        await fixture.cluster.sql(
          name,
          `SET SESSION wsrep_sync_wait = 1; SELECT COUNT(*), BIT_XOR(CRC32(CONCAT(id, filler))) FROM large.rows_ WHERE id > ${at} AND id <= ${at + readable}`,
        ),
      );
    return parts;
  };

  /** Checks that all members have the same, complete rows. */
  const whole = async () => {
    for (const found of await Promise.all(fixture.cluster.names.map(sumsOn))) deepEqual(found, sums);
  };

  it("is created, filled, and written to", async () => {
    await fixture.setConfig({
      volumeSize: 12,
      flavor: "m1.medium",
      configuration: { innodb_buffer_pool_size: "512M", innodb_log_file_size: "256M" },
    });
    await fixture.up();
    await fixture.whole(["orders-1", "orders-2", "orders-3"]);
    await fixture.cluster.sql(
      "orders-1",
      "CREATE DATABASE large; CREATE TABLE large.rows_ (id INT PRIMARY KEY, filler VARBINARY(1000)) ENGINE=InnoDB",
    );
    for (let at = 0; at < rows; at += batchSize)
      await fixture.cluster.sql(
        "orders-1",
        `USE large; INSERT INTO rows_ SELECT seq, CONCAT(RANDOM_BYTES(900), seq) FROM seq_${at + 1}_to_${at + batchSize}`,
      );
    sums = await sumsOn("orders-1");
    deepEqual(
      sums.map((part) => part.split("\t")[0]),
      Array(rows / readable).fill(String(readable)),
    );
    await fixture.write();
    await whole();
  });

  it("grows to five, each new member with all data, though a transfer is killed", async () => {
    await fixture.setConfig({ members: 5 });
    await fixture.during("2 GB: grow 3 to 5, killed", () => fixture.cutAndUp("join", "kill -9 of the CLI", 8000), {
      within: 15,
    });
    await fixture.whole(["orders-1", "orders-2", "orders-3", "orders-4", "orders-5"]);
    await whole();
  });

  it("restarts all members, which get what they missed and no more", async () => {
    const before = await fixture.tablespaces();
    await fixture.setConfig({ restartTrigger: "once" });
    await fixture.during("2 GB: restart of all five", () => fixture.up(), { within: 10 });
    deepEqual(await fixture.gotAllAnew(before), []);
    await whole();
  });

  it("shrinks to three, and a replaced member gets all data on a new volume", async () => {
    await fixture.setConfig({ members: 3 });
    await fixture.during("2 GB: shrink 5 to 3", () => fixture.up(), { within: 10 });
    const before = await fixture.tablespaces();
    await fixture.setConfig({ volumeType: "fast", replace: ["orders-1"] });
    await fixture.during("2 GB: replace with a new volume", () => fixture.up(), { within: 15 });
    ok((await fixture.gotAllAnew(before)).includes("orders-1"));
    await whole();
  });

  it("has lost no acknowledged row", async () => {
    await fixture.nothingLost();
    await whole();
  });
});
