import { deepEqual, doesNotMatch, equal, match, ok, rejects } from "node:assert/strict";
import { existsSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { BSON, type Db, type Document } from "mongodb";
import type { Settings } from "../../../../provider/datastores/mongodb/options";
import type { Major } from "../../../../tools/mongodb";
import { slow, variants } from "../../../support/depth";
import { firstRelease } from "../../../support/loopbackAgent";
import { eventually, LoopbackCluster, type ClusterSpec } from "./loopback";
import { changeRecord, changeShippedEntries } from "./tampering";

type Item = { _id: number } & Document;
const items = (db: Db, name = "items") => db.collection<Item>(name);
const shopOf = (cluster: LoopbackCluster) => cluster.client().db("shop");
const numbered = (first: number, length: number) => Array.from({ length }, (_, n) => ({ _id: first + n, text: "a" }));
const statisticsOf = async (db: Db, name = "items") =>
  (await db.command({ collStats: name })) as { count: number; size: number; wiredTiger: { creationString: string } };
const journal = "storage.wiredTiger.engineConfig.journalCompressor";

for (const version of variants<Major>(["8.0", "7.0"]))
  describe(`a restore of a MongoDB ${version} replica set, on real servers`, function () {
    this.timeout("30m");
    afterEach(() => LoopbackCluster.destroyAll());

    /** Returns a replica set that has taken a backup of 1,000 documents. */
    async function backedUp(spec: Partial<ClusterSpec> = {}) {
      const source = await LoopbackCluster.create({ members: ["db-rs-1"], version, ...spec });
      await items(shopOf(source)).insertMany(numbered(0, 1000));
      const target = (configuration: Settings = {}) =>
        LoopbackCluster.prepare({ members: ["new-rs-1"], version, source, configuration });
      return { source, shop: shopOf(source), backup: await source.backUp(), target };
    }

    it("corrects the counts and sizes that the server stores", async () => {
      const { source, shop, target } = await backedUp();
      await items(shop).insertMany(numbered(1000, 5000));
      await items(shop).updateMany({ _id: { $lt: 10 } }, { $set: { text: "much longer" } });
      await source.shipAll();
      const restored = await target();
      await restored.restore();
      equal(await items(shopOf(restored)).countDocuments(), 6000);
      equal(await items(shopOf(restored)).estimatedDocumentCount(), 6000);
      equal((await statisticsOf(shopOf(restored))).size, (await statisticsOf(shop)).size);
    });

    slow("lets clients write while the backup of a primary waits for an open transaction", async () => {
      const { source, shop, target } = await backedUp();
      const session = source.client().startSession();
      session.startTransaction();
      await items(shop).insertOne({ _id: -1 }, { session });
      const backup = source.backUp();
      backup.catch(String);
      const admin = source.client().db("admin");
      await eventually("the request for the lock", async () => (await admin.command({ currentOp: 1 })).fsyncLock);
      // In 7.0, this waits behind the request. A transaction that spans shards needs such a write before it can end.
      await items(shop).insertOne({ _id: -2 }, { maxTimeMS: 10_000 });
      await session.commitTransaction();
      const restored = await target();
      await restored.restore({ at: await backup });
      equal(await items(shopOf(restored)).countDocuments(), 1002);
    });

    slow("replays the largest and the deepest documents, and more entries than the oplog holds", async () => {
      const { source, shop, target } = await backedUp({ configuration: { "replication.oplogSizeMB": 30 } });
      const largest = (_id: number, letter: string) => ({
        _id,
        text: letter.repeat(2 ** 24 - BSON.calculateObjectSize({ _id, text: "" })),
      });
      const deepest = Array.from({ length: 179 }).reduce<object>((inner) => ({ inner }), { at: new Date(8e15) });
      await items(shop).insertOne(largest(-1, "a"));
      await source.shipAll();
      await items(shop).replaceOne({ _id: 1 }, largest(1, "b"));
      await source.shipAll();
      await source
        .client()
        .withSession((session) => session.withTransaction(() => items(shop).insertOne(largest(-2, "c"), { session })));
      await items(shop).insertOne({ _id: -3, ...deepest });
      await source.shipAll();
      const restored = await target();
      await restored.restore();
      const hashOf = async (db: Db) => (await db.command({ dbHash: 1 })).md5 as string;
      equal(await hashOf(shopOf(restored)), await hashOf(shop));
    });

    const compressors: [title: string, old: Settings, next: Settings, release?: string][] = [
      ["a zstd journal of the first release into the default", { [journal]: "zstd" }, {}, firstRelease],
      [
        "a journal that configString compresses with zlib into a zstd journal",
        { "storage.wiredTiger.engineConfig.configString": "log=(compressor=zlib)" },
        { [journal]: "zstd" },
      ],
      ["the default journal into an uncompressed one", {}, { [journal]: "none" }],
    ];
    for (const [title, configuration, next, release] of compressors)
      slow(`restores ${title}, and stores new collections with the new settings`, async () => {
        const { source, shop, target } = await backedUp({ configuration, release });
        await items(shop, "later").insertMany(numbered(0, 10));
        await source.shipAll();
        const restored = await target({ ...next, "storage.wiredTiger.collectionConfig.blockCompressor": "zlib" });
        await restored.restore();
        equal(await items(shopOf(restored)).countDocuments(), 1000);
        match((await statisticsOf(shopOf(restored), "later")).wiredTiger.creationString, /block_compressor=zlib/);
      });

    slow("warns of documents that are past their TTL, and keeps them if the configuration says so", async () => {
      const keep = { "setParameter.ttlMonitorEnabled": false };
      const { source, shop, target } = await backedUp({ configuration: keep });
      const dated = (days: number[]) => days.map((day) => ({ at: new Date(Date.now() - day * 864e5), kind: day }));
      const expireAfterSeconds = 86_400;
      await shop.collection("visits").createIndex({ at: 1 }, { expireAfterSeconds });
      await shop
        .collection("some")
        .createIndex({ at: 1 }, { expireAfterSeconds, partialFilterExpression: { kind: 3 } });
      await shop.createCollection("series", { timeseries: { timeField: "at" }, expireAfterSeconds });
      await shop.createCollection("clustered", {
        clusteredIndex: { key: { _id: 1 }, unique: true },
        expireAfterSeconds,
      });
      await shop.collection("visits").insertMany(dated([0, 2, 3, 4, 5]));
      await shop.collection("some").insertMany(dated([0, 2, 3]));
      await shop.collection("series").insertMany(dated([0, 3, 3, 3]));
      await shop.collection<{ _id: Date }>("clustered").insertMany(dated([0, 2, 3]).map(({ at }) => ({ _id: at })));
      await source.shipAll();
      const countsOf = (cluster: LoopbackCluster) =>
        Promise.all(
          ["visits", "series", "clustered", "some"].map((name) => items(shopOf(cluster), name).countDocuments()),
        );
      const expiring = await target();
      const warning = await expiring.restore();
      match(warning, /deletes them .*: 4 in shop.visits; 3 in shop.series; 2 in shop.clustered; 1 in shop.some\./);
      await eventually("the expiry", async () => String(await countsOf(expiring)) === "1,1,1,2");
      const advised = JSON.parse(`{${/with (".*) in `configuration`/.exec(warning)![1]}}`) as Settings;
      const keeping = await target(advised);
      match(await keeping.restore(), /stay only while .*4 in shop.visits/);
      await sleep(3000);
      deepEqual(await countsOf(keeping), [5, 4, 3, 3]);
    });

    slow("names an entry that fails, and then stops before it or skips its transaction", async () => {
      const { source, shop, target } = await backedUp();
      await items(shop).insertOne({ _id: -1 });
      await source.shipAll();
      await items(shop).updateOne({ _id: 1 }, { $set: { text: "secret one".repeat(2000) } });
      await source.client().withSession((session) =>
        session.withTransaction(async () => {
          // These fill more than one entry.
          for (const _id of [-2, -3]) await items(shop).insertOne({ _id, text: "b".repeat(9e6) }, { session });
          await items(shop).updateOne({ _id: 2 }, { $set: { text: "secret two" } }, { session });
        }),
      );
      await items(shop).insertOne({ _id: -4 });
      await source.shipAll();
      const spoil = `entry["o"].get("applyOps", [entry])[-1]["o"]["diff"] = {"?": "secret"}`;
      const names = await changeShippedEntries(source.agents[0]!, "secret", spoil);
      const failureWith = async (skipTransactions: string[]) => {
        const message = await (await target()).restore({ skipTransactions }).catch(String);
        match(message, /cannot replay the transaction .* an update of shop.items failed: \w+/);
        doesNotMatch(message, /secret/);
        return /restoreFrom.at to "(.*?)".* add "(.*?)"/.exec(message)!.slice(1);
      };
      const added = (cluster: LoopbackCluster) => items(shopOf(cluster)).distinct("_id", { _id: { $lt: 0 } });
      const [at, first] = await failureWith([]);
      const [, second] = await failureWith([first!]);
      deepEqual([first, second], names);
      const [stopped, skipping] = [await target(), await target()];
      await stopped.restore({ at });
      deepEqual(await added(stopped), [-1]);
      ok((await skipping.restore({ skipTransactions: names })).includes(`were left out: ${names.join(", ")}`));
      deepEqual(await added(skipping), [-4, -1]);
    });

    slow("names an index that cannot be built, and then leaves it out", async () => {
      const { source, shop, target } = await backedUp();
      await items(shop, "people").insertMany([1, 2].map((_id) => ({ _id, mail: `secret${_id}` })));
      await items(shop, "people").updateOne({ _id: 2 }, { $set: { mail: "changed" } });
      await items(shop, "people").createIndex({ mail: 1 }, { unique: true });
      await source.shipAll();
      await changeShippedEntries(source.agents[0]!, "changed", `entry["o"]["diff"]["u"]["mail"] = "secret1"`);
      const message = await (await target()).restore().catch(String);
      match(message, /the command commitIndexBuild on shop.people failed: DuplicateKey/);
      doesNotMatch(message, /secret/);
      const restored = await target();
      await restored.restore({ skipTransactions: [/add "(.*?)"/.exec(message)![1]] });
      deepEqual(Object.keys(await items(shopOf(restored), "people").indexInformation()), ["_id_"]);
      equal(await items(shopOf(restored), "people").countDocuments(), 2);
    });

    slow("moves no data into place that differ from the backup's evidence, unless that is allowed", async () => {
      const { source, shop, target, backup: first } = await backedUp();
      await items(shop).createIndex({ text: 1 });
      await items(shop).deleteMany({ _id: { $lt: 100 } });
      await items(shop, "later").insertOne({ _id: 1 });
      const second = await source.backUp();
      const olderFiles = `catalog.get(store, "backups/${first}")["parts"]["db-rs"]`;
      const change = `backup["parts"]["db-rs"] |= {key: ${olderFiles}[key] for key in ("snapshot", "start")}`;
      await changeRecord(source.agents[0]!, second, `${change}; backup["streams"] = {}`);
      const restored = await target();
      const differences = /shop.items has 1000 documents instead of 900 .* shop.later is missing.*text_1/;
      await rejects(restored.restore({ at: second }), differences);
      ok(!existsSync(join(restored.folder, "new-rs-1/mongodb")));
      match(await restored.restore({ at: second, allowDifferences: true }), differences);
    });
  });
