import { deepEqual, equal, match, ok, rejects } from "node:assert/strict";
import { driverOf, type Access } from "../harness/mongodb/client";
import { MongoDbFixture } from "../harness/mongodb/fixture";
import { createImage } from "../harness/image";

const image = "debian-12-again";
const features =
  "db.adminCommand({ getParameter: 1, featureCompatibilityVersion: 1 }).featureCompatibilityVersion.version";
const storedFeatures = 'db.system.version.findOne({ _id: "featureCompatibilityVersion" }).version';

describe("a MongoDB cluster that is changed, on real guests", function () {
  const fixture = new MongoDbFixture(this, "7.0");

  async function pingWith(access: Access): Promise<void> {
    const driver = driverOf(access);
    await driver
      .db("admin")
      .command({ ping: 1 })
      .finally(() => driver.close());
  }

  it("is created with 7.0, and written to", async () => {
    await fixture.up();
    await fixture.hasShards(["catalog-1"]);
    await fixture.write();
  });

  it("gets another router, and larger volumes for its config servers alone", async () => {
    const gibOn = async (name: string) =>
      Math.round(
        Number(await fixture.cluster.guest(name).probe("df -m --output=size /var/lib/datastore | tail -1")) / 1024,
      );
    await fixture.setConfig({ routers: 2, configVolumeSize: 3 });
    await fixture.during("a router, larger volumes", () => fixture.up());
    await fixture.changeOver();
    equal((await fixture.outputs<{ endpoints: string[] }>()).endpoints.length, 2);
    deepEqual([await gibOn("catalog-config-2"), await gibOn("catalog-1-2")], [3, 8]);
    await fixture.assertHealthy();
  });

  it("changes its password, and then rejects the previous one", async () => {
    const former = await fixture.outputs<Access>();
    await fixture.setConfig({ password: "another/pass:w0rd@" });
    await fixture.during("another password", async () => {
      await fixture.up();
      await fixture.changeOver();
    });
    await pingWith(await fixture.outputs<Access>());
    await rejects(pingWith(former), /Authentication failed/);
    await fixture.nothingToDo();
  });

  it("has its authority rotated under a client that verifies", async () => {
    const former = await fixture.outputs<Access>();
    for (const authorities of [["1", "2"], ["2", "1"], ["2"]]) {
      await fixture.setConfig({ authorities });
      await fixture.during(`authorities ${authorities.join(", ")}`, () => fixture.up());
      await fixture.changeOver();
    }
    await rejects(pingWith(former), /certificate/);
    await fixture.assertHealthy();
  });

  it("gets another flavor for its shard, though the run is killed", async () => {
    await fixture.setConfig({ flavor: "m1.medium" });
    match((await fixture.previewed()).join("; "), /^pause .*(resize catalog-1-\d \(m1.medium\); ){3}resume /);
    await fixture.during("another flavor, killed", () => fixture.cutAndUp("resize", "kill -9 of the CLI", 15_000));
    equal(await fixture.said("catalog-router-1", "sh.getBalancerState()"), "true");
    await fixture.assertHealthy();
  });

  it("gets 8.0 with another image though the run is killed, and the features of 8.0 last", async () => {
    await createImage(image);
    await fixture.wantVersion("8.0");
    await fixture.setConfig({ image });
    match((await fixture.previewed()).at(-2)!, /^commit .*a downgrade to 7\.0 is impossible afterwards/);
    await fixture.during("7.0 to 8.0, killed", async () => {
      await fixture.cutAt(["rebuild catalog-1-\\d"], "kill -9 of the CLI", 15_000);
      // The state lacks the new host keys of the config servers until a run ends. A router reads from them.
      equal(await fixture.said("catalog-router-1", storedFeatures), "7.0");
      await fixture.cutAndUp("commit", "kill -9 of the CLI", 2000);
    });
    for (const name of fixture.cluster.names) ok((await fixture.said(name, "db.version()")).startsWith("8.0."), name);
    equal(await fixture.said("catalog-1-1", features), "8.0");
    await fixture.assertHealthy();
  });

  it("has lost no acknowledged document", () => fixture.nothingLost());
});
