import { equal } from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { join } from "node:path";

describe("the schedule of Cassandra's repairs, in Python", () => {
  it("repairs_test.py", () => {
    const env = { ...process.env, PYTHONPATH: join(__dirname, "../../../provider/datastores/cassandra/addOns") };
    const options = { cwd: __dirname, env, encoding: "utf8" } as const;
    const { status, stderr } = spawnSync("python3", ["-B", "-m", "unittest", "repairs_test.py"], options);
    equal(status, 0, stderr);
  });
});
