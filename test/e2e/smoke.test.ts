import { deepEqual, match } from "node:assert/strict";
import { GaleraFixture } from "../harness/galera/fixture";

describe("a short end-to-end test of a MariaDB Galera cluster", function () {
  const fixture = new GaleraFixture(this);

  it("creates two members, and a client starts to write", async () => {
    await fixture.setConfig({
      members: 2,
      allowUnsafe: ["under-three-members", "even-members"],
      deletionProtection: false,
    });
    await fixture.up();
    await fixture.whole(["orders-1", "orders-2"]);
    await fixture.write();
  });

  it("shrinks to one member", async () => {
    await fixture.setConfig({ members: 1 });
    await fixture.during("shrink 2 to 1", async () => match((await fixture.stepsOfUp()).join("; "), /leave orders-2/));
    deepEqual(await fixture.servers(), ["orders-1"]);
    await fixture.assertHealthy();
  });

  it("has lost no acknowledged write", () => fixture.nothingLost());

  it("leaves nothing in the cloud when it is destroyed", async () => deepEqual(await fixture.destroyUnprotected(), []));
});
