import { deepEqual, equal, match } from "node:assert/strict";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { mocha, runJob } from "../../../tools/tests/job";
import { summarize } from "../../../tools/tests/summary";

describe("the result of a test run", () => {
  const folder = mkdtempSync(join(tmpdir(), "job-"));
  after(() => rmSync(folder, { recursive: true }));

  function run(tests: string, minutes = 1) {
    const file = join(folder, "sample.test.js");
    writeFileSync(file, `describe("a sum", () => { ${tests} });`);
    const args = [mocha, "--require", "./test/portable.js", file];
    return runJob({ tier: "unit", name: "sample", args, load: 1, minutes }, false, folder);
  }

  it("names each failure with its reason, and adds up the jobs", async () => {
    const result = await run(
      `it("is right", () => {}); it("is wrong", () => { throw Error("three"); }); it("is open");`,
    );
    const { text, passed } = summarize([result, result], [], false);
    match(text, /^failed: a sum is wrong\n {2}Error: three\n/m);
    match(text, /\n2 passed, 2 failed, 2 skipped$/);
    equal(passed, false);
  });

  it("names a skipped test or tier, and fails for it only in CI", async () => {
    const result = await run(`it("needs root", function () { this.skip(); });`);
    deepEqual(summarize([result], ["tier steps: it needs root"], false), {
      text: "skipped: tier steps: it needs root\nskipped: a sum needs root\n0 passed, 0 failed, 2 skipped",
      passed: true,
    });
    equal(summarize([result], [], true).passed, false);
    equal(summarize([], ["tier steps: it needs root"], true).passed, false);
  });

  it("is a failure if a process exits before its tests have ended", async () =>
    match((await run(`it("exits", () => process.exit(0));`)).failures[0]!.reason, /ended with exit status 0/));

  it("is a failure if a process exceeds its time limit", async () =>
    match((await run(`it("hangs", (done) => {});`, 0.01)).failures[0]!.reason, /ended with SIGKILL/));

  it("is a failure if a unit test starts a program, even if it catches the error", async () => {
    const { failures } = await run(`it("cheats", () => { try { require("child_process").spawn("true"); } catch {} });`);
    match(failures[0]!.reason, /a unit test cannot start true/);
  });
});
