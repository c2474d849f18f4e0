import { deepEqual, match } from "node:assert/strict";
import { readFileSync } from "node:fs";
import { dirname, join } from "node:path";
import execa from "execa";
import { name } from "../../package.json";
import { ofProject, project } from "../package/project";
import { states } from "../package/stored";

const root = dirname(dirname(__dirname));

/** Installs an unpublished commit, as teams do to pin one. npm then builds the package from its sources. */
describe("the package, installed from the URL of its repository", function () {
  ofProject(this);
  this.timeout("10m");

  it("is the published one, file by file, and previews a cluster", async () => {
    const { folder, program } = await project();
    const files = {
      "index.ts": readFileSync(join(states, "0.1.0/least.ts"), "utf8"),
      "package.json": JSON.stringify({ main: "index.ts" }),
    };
    const pinned = await program("pinned", files);
    // Scripts run, as they do for users: the package is built by one.
    await pinned.run("npm", [
      "install",
      `git+file://${root}`,
      "--prefer-offline",
      "--no-fund",
      "--no-audit",
      "--loglevel=error",
    ]);
    const filesIn = async (where: string) =>
      (
        await execa("find", [".", "-type", "f", "-not", "-path", "./node_modules/*"], {
          cwd: join(where, "node_modules", name),
        })
      ).stdout
        .split("\n")
        .sort();
    deepEqual(await filesIn(pinned.folder), await filesIn(folder));
    match((await pinned.pulumi(["preview"])).stdout, /\[orders\] verify orders-1 orders-2 orders-3/);
  });
});
