import { rejects } from "node:assert/strict";
import { mkdtempSync, realpathSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import execa from "execa";

const root = join(__dirname, "../..");

describe("the check of types and lint", function () {
  this.timeout("2m");
  let cwd: string;
  before(() => {
    cwd = realpathSync(mkdtempSync(join(tmpdir(), "check-")));
    const compilerOptions = { lib: ["ES5"], types: [], skipLibCheck: true };
    const config = JSON.stringify(join(root, "eslint.config.mjs"));
    writeFileSync(join(cwd, "tsconfig.json"), JSON.stringify({ compilerOptions }));
    writeFileSync(join(cwd, "eslint.config.mjs"), `export { default } from ${config};`);
  });
  after(() => rmSync(cwd, { recursive: true }));

  function check(source: string) {
    writeFileSync(join(cwd, "index.ts"), source);
    return execa(process.execPath, [join(root, "tools/check.mjs")], { cwd });
  }

  it("fails on a type error", () =>
    rejects(check('export const count: number = "one";'), { exitCode: 1, stdout: /error TS2322/ }));

  it("fails on the lint errors that only the types reveal", () =>
    rejects(check("declare const save: () => Promise<void>; save(); [1].forEach(save);"), {
      exitCode: 1,
      stdout: /no-floating-promises.*no-misused-promises/s,
    }));
});
