import { dataPath, nodesConfFile } from "../../provider/datastores/redis/settings/configuration";
import { parseClusterNodes } from "../../provider/datastores/redis/cluster/nodes";
import { keepRunning, recoversFromReboot } from "../harness/reboots";
import { named, RedisFixture } from "../harness/redis/fixture";

const members = named(3, 1);

describe("a Redis cluster on real guests whose members all reboot", function () {
  const fixture = new RedisFixture(this);

  it("is created, and a client starts to write", async () => {
    await fixture.up();
    await fixture.whole(members);
    await fixture.write();
    await fixture.untilItWrites();
  });

  it("serves again by itself", () => recoversFromReboot(fixture, "reboot of all members"));

  it("serves again by itself when a primary returns a minute late", async () => {
    const primary = (await fixture.primaries())["1"]!;
    const others = members.filter((name) => name !== primary);
    const meanwhile = async () => {
      await keepRunning(fixture, others, fixture.server, 60);
      const nodes = parseClusterNodes(await fixture.runOn(others[0]!, `grep -v ^vars ${dataPath}/${nodesConfFile}`));
      const { slots } = nodes.find(({ address }) => address === fixture.cluster.address(primary))!;
      console.log(`        meanwhile its replica has ${slots === "" ? "taken" : "not taken"} over`);
    };
    await recoversFromReboot(fixture, "reboot, one primary late", { names: [primary], meanwhile });
    await fixture.whole(members);
  });

  it("has lost no acknowledged key", () => fixture.nothingLost());
});
