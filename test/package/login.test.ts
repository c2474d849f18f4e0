import { deepEqual, match, ok } from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { pretended } from "./pretence";
import { noCloud, ofProject, project, type Program } from "./project";
import { installSafeguards } from "./safeguards";
import { states } from "./stored";

/** The stored cluster was created by an earlier version, without any provider configuration. */
describe("the configuration of the OpenStack provider", function () {
  ofProject(this);
  const stored = async (
    name: string,
    change: (text: string) => string,
    cloud?: Record<string, string>,
  ): Promise<Program> => {
    const of = join(states, "0.1.0/least");
    const program = await (
      await project()
    ).program(
      name,
      { "index.ts": change(readFileSync(`${of}.ts`, "utf8")), "package.json": JSON.stringify({ main: "index.ts" }) },
      cloud,
    );
    await program.pulumi(["stack", "import", "--file", `${of}.json`]);
    return program;
  };
  const configured = async ({ pulumi }: Program, settings: Record<string, string>) => {
    for (const [name, value] of Object.entries(settings)) await pulumi(["config", "set", `openstack:${name}`, value]);
  };

  it("does not change an existing cluster", async () => {
    const program = await stored("configured", (text) => text);
    await installSafeguards(program, readFileSync(join(states, "0.1.0/least.json"), "utf8"));
    await configured(program, { region: "nowhere" });
    await program.pulumi(["config", "set", "--secret", "openstack:password"], { stdin: "pipe", input: "nothing" });
    const { stdout } = await program.pulumi(["preview", "--expect-no-changes", "--diff"]);
    match(stdout, /\d+ unchanged/);
  });

  it("gives access to Nova for a resize, with the password from the environment", async () => {
    const settings = { authUrl: "http://127.0.0.1:9/v3", userName: "nobody", tenantName: "none", region: "nowhere" };
    for (const password of ["", "nothing"]) {
      const program = await stored(`resized${password}`, (text) => text.replace("m1.small", "m1.medium"), {
        OS_PASSWORD: password,
      });
      await configured(program, settings);
      if (!password)
        await program.pulumi(["config", "set", "--secret", "openstack:password"], { stdin: "pipe", input: "nothing" });
      const { stdout, stderr, exitCode } = await program.pulumi(["preview", "--diff"], { reject: false });
      if (password) match(stdout, /resize orders-1 \(m1\.medium\)/);
      else
        ok(
          exitCode !== 0 && `${stdout}${stderr}`.includes("OpenStack provider's password, because it is a secret"),
          stdout,
        );
    }
  });

  it("is overridden by an explicit provider, whose secrets stay out of the cluster's inputs", async () => {
    const provider = `, { provider: new openstack.Provider("mine", { authUrl: "${noCloud.OS_AUTH_URL}", userName: "nobody", password: "not-to-be-found", tenantName: "none", region: "nowhere" }) });`;
    const text = `import * as openstack from "@pulumi/openstack";\n${readFileSync(join(states, "0.1.0/least.ts"), "utf8").replace(/\);\s*$/, provider)}`;
    const program = await (
      await project()
    ).program("explicit", { "index.ts": text, "package.json": JSON.stringify({ main: "index.ts" }) });
    await configured(program, { cloud: "another" });
    await pretended(program, ["orders-1", "orders-2", "orders-3"], "up", "--yes", "--skip-preview");
    const { stdout: state } = await program.pulumi(["stack", "export"]);
    const {
      deployment: { resources },
    } = JSON.parse(state) as { deployment: { resources: { type: string; inputs?: { login?: object } }[] } };
    deepEqual(resources.find(({ type }) => type.endsWith(":Cluster"))!.inputs!.login, {
      authUrl: noCloud.OS_AUTH_URL,
      region: "nowhere",
      userName: "nobody",
      tenantName: "none",
      withheld: ["password"],
    });
    ok(!state.includes("not-to-be-found"));
    await program.pulumi(["preview", "--expect-no-changes"]);
  });
});
