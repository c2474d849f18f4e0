import { rejects } from "node:assert/strict";
import { mkdtempSync, rmSync, symlinkSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { mongoDbRepository } from "../../tools/mongodb";
import { withPrograms } from "../support/programs";

/** `test/full/mongodb.package.test.ts` installs its packages. */
describe("the apt repository with MongoDB", () => {
  let scratch: string;
  beforeEach(() => {
    scratch = mkdtempSync(join(tmpdir(), "repository-"));
  });
  afterEach(() => rmSync(scratch, { recursive: true, force: true }));

  const lacks = (words: RegExp) =>
    withPrograms(["sh", "rm", "flock"], scratch, () =>
      rejects(
        mongoDbRepository("8.0", () => undefined),
        words,
      ),
    );

  it("names the missing Debian programs if it cannot be built", () =>
    lacks(/^Error: .* are missing: strip, .*\. Run "sudo apt-get install binutils .*"\.$/));

  it("explains how to install micromamba", async () => {
    for (const name of ["strip", "gpg", "dpkg-deb"]) symlinkSync("/bin/true", join(scratch, name));
    await lacks(/^Error: .* micromamba is not on the PATH\. Install it as described at https:.*/);
  });
});
