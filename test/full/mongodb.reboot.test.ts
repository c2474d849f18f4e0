import { MongoDbFixture } from "../harness/mongodb/fixture";
import { keepRunning, recoversFromReboot } from "../harness/reboots";
import { until } from "../harness/fixture";

const configServers = ["catalog-config-1", "catalog-config-2", "catalog-config-3"];
const shard = ["catalog-1-1", "catalog-1-2", "catalog-1-3"];

describe("a MongoDB cluster on real guests whose members all reboot", function () {
  const fixture = new MongoDbFixture(this);
  const allAreHealthy = async () => (await fixture.cli("status")).exitCode === 0;

  it("is created, and a client starts to write", async () => {
    await fixture.up();
    await fixture.hasShards(["catalog-1"]);
    await fixture.write();
    await fixture.untilItWrites();
  });

  it("serves again by itself", async () => {
    await recoversFromReboot(fixture, "reboot of all members");
    await until("all members to be healthy", allAreHealthy);
  });

  // Routers and shards need the config servers to start, so these are the worst members to be late.
  it("serves again by itself when the config servers and a member of the shard return two minutes late", async () => {
    const meanwhile = async () => {
      await keepRunning(fixture, shard.slice(1), "mongod", 120);
      await keepRunning(fixture, ["catalog-router-1"], "mongos", 0);
    };
    await recoversFromReboot(fixture, "reboot, config servers late", {
      names: [...configServers, shard[0]!],
      meanwhile,
    });
    await until("all members to be healthy", allAreHealthy);
  });

  it("has lost no acknowledged document", () => fixture.nothingLost());
});
