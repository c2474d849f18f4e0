import { deepEqual } from "node:assert/strict";
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";

const folder = join(__dirname, "../../../../provider/datastores/redis");

describe("stopping and promoting Redis members", () => {
  for (const command of ['["SHUTDOWN"', "systemctl stop", '"CLUSTER", "FAILOVER"'])
    it(`is done in the only file that contains ${command}`, () => {
      const files = readdirSync(folder, { recursive: true, encoding: "utf8" }).filter((file) => file.endsWith(".ts"));
      deepEqual(
        files.filter((file) => readFileSync(join(folder, file), "utf8").includes(command)),
        ["failover/stopAndPromote.ts"],
      );
    });
});
