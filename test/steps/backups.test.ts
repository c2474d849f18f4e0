import { deepEqual, equal, match, rejects } from "node:assert/strict";
import { nextSecond, password, s3Stores, untilReport, untilVerified } from "../harness/backups";
import { Client } from "../harness/galera/client";
import { absent, Cluster } from "./cluster";

describe("the steps of a backup and a restore, on a real MariaDB server", function () {
  const cluster = new Cluster(this, {
    datastore: "galera",
    port: 3306,
    options: async () => ({ vendor: "mariadb", binaryLog: true }),
  });
  const sql = (statements: string) => cluster.runOn("db-1", "mariadb -N -B", statements);
  const missing = async (ids: number[]) =>
    absent(ids, (await sql("SELECT id FROM written.rows_")).split("\n").map(Number));
  let to: object, at: string, acknowledged: number[];

  it("verifies a backup, and ships the logs beyond a DROP TABLE", async () => {
    [to] = (await s3Stores()) as [object];
    cluster.arguments = { backup: { to, password } };
    match(await cluster.up(["db-1"]), /open-store db-1; schedule-backups db-1$/);
    await cluster.write(await Client.start(cluster.access), missing);
    await untilVerified(cluster);
    acknowledged = await cluster.stopWriting();
    at = await nextSecond();
    await sql("DROP TABLE written.rows_");
    const later = await nextSecond();
    await untilReport(cluster, "the logs", ({ windows }) => windows.some(({ until }) => until >= later));
    await cluster.loseEverything();
  });

  it("restores the second before it, with only the store and the password", async () => {
    cluster.arguments = { restoreFrom: { to, password: "a wrong password", cluster: "db", at } };
    await rejects(cluster.up(["db-1"], { binaryLog: undefined }), /cannot open the backups with restoreFrom\.password/);
    cluster.arguments = { restoreFrom: { to, password, cluster: "db", at } };
    await cluster.up(["db-1"]);
    deepEqual(await missing(acknowledged), []);
    equal(await cluster.up(["db-1"]), "");
  });
});
