import { deepEqual, equal, match, ok } from "node:assert/strict";
import { setTimeout as sleep } from "node:timers/promises";
import type { Document, MongoClient } from "mongodb";
import type { Major } from "../../../../tools/mongodb";
import { slow } from "../../../support/depth";
import { firstRelease, LoopbackAgent } from "../../../support/loopbackAgent";
import { LoopbackCluster } from "./loopback";
import { changeShippedEntries, verifyAndProve, type Proof } from "./tampering";

const items = (client: MongoClient, name = "items") => client.db("shop").collection<{ _id: number } & Document>(name);
type Action = (round: number) => Promise<unknown>;

/** Repeats each action until the returned function is called. */
function repeat(actions: Action[]): () => Promise<void> {
  let isRunning = true;
  const loops = Promise.all(
    actions.map(async (action) => {
      let round = 0;
      for (; isRunning; await sleep(150)) await action(round++);
      ok(round > 1);
    }),
  );
  loops.catch(String);
  return async () => {
    isRunning = false;
    await loops;
  };
}

async function createCollections(client: MongoClient): Promise<void> {
  const shop = client.db("shop");
  await items(client).insertMany(Array.from({ length: 1000 }, (_, _id) => ({ _id, money: 0 })));
  await shop.collection("visits").createIndex({ at: 1 }, { expireAfterSeconds: 1 });
  await shop.createCollection("capped", { capped: true, size: 4096, max: 5 });
  await shop.createCollection("series", { timeseries: { timeField: "at" } });
  await shop.createCollection("clustered", { clusteredIndex: { key: { _id: 1 }, unique: true } });
  await shop.createCollection("checked", { validator: { at: { $lt: new Date(8e15) } } });
  await shop.createCollection("rich", { viewOn: "items", pipeline: [{ $match: { money: { $gt: 0 } } }] });
}

/** Writes that expire, transactions over the first and the last documents, and DDL. */
const workload = (client: MongoClient): Action[] => [
  async () => {
    for (const name of ["visits", "capped", "series", "clustered"])
      await client
        .db("shop")
        .collection(name)
        .insertMany([{ at: new Date() }, { at: new Date() }]);
  },
  (round) =>
    client.withSession((session) =>
      session.withTransaction(async () => {
        await items(client).updateOne({ _id: round % 100 }, { $inc: { money: -7 } }, { session });
        await items(client).insertOne({ _id: 1000 + round, money: 7 }, { session });
      }),
    ),
  async (round) => {
    await items(client, "next").insertOne({ _id: round, n: round });
    await items(client, "next").createIndex({ n: 1 });
    await items(client, "next").rename("current", { dropTarget: true });
    await client.db("shop").command({ createRole: `role${round}`, privileges: [], roles: [] });
    await sleep(1000);
  },
];

/** Takes two backups under writes. Between them, the documents 501 to 503 and a user are written once. */
async function twoBackups(cluster: LoopbackCluster, more: Action[] = []): Promise<string> {
  const client = cluster.client();
  const stop = repeat([...workload(client), ...more]);
  try {
    await cluster.backUp();
    await items(client).updateOne({ _id: 501 }, { $set: { note: "to be lost" } });
    await items(client).updateOne({ _id: 502 }, { $set: { note: "to be changed" } });
    await client.db("shop").command({ createUser: "to-be-forgotten", pwd: "password", roles: [] });
    return await cluster.backUp();
  } finally {
    await stop();
  }
}

const outcomes = (proofs: Proof[]) => proofs.map(({ since, failure }) => (since ? (failure ?? "proven") : "none"));
const prove = async (agents: LoopbackAgent[], name: string) => outcomes(await verifyAndProve(agents, name));

