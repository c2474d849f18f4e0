import { match, ok } from "node:assert/strict";
import { existsSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join, parse } from "node:path";
import { version } from "../../package.json";
import { pretended } from "./pretence";
import { ofProject, project } from "./project";
import { installSafeguards } from "./safeguards";
import { exported, real, states } from "./stored";
import { slow } from "../support/depth";

/** Quick runs leave the state `least` to words.test.ts, which imports, updates and previews it. */
const testOf = (name: string) => (name === "least" ? slow : it);

/**
 * This version must accept the state of every earlier version: once it has a journal, an unchanged program has nothing
 * to do. Each version's folder has programs and their states. `GOLDEN=1 npx mocha test/package/states.test.ts` creates
 * the missing states of this version, except the real one. It never overwrites a state, because a published version's
 * state must not change.
 */
describe("a stored state", function () {
  ofProject(this);

  for (const of of readdirSync(states))
    for (const { base, name, ext } of readdirSync(join(states, of))
      .map((file) => parse(file))
      .filter(({ ext }) => [".js", ".ts"].includes(ext)))
      testOf(name)(`of version ${of} (${name.replaceAll("-", " ")}) needs no changes`, async () => {
        const main = `index${ext}`;
        const program = await (
          await project()
        ).program(`${of}-${name}`, {
          [main]: readFileSync(join(states, of, base), "utf8"),
          "package.json": JSON.stringify({ main }),
        });
        const state = join(states, of, `${name}.json`);
        if (process.env.GOLDEN && of === version && name !== real && !existsSync(state)) {
          await pretended(program, ["orders-1", "orders-2", "orders-3", "orders-4"], "up", "--yes", "--skip-preview");
          writeFileSync(state, await exported(program));
        }
        await program.pulumi(["stack", "import", "--file", state]);
        await installSafeguards(program, readFileSync(state, "utf8"));
        const { stdout } = await program.pulumi(["preview", "--expect-no-changes", "--diff"]);
        match(stdout, /\d+ unchanged/);
      });

  it("exists for this version", () =>
    ok(
      existsSync(join(states, version)),
      `copy the newest programs to ${join(states, version)}, and make their states`,
    ));
});
