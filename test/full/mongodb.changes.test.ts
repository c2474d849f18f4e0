import { deepEqual, equal, match, ok, rejects } from "node:assert/strict";
import { driverOf, type Access } from "../lives/mongodb/client";
import { MongoDbTrial } from "../lives/mongodb/trial";
import { createImage } from "../lives/image";

const image = "debian-12-again";
const features =
  "db.adminCommand({ getParameter: 1, featureCompatibilityVersion: 1 }).featureCompatibilityVersion.version";
const storedFeatures = 'db.system.version.findOne({ _id: "featureCompatibilityVersion" }).version';

describe("a MongoDB cluster that is changed, on real guests", function () {
  const trial = new MongoDbTrial(this, "7.0");

  async function pingWith(access: Access): Promise<void> {
    const driver = driverOf(access);
    await driver
      .db("admin")
      .command({ ping: 1 })
      .finally(() => driver.close());
  }

  it("is created with 7.0, and written to", async () => {
    await trial.up();
    await trial.hasShards(["catalog-1"]);
    await trial.write();
  });

  it("gets another router, and larger volumes for its config servers alone", async () => {
    const gibOn = async (name: string) =>
      Math.round(
        Number(await trial.cluster.guest(name).look("df -m --output=size /var/lib/datastore | tail -1")) / 1024,
      );
    await trial.want({ routers: 2, configVolumeSize: 3 });
    await trial.during("a router, larger volumes", () => trial.up());
    await trial.changeOver();
    equal((await trial.outputs<{ endpoints: string[] }>()).endpoints.length, 2);
    deepEqual([await gibOn("catalog-config-2"), await gibOn("catalog-1-2")], [3, 8]);
    await trial.assertHealthy();
  });

  it("gets another password, and lets nobody in with the former", async () => {
    const former = await trial.outputs<Access>();
    await trial.want({ password: "another/pass:w0rd@" });
    await trial.during("another password", async () => {
      await trial.up();
      await trial.changeOver();
    });
    await pingWith(await trial.outputs<Access>());
    await rejects(pingWith(former), /Authentication failed/);
    await trial.nothingToDo();
  });

  it("has its authority rotated under a client that verifies", async () => {
    const former = await trial.outputs<Access>();
    for (const authorities of [["1", "2"], ["2", "1"], ["2"]]) {
      await trial.want({ authorities });
      await trial.during(`authorities ${authorities.join(", ")}`, () => trial.up());
      await trial.changeOver();
    }
    await rejects(pingWith(former), /certificate/);
    await trial.assertHealthy();
  });

  it("gets another flavor for its shard, though the run is killed", async () => {
    await trial.want({ flavor: "m1.medium" });
    match((await trial.previewed()).join("; "), /^pause .*(resize catalog-1-\d \(m1.medium\); ){3}resume /);
    await trial.during("another flavor, killed", () => trial.cutAndUp("resize", "kill -9 of the CLI", 15_000));
    equal(await trial.said("catalog-router-1", "sh.getBalancerState()"), "true");
    await trial.assertHealthy();
  });

  it("gets 8.0 with another image though the run is killed, and the features of 8.0 last", async () => {
    await createImage(image);
    await trial.wantVersion("8.0");
    await trial.want({ image });
    match((await trial.previewed()).at(-2)!, /^commit .*there is no way back to 7\.0/);
    await trial.during("7.0 to 8.0, killed", async () => {
      await trial.cutAt(["rebuild catalog-1-\\d"], "kill -9 of the CLI", 15_000);
      // The state lacks the new host keys of the config servers until a run ends. A router reads from them.
      equal(await trial.said("catalog-router-1", storedFeatures), "7.0");
      await trial.cutAndUp("commit", "kill -9 of the CLI", 2000);
    });
    for (const name of trial.cluster.names) ok((await trial.said(name, "db.version()")).startsWith("8.0."), name);
    equal(await trial.said("catalog-1-1", features), "8.0");
    await trial.assertHealthy();
  });

  it("lost no acknowledged document in all that", () => trial.nothingLost());
});
