import { deepEqual } from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { existingCluster } from "./existing";
import { ofProject } from "./project";

describe("the output of a grow in the README", function () {
  ofProject(this);

  it("matches a real preview", async () => {
    const readme = readFileSync(join(__dirname, "../../README.md"), "utf8");
    const [, grow = "no example"] = /by writing `members: 5`[^]*?```\n([^]*?)```/.exec(readme) ?? [];
    const { stdout } = await (await existingCluster("members: 5")).pulumi(["preview"]);
    const lines = stdout.split("\n").map((line) => line.trim());
    deepEqual(
      lines.filter((line) => line.startsWith("[orders]")),
      // The stored cluster has no users. test/provider/addOns/accounts.test.ts covers their step.
      grow
        .trim()
        .split("\n")
        .filter((line) => !line.includes("verify-accounts")),
    );
  });
});
