import { rejects } from "node:assert/strict";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import execa from "execa";
import { upCutAt } from "./interruptions";

describe("interrupting a run in a step", () => {
  it("fails if the run succeeds without that step", async () => {
    const folder = mkdtempSync(join(tmpdir(), "cuts-"));
    const stack = {
      program: join(folder, "program"),
      env: { PROBE_HELD: join(folder, "held") },
      pulumi: () => execa(process.execPath, ["--print", "'step 1/1 verify db-1'"], { all: true }),
    };
    await rejects(
      upCutAt(stack as never, ["clean"], { kind: "kill -9 of the CLI", after: 0, runMinutes: 1 }),
      /exited with 0 before it was interrupted in clean:\nstep 1\/1 verify/,
    ).finally(() => rmSync(folder, { recursive: true }));
  });
});
