import { equal } from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { readdirSync } from "node:fs";
import { join } from "node:path";

const tests = join(__dirname, "agent");
const sources = ["backup/agent", "datastores/galera/backup"].map((folder) =>
  join(__dirname, "../../../provider", folder),
);

describe("the backup agent's decisions, in Python", () => {
  for (const file of readdirSync(tests).filter((name) => name.endsWith("_test.py")))
    it(file, () => {
      const env = { ...process.env, PYTHONPATH: sources.join(":") };
      const { status, stderr } = spawnSync("python3", ["-B", "-m", "unittest", file], {
        cwd: tests,
        env,
        encoding: "utf8",
      });
      equal(status, 0, stderr);
    });
});
