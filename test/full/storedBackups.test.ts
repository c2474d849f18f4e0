import { match } from "node:assert/strict";
import { existsSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { runStatement } from "../../cli/client";
import type { S3Access } from "../../devcloud/configuration";
import { backUp, nextSecond, password, s3Stores, untilReport } from "../harness/backups";
import { Cluster } from "../steps/cluster";

/** `before` is in the backup, and `after` only in the logs. */
const samples = [
  {
    datastore: "galera",
    port: 3306,
    options: { vendor: "mariadb", binaryLog: true },
    members: ["db-1"],
    before: ["CREATE DATABASE shop; CREATE TABLE shop.item (id INT PRIMARY KEY); INSERT INTO shop.item VALUES (1)"],
    after: ["INSERT INTO shop.item VALUES (2)"],
    query: ["SELECT GROUP_CONCAT(id) AS ids FROM shop.item"],
    expected: /^\| 1,2 +\|$/m,
  },
  {
    datastore: "redis",
    port: 6379,
    options: { vendor: "redis" },
    members: ["db-1-1", "db-2-1", "db-3-1"],
    // This key's slot belongs to the first shard.
    before: ["SET", "b", "stored"],
    query: ["GET", "b"],
    expected: /^stored$/,
  },
];

/** Runs a script on a member, where `store:` is the folder `stored` of the bucket and /run/files is empty. */
async function withStore(cluster: Cluster, member: string, s3: S3Access, script: string, input?: string) {
  const remote = `[s3]\ntype = s3\nprovider = Other\nregion = us-east-1\nendpoint = ${s3.endpoint}
access_key_id = ${s3.accessKey}\nsecret_access_key = ${s3.secretKey}\n[store]\ntype = alias\nremote = s3:backups/stored\n`;
  await cluster.runOn(
    member,
    "cat >/run/rclone.conf; apt-get -qq update; apt-get -qq install --no-install-recommends rclone >/dev/null",
    remote,
  );
  return cluster.runOn(
    member,
    `export RCLONE_CONFIG=/run/rclone.conf; mkdir /run/files; cd /run/files; ${script}`,
    input,
  );
}

/**
 * Every release must restore the backups of earlier ones. `GOLDEN=1` writes a sample that is missing, and never
 * overwrites one.
 */
for (const { datastore, port, options, members, before, after, query, expected } of samples)
  describe(`a stored backup of ${datastore} in format 1`, function () {
    const cluster = new Cluster(this, { datastore, port, options: async () => options });
    const file = join(__dirname, "backups/format-1", `${datastore}.tar`);
    const first = members[0]!;
    const run = (words: string[]) => runStatement([cluster.state], first, words, () => undefined);

    async function writeSample(s3: S3Access) {
      cluster.arguments = { backup: { to: { s3, prefix: "stored" }, password, verify: "never" } };
      await cluster.up(members);
      await run(before);
      await backUp(cluster);
      if (after) {
        await run(after);
        const later = await nextSecond();
        await untilReport(cluster, "the logs", ({ windows }) => windows.some(({ until }) => until >= later));
      }
      const archive = await withStore(cluster, first, s3, "rclone move store: .; tar -c . | base64");
      mkdirSync(dirname(file), { recursive: true });
      writeFileSync(file, Buffer.from(archive, "base64"));
      await cluster.loseEverything();
    }

    it("is restored", async () => {
      const { s3 } = (await s3Stores())[0]!;
      if (process.env.GOLDEN && !existsSync(file)) await writeSample(s3);
      await cluster.boot(first);
      await withStore(cluster, first, s3, "base64 -d | tar -x; rclone copy . store:", readFileSync(file, "base64"));
      cluster.arguments = { restoreFrom: { to: { s3, prefix: "stored" }, password, cluster: "db" } };
      await cluster.up(members, datastore === "galera" ? { binaryLog: undefined } : {});
      match(await run(query), expected);
    });
  });
