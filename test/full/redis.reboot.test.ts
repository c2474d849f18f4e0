import { dataPath, nodesFile } from "../../provider/datastores/redis/configuration";
import { nodesOf } from "../../provider/datastores/redis/nodes";
import { keepRunning, recoversFromReboot } from "../lives/reboots";
import { named, RedisTrial } from "../lives/redis/trial";

const members = named(3, 1);

describe("a Redis cluster on real guests whose members all reboot", function () {
  const trial = new RedisTrial(this);

  it("is created, and a client starts to write", async () => {
    await trial.up();
    await trial.whole(members);
    await trial.write();
    await trial.untilItWrites();
  });

  it("serves again by itself", () => recoversFromReboot(trial, "reboot of all members"));

  it("serves again by itself when a primary returns a minute late", async () => {
    const primary = (await trial.primaries())["1"]!;
    const others = members.filter((name) => name !== primary);
    const meanwhile = async () => {
      await keepRunning(trial, others, trial.server, 60);
      const nodes = nodesOf(await trial.runOn(others[0]!, `grep -v ^vars ${dataPath}/${nodesFile}`));
      const { slots } = nodes.find(({ address }) => address === trial.cluster.address(primary))!;
      console.log(`        meanwhile its replica has ${slots === "" ? "taken" : "not taken"} over`);
    };
    await recoversFromReboot(trial, "reboot, one primary late", { names: [primary], meanwhile });
    await trial.whole(members);
  });

  it("has lost no acknowledged key", () => trial.nothingLost());
});
