import { equal, match } from "node:assert/strict";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import execa from "execa";

describe("an interrupted test run", () => {
  const folder = mkdtempSync(join(tmpdir(), "interrupted-"));
  after(() => rmSync(folder, { recursive: true }));

  it("finishes the current test, even if it runs a program, and then cleans up", async () => {
    const file = join(folder, "some.test.js");
    writeFileSync(
      file,
      `const execa = require("${resolve("node_modules/execa")}");
      describe("some", () => {
        after(() => console.log("taken away"));
        it("runs", async () => { console.log("begun"); await execa("sleep", ["1"]); console.log("ended"); });
        it("is left out", () => console.log("not this"));
      });`,
    );
    const run = execa("node", [resolve("node_modules/mocha/bin/mocha.js"), file], {
      reject: false,
    });
    run.stdout!.on("data", (text) => String(text).includes("begun") && run.kill("SIGINT"));
    const { stdout, exitCode } = await run;
    match(stdout, /begun[^]*interrupted[^]*ended[^]*taken away/);
    equal(stdout.includes("not this"), false);
    equal(exitCode, 130);
  });
});
