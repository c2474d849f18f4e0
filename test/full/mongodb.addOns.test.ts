import { equal } from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import execa from "execa";
import { mongoDbUrlOf } from "../../components/accounts";
import { folder } from "../../devcloud";
import { cached } from "../../tools/cache";
import { unpackCondaPackages } from "../../tools/conda";
import { testAddOns, testRemoval, type Subject } from "../harness/addOns";
import { BareMongoDb, withShards } from "../harness/mongodb/bare";
import { driverOf } from "../harness/mongodb/client";
import { documentedMove } from "../harness/movingIn";

const layouts = [
  { datastore: "mongodb-replica-set", members: ["db-rs-1"] },
  { datastore: "mongodb", members: withShards("db-1-1") },
] as const;

for (const { datastore, members } of layouts)
  describe(`the optional features of a cluster of the type ${datastore}, on real guests`, function () {
    const cluster = new BareMongoDb(this, datastore, "8.0");
    const odd = { user: `o'b"@:/ü%`, database: "sh`ö'p_%", password: `pä'ss"\\@:/%word` };
    let count = 0;
    const subject: Subject = {
      members: [...members],
      odd,
      perform(login, operation) {
        const { endpoints, caCertificate } = cluster.access;
        const connectionString = mongoDbUrlOf(endpoints.slice(0, 1), { ...login, database: odd.database });
        const driver = driverOf({ connectionString, caCertificate });
        const database = driver.db();
        const operations = {
          create: () =>
            database
              .createCollection(`t${count++}`)
              .then(({ collectionName }) => database.command({ collMod: collectionName })),
          write: () => database.collection("t0").insertOne({}),
          read: () => database.collection("t0").findOne(),
        };
        return operations[operation]().finally(() => driver.close());
      },
    };
    testAddOns(cluster, subject);

    it("load a dump as the manual describes", async () => {
      const tools = await cached(
        {
          name: "mongo-tools",
          title: "unpacking MongoDB's tools",
          from: {},
          build: (path, run) => unpackCondaPackages(["mongo-tools"], join(path, "conda"), run),
        },
        console.log,
      );
      const { connectionString, caCertificate } = cluster.driverAccess;
      const files = {
        "source.yaml": `uri: ${connectionString}&authSource=admin&tlsCAFile=ca.pem`,
        "target.yaml": `uri: ${connectionString}`,
        "ca.pem": caCertificate,
      };
      for (const [name, text] of Object.entries(files)) writeFileSync(join(folder, name), text);
      const [dump, load] = documentedMove("MongoDB").split("\n");
      const run = (command: string) =>
        execa("bash", ["-ec", command], { cwd: folder, env: { PATH: `${tools}/conda/bin:${process.env.PATH}` } });
      await cluster.asClient((driver) => driver.db("shop").collection("orders").insertOne({ text: "Zoë" }));
      await run(dump!);
      await cluster.asClient((driver) => driver.db("shop").dropDatabase());
      await run(load!);
      equal((await cluster.asClient((driver) => driver.db("shop").collection("orders").findOne()))!.text, "Zoë");
    });

    testRemoval(cluster, subject, async () =>
      ((await cluster.admin({ listDatabases: 1 })).databases as { name: string }[]).map(({ name }) => name),
    );
  });