for (const version of ["8.0", "7.0"] satisfies Major[])
  describe(`the proof of MongoDB ${version}'s oplog, on real servers`, function () {
    this.timeout("30m");
    afterEach(() => LoopbackCluster.destroyAll());

    slow("passes for a secondary under writes, and fails once an entry is changed or lost", async () => {
      const cluster = await LoopbackCluster.create({
        members: ["db-rs-1", "db-rs-2"],
        version,
        backup: { verify: "daily" },
      });
      await createCollections(cluster.client());
      const [name, { agents }] = [await twoBackups(cluster), cluster];
      deepEqual(await prove(agents, name), ["proven"]);
      await changeShippedEntries(agents[0]!, "to be changed", `entry["o"]["diff"]["i"]["note"] = "other"`);
      const [changed] = await prove(agents, name);
      match(
        changed!,
        /^after their replay, the content of shop.items has the checksum \w+ instead of the checksum \w+$/,
      );
      await changeShippedEntries(agents[0]!, "to-be-forgotten", "entry = None");
      match((await prove(agents, name))[0]!, /the content of admin.system.users/);
      match(String((await agents[0]!.report()).problems), /failed their proof: .*admin.system.users/);
    });

    slow(
      "passes for shards under transactions and migrations, and fails for the shard that has lost an entry",
      async () => {
        const configuration = { "setParameter.orphanCleanupDelaySecs": 1 };
        const members = ["db-config-1", "db-1-1", "db-2-1", "db-2-2"];
        const cluster = await LoopbackCluster.create({ members, version, configuration });
        const admin = cluster.client().db("admin");
        await admin.command({ balancerStop: 1 });
        await admin.command({ enableSharding: "shop", primaryShard: "db-1" });
        await createCollections(cluster.client());
        await admin.command({ shardCollection: "shop.items", key: { _id: 1 } });
        await admin.command({ moveRange: "shop.items", min: { _id: 500 }, toShard: "db-2" });
        let migrations = 0;
        const migrate = async (round: number) => {
          const range = { min: { _id: round }, max: { _id: round + 1 } };
          // A migration times out on a busy machine, while the only secondary of its recipient is locked.
          await admin.command({ moveRange: "shop.items", ...range, toShard: "db-2" }).then(() => migrations++, String);
          await sleep(1000);
        };
        const [name, { agents }] = [await twoBackups(cluster, [migrate]), cluster];
        ok(migrations > 0);
        await cluster.stop();
        deepEqual(await prove(agents, name), ["proven", "proven", "proven"]);
        await changeShippedEntries(agents[2]!, "to be lost", "entry = None");
        match((await prove(agents.slice(2), name))[0]!, /the content of shop.items has/);
      },
    );
  });

describe("MongoDB's backups across an upgrade, on real servers", function () {
  this.timeout("30m");
  afterEach(() => LoopbackCluster.destroyAll());

  slow("asks for a backup after each of its stages, and attempts no proof across them", async () => {
    const cluster = await LoopbackCluster.create({ members: ["db-rs-1"], version: "7.0" });
    const reason = () =>
      cluster.agents[0]!.python("print(agent.database.reason_for_backup(agent.load_catalog().backups[-1]))");
    await createCollections(cluster.client());
    const old = await cluster.backUp();
    equal(await reason(), "None");
    const stages = [
      async () => {
        await cluster.stop();
        await cluster.install("8.0");
        await cluster.start();
        // A verification may still be due.
        deepEqual(await prove(cluster.agents, old), ["none"]);
      },
      () => cluster.client().db("admin").command({ setFeatureCompatibilityVersion: "8.0", confirm: true }),
    ];
    for (const stage of stages) {
      await stage();
      equal(await reason(), "upgrade");
      deepEqual(await prove(cluster.agents, await cluster.backUp()), ["none"]);
      equal(await reason(), "None");
    }
  });

  slow("proves the oplog after a backup of the first release", async () => {
    const cluster = await LoopbackCluster.create({ members: ["db-rs-1"], release: firstRelease });
    await createCollections(cluster.client());
    await cluster.backUp();
    await items(cluster.client()).deleteOne({ _id: 1 });
    cluster.spec.release = undefined;
    await LoopbackAgent.install(cluster.agents);
    deepEqual(await prove(cluster.agents, await cluster.backUp()), ["proven"]);
  });
});
