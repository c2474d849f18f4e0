import { deepEqual, equal, rejects } from "node:assert/strict";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { delimiter, join } from "node:path";
import execa from "execa";
import { readClusters } from "../../cli/stack";
import { engine } from "../../tools/engine";
import { exported, orders } from "./terminal";

/** Uses a state stored by the real Pulumi engine. No program runs, and there are no guests. */
describe("the clusters of a stack", function () {
  this.timeout(60_000);
  const outside = { ...process.env };
  let folder: string;

  before(async function () {
    this.timeout(20 * 60_000);
    const { bin, env } = await engine((line) => console.log(`    ${line}`));
    folder = mkdtempSync(join(tmpdir(), "stack-"));
    for (const key of Object.keys(process.env)) if (/^(OS|PULUMI)_/.test(key)) delete process.env[key];
    Object.assign(process.env, env, {
      PATH: `${bin}${delimiter}${process.env.PATH}`,
      PULUMI_BACKEND_URL: `file://${folder}`,
      PULUMI_CONFIG_PASSPHRASE: "tiny",
    });
    writeFileSync(join(folder, "Pulumi.yaml"), "name: shop\nruntime: nodejs\n");
    const pulumi = async (args: string, input = "") =>
      (await execa("pulumi", ["stack", ...args.split(" "), "--non-interactive"], { cwd: folder, input })).stdout;
    for (const name of ["empty", "test"]) await pulumi(`init ${name} --no-select`);
    const { deployment, ...rest } = JSON.parse(await pulumi("export --stack test")) as { deployment: object };
    const [top, cluster] = exported([orders]).deployment.resources;
    await pulumi(
      "import --stack test",
      JSON.stringify({ ...rest, deployment: { ...deployment, resources: [top, cluster] } }),
    );
  });
  after(() => {
    for (const key of Object.keys(process.env)) if (!(key in outside)) delete process.env[key];
    Object.assign(process.env, outside);
    if (folder) rmSync(folder, { recursive: true });
  });
  afterEach(() => {
    process.env.PULUMI_CONFIG_PASSPHRASE = "tiny";
  });

  it("are read with their secrets", async () =>
    deepEqual(await readClusters({ cwd: folder, stack: "test" }), [orders]));

  const tells = (what: string, where: { cwd?: string; stack?: string }, words: RegExp, passphrase?: string) =>
    it(`cannot be read ${what}: the error gives the cause and a remedy`, async () => {
      if (passphrase !== undefined) process.env.PULUMI_CONFIG_PASSPHRASE = passphrase;
      await rejects(readClusters({ cwd: folder, ...where }), (error: Error) => {
        equal(error.message.includes("\n"), false);
        return words.test(error.message) || error.message;
      });
    });
  tells(
    "if the stack has no cluster",
    { stack: "empty" },
    /^cannot find any database cluster in the stack\. .*`pulumi up`/,
  );
  tells(
    "when no stack is selected",
    {},
    /^pulumi stack export: no stack selected; please use `pulumi stack select` to choose one, or name one with --stack$/,
  );
  tells(
    "if the stack does not exist",
    { stack: "prod" },
    /^pulumi stack export: no stack named 'prod' found; `pulumi stack ls` lists the available stacks$/,
  );
  tells(
    "in a folder without a program",
    { cwd: tmpdir() },
    /^pulumi stack export: no Pulumi\.yaml project file found .*; run this command in the folder of your Pulumi program, or pass that folder with --cwd$/,
  );
  tells(
    "if the folder does not exist",
    { cwd: "/no/such/folder" },
    /^pulumi stack export: chdir .*; run this command in the folder of your Pulumi program, or pass that folder with --cwd$/,
  );
  tells(
    "with a wrong passphrase",
    { stack: "test" },
    /incorrect passphrase, please set PULUMI_CONFIG_PASSPHRASE to the correct passphrase/,
    "wrong",
  );
});
