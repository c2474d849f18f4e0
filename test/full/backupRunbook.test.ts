import { doesNotMatch, equal, match, notEqual, ok } from "node:assert/strict";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import execa from "execa";
import type { Stack } from "../../demo/stack";
import { exec, objectStore, startService, stopService } from "../../devcloud";
import { useExample } from "../harness/example";
import { inOrder } from "../support/inOrder";

const root = join(__dirname, "../..");
const runbook = readFileSync(join(root, "docs/backups.md"), "utf8")
  .split(/^##+ /m)
  .find((part) => part.startsWith("Disaster"))!;
const [createStack, ...laterSteps] = [...runbook.matchAll(/```sh\n(.*?)```/gs)].map(([, commands]) => commands!);

describe("the disaster recovery runbook, with Swift and an application credential", function () {
  this.timeout("20m");
  inOrder(this);
  const [password, quiet] = ["the password in the safe", () => undefined];
  const configure =
    "pulumi config set-all --plaintext volumeSize=2 --plaintext keepVolumes=false --plaintext deletionProtection=false";
  let example: Stack, secret: string;

  /** Runs shell commands in the example's folder, where `npx` runs this repository's command line. */
  async function shell(commands: string, { reject = true } = {}) {
    const script = `npx() { node ${root}/dist/cli/main.js "\${@:2}"; }\n${commands}`;
    const options = {
      cwd: example.program,
      env: example.env,
      extendEnv: false,
      all: true,
      reject,
      stdin: "ignore",
    } as const;
    const result = await execa("bash", ["-ec", script], options);
    if (process.env.VERBOSE) console.error(result.all);
    for (const text of [password, secret]) ok(!result.all!.includes(text), "the output has a secret");
    return result;
  }
  const cli = (words: string, options = {}) => shell(`npx pulumi-openstack-datastores ${words}`, options);

  useExample("galera", "production", async (stack) => {
    example = stack;
    const { stdout } = await exec(
      "openstack --os-cloud devcloud application credential create backups -f json".split(" "),
    );
    const credential = JSON.parse(stdout) as { id: string; secret: string };
    secret = credential.secret;
    const authUrl = (await objectStore(quiet))[0].endpoint.replace("8080", "5000/v3");
    const swift = {
      authUrl,
      container: "backups",
      applicationCredentialId: credential.id,
      applicationCredentialSecret: secret,
    };
    writeFileSync(join(example.program, "store.json"), JSON.stringify({ swift }));
    writeFileSync(join(example.program, "password.txt"), `${password}\n`);
  });

  it("creates a cluster with backups, and keeps their secrets out of the plain state", async () => {
    await shell(`${configure}
pulumi config set --secret backupStore <store.json; pulumi config set --secret backupPassword <password.txt
pulumi up --yes --diff; pulumi preview --refresh --expect-no-changes; pulumi stack export`);
    await cli("client orders-1 'CREATE DATABASE shop; CREATE TABLE shop.orders (id INT PRIMARY KEY)'");
    match((await cli("backup orders")).stdout, /^backup \d{8}T\d{6}Z is complete/);
    match((await cli("backups")).stdout, /manual/);
  });

  it("deletes nothing while the final backup fails, even with --continue-on-error", async () => {
    await stopService("swift-proxy");
    equal((await cli("status", { reject: false })).exitCode, 1);
    const { all, exitCode } = await shell("pulumi destroy --yes --skip-preview --continue-on-error", { reject: false });
    notEqual(exitCode, 0);
    match(all!, /its final backup failed/);
    doesNotMatch(all!, / deleted \(/);
    await startService("swift-proxy");
    await objectStore(quiet);
  });

  it("takes the final backup, and then loses the state", async () => {
    await cli("client orders-1 'USE shop; INSERT INTO orders SELECT seq FROM seq_1_to_4711'");
    match((await shell("pulumi destroy --yes --skip-preview --remove")).all!, /the final backup is/);
  });

  it("restores the cluster in a new stack", async () => {
    await shell(`${createStack}\n${configure}`);
    const { all } = await shell(laterSteps.join("\n"));
    match(all!, /\[orders\] download orders-1/);
    match(all!, /\|\s+4711 \|/);
    match(all!, /last backup: .*\nall healthy/, `the output ends with:\n${all!.slice(-6000)}`);
    await shell("pulumi preview --refresh --expect-no-changes");
  });
});
