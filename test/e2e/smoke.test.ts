import { deepEqual, match } from "node:assert/strict";
import { GaleraTrial } from "../lives/galera/trial";

describe("a short end-to-end test of a MariaDB Galera cluster", function () {
  const trial = new GaleraTrial(this);

  it("creates two members, and a client starts to write", async () => {
    await trial.want({ members: 2, allowUnsafe: ["under-three-members", "even-members"], deletionProtection: false });
    await trial.up();
    await trial.whole(["orders-1", "orders-2"]);
    await trial.write();
  });

  it("shrinks to one member", async () => {
    await trial.want({ members: 1 });
    await trial.during("shrink 2 to 1", async () => match((await trial.stepsOfUp()).join("; "), /leave orders-2/));
    deepEqual(await trial.servers(), ["orders-1"]);
    await trial.assertHealthy();
  });

  it("has lost no acknowledged write", () => trial.nothingLost());

  it("leaves nothing in the cloud when it is destroyed", async () => deepEqual(await trial.destroyUnprotected(), []));
});
