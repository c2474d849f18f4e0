import { deepEqual, equal, ok } from "node:assert/strict";
import { queryServer } from "../../../../provider/datastores/redis/cluster/client";
import { canHaveLab, Lab, until } from "./lab";

/** Checks that real servers accept the rendered configuration and the package's commands. */
describe("a lab of real Redis servers", function () {
  this.timeout(120_000);
  let lab: Lab;
  before(async function () {
    if (!canHaveLab()) this.skip();
    lab = await Lab.cluster({
      members: ["db-1-1", "db-1-2", "db-2-1", "db-3-1"],
      configuration: { "cluster-node-timeout": 1000 },
    });
  });
  after(() => lab?.end());

  it("is observed by the package as a healthy cluster", async () => {
    const { said, why } = await queryServer(lab.guest("db-1-1"), lab.authority);
    deepEqual([why, said?.cluster.cluster_state, said?.nodes.length], ["", "ok", 4]);
  });

  it("loses no acknowledged write when a replica takes over from a killed server", async () => {
    const { writer, missing, end } = lab.writer();
    try {
      await until("some rows", async () => writer.soFar().length > 50 || "too few");
      await lab.stop("db-1-1");
      await until("the replica to take over", async () => (await lab.self("db-1-2")).of === undefined || "it follows");
      const before = writer.soFar().length;
      await until("more rows", async () => writer.soFar().length > before + 50 || "too few");
      await writer.stop();
      const rows = writer.soFar();
      ok(rows.length > 100);
      deepEqual(await missing(rows), []);
    } finally {
      end();
    }
    await lab.start("db-1-1");
    await lab.settled();
    equal((await lab.self("db-1-1")).of, (await lab.self("db-1-2")).id);
  });
});
