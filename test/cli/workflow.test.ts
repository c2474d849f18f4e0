import { deepEqual, equal, notEqual } from "node:assert/strict";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { delimiter, join } from "node:path";
import execa from "execa";
import { parse } from "yaml";
import { Terminal } from "./terminal";

interface Workflow {
  jobs: { status: { steps: { name?: string; run?: string }[] } };
}

describe("the example workflow that runs status on a schedule", () => {
  const workflow = parse(readFileSync(join(__dirname, "../../examples/scheduled-status.yml"), "utf8")) as Workflow;
  const repair = "pulumi up --refresh --yes --stack production";
  let terminal: Terminal;
  let folder: string;
  beforeEach(() => {
    terminal = new Terminal();
    folder = mkdtempSync(join(tmpdir(), "workflow-"));
  });
  afterEach(() => {
    terminal.end();
    rmSync(folder, { recursive: true });
  });

  /** Runs a step as GitHub does. Its `npx` replays what the real `status` answers now. */
  async function runStep(name: string): Promise<{ code: number; output: string; pulumi: string }> {
    const status = await terminal.run("status --stack production --json");
    const files = {
      report: status.out,
      output: "",
      calls: "",
      npx: `#!/bin/sh\ncat report\nexit ${status.code}\n`,
      pulumi: '#!/bin/sh\necho "pulumi $*" >>calls\n',
      step: workflow.jobs.status.steps.find((step) => step.name === name)!.run!,
    };
    for (const [file, text] of Object.entries(files)) writeFileSync(join(folder, file), text, { mode: 0o755 });
    const env = { PATH: `${folder}${delimiter}${process.env.PATH}`, STACK: "production", GITHUB_OUTPUT: "output" };
    const { exitCode } = await execa("bash", ["-e", "step"], { cwd: folder, env, reject: false });
    const read = (file: string) => readFileSync(join(folder, file), "utf8").trim();
    return { code: exitCode, output: read("output"), pulumi: read("calls") };
  }

  const loseMember = () => terminal.see({ "orders-1": "synced/2", "orders-2": "whole:2", "orders-3": "synced/2" });

  it("passes for a healthy cluster, and repairs nothing", async () => {
    deepEqual(await runStep("Check"), { code: 0, output: "code=0", pulumi: "" });
    deepEqual(await runStep("Repair"), { code: 0, output: "", pulumi: "" });
  });

  for (const [problem, happen] of Object.entries({
    "a member is down": loseMember,
    "no member can be reached": () =>
      Object.keys(terminal.fleet.seen).map((name) => terminal.fleet.unreachable.add(name)),
  }))
    it(`fails if ${problem}, repairs, and fails again if the problem remains`, async () => {
      happen();
      deepEqual(await runStep("Check"), { code: 1, output: "code=1", pulumi: "" });
      deepEqual(await runStep("Repair"), { code: 1, output: "", pulumi: repair });
    });

  it("does not repair while a run is in progress", async () => {
    loseMember();
    terminal.leases["orders-1"] = "shop/test: restart, on laptop";
    equal((await runStep("Check")).output, "code=1");
    deepEqual(await runStep("Repair"), { code: 0, output: "", pulumi: "" });
  });

  it("fails and does not repair if the stack cannot be read", async () => {
    terminal.pulumi({ says: "error: no stack named 'production' found", code: 255 });
    deepEqual(await runStep("Check"), { code: 2, output: "code=2", pulumi: "" });
    const { code, pulumi } = await runStep("Repair");
    notEqual(code, 0);
    equal(pulumi, "");
  });
});
