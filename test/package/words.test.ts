import { deepEqual } from "node:assert/strict";
import { readFileSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { parse } from "yaml";
import { version } from "../../package.json";
import { ofProject, project } from "./project";
import { installSafeguards } from "./safeguards";

const root = dirname(dirname(__dirname));
const text = (file: string) => readFileSync(join(root, file), "utf8");
const workflow = text("examples/preview-in-pull-request.yml");

/** Compares the documented output of a grow with the engine's real output. */
describe("the documented output of a grow", function () {
  ofProject(this);
  let shown: string[];
  before(async () => {
    const stored = `test/package/states/${version}/least`;
    const program = await (
      await project()
    ).program("grow", {
      "index.ts": text(`${stored}.ts`),
      "package.json": '{ "main": "index.ts" }',
    });
    await program.pulumi(["stack", "import", "--file", join(root, `${stored}.json`)]);
    await installSafeguards(program, text(`${stored}.json`));
    writeFileSync(join(program.folder, "index.ts"), text(`${stored}.ts`).replace("members: 3", "members: 5"));
    // `pulumi/actions` posts standard output only. With `diff: true`, Pulumi prints the steps on standard error.
    const { diff } = parse(workflow).jobs.preview.steps.at(-1).with;
    const { stdout } = await program.pulumi(diff ? ["preview", "--diff"] : ["preview"]);
    shown = stdout.split("\n").map((line) => line.trim());
  });

  /** Resources may appear in any order, but steps must appear in the plan's order. */
  const areShown = (lines: string[]) => {
    deepEqual(
      lines.filter((line) => !shown.includes(line)),
      [],
    );
    const steps = (of: string[]) => of.filter((line) => line.startsWith("[orders]"));
    deepEqual(steps(lines), steps(shown));
  };

  it("in the README matches a real preview", () => {
    const [, grow = ""] = /by writing `members: 5`[^]*?```\n([^]*?)```/.exec(text("README.md")) ?? [];
    areShown(grow.trim().split("\n"));
  });

  it("in the pull request workflow matches a real preview", () => {
    const [, comment = ""] = /shortened:\n#\n([^]*?)#\n# To read it/.exec(workflow) ?? [];
    areShown(
      comment
        .trim()
        .split("\n")
        .map((line) => line.replace(/^# */, "")),
    );
    deepEqual(Object.keys((parse(workflow) as { jobs: object }).jobs), ["preview"]);
  });
});
