import { deepEqual, equal, match, ok } from "node:assert/strict";
import { join } from "node:path";
import execa from "execa";
import { version } from "../../package.json";
import { Terminal } from "./terminal";

describe("the command line", () => {
  let at: Terminal;
  beforeEach(() => {
    at = new Terminal();
  });
  afterEach(() => at.end());

  it("prints its version", async () =>
    deepEqual(await at.run("--version"), { code: 0, out: `${version}\n`, error: "" }));

  it("lists its commands, and the arguments and exit codes of each", async () => {
    const { code, out } = await at.run("--help");
    equal(code, 0);
    for (const words of [
      "status",
      "logs",
      "client",
      "unlock",
      "Only `backup`, `move-in`, `unlock --force`, `set-aside` and what you run with `client` or `ssh` change anything",
    ])
      ok(out.replace(/\s+/g, " ").includes(words), words);
    for (const [command, ...words] of [
      [
        "status --help",
        "--cwd",
        "--stack",
        "--cluster",
        "--json",
        "Exit codes:\n  0  all clusters are healthy\n  1",
        '"clusters"',
      ],
      ["logs --help", "<member>", "--follow", "--lines", "Exit code"],
      ["client --help", "<member>", "[args...]", "standard input", "Exit code"],
      ["ssh --help", "<member>", "[command...]", "--tty", "Exit codes:\n  255"],
      ["backup --help", "<cluster>", "--json", "Exit codes:\n  0  the backup is complete"],
      ["backups --help", "[cluster]", "--json", '"windows"', "Exit codes:\n  0  nothing has failed"],
      ["unlock --help", "<cluster>", "--force", "Without --force, this command changes nothing", "Exit codes:\n  0"],
    ] as const) {
      const help = await at.run(command);
      equal(help.code, 0);
      for (const word of words) ok(help.out.includes(word), word);
    }
  });

  for (const command of [
    "restart",
    "status orders stock",
    "status --jsno",
    "logs",
    "logs orders-1 orders-2",
    "logs orders-1 --lines few",
    "logs orders-1 --lines -1",
    "status --cwd",
    "client orders-1",
    "ssh",
    "ssh orders-1 ls -l",
    "unlock",
    "unlock orders stock",
    "unlock orders --forced",
  ])
    it(`exits with 2 and connects to no guest when run as \`${command}\``, async () => {
      const { code, out, error } = await at.run(command);
      deepEqual([code, out, at.fleet.dialled], [2, "", []]);
      match(error, /^error: .*\n(.*\n)?Run with --help for usage\.\n$/);
    });

  it("prints its usage and exits with 2 when run without arguments", async () => {
    const { code, error } = await at.run("");
    equal(code, 2);
    match(error, /Usage: pulumi-openstack-datastores/);
  });

  describe("as a program", function () {
    this.timeout(60_000);
    const main = (command: string) =>
      execa("sh", ["-c", `node -r ./tools/transpile.js cli/main.ts ${command}`], {
        cwd: join(__dirname, "../.."),
        reject: false,
      });

    it("sets its exit code, and writes errors to stderr rather than stdout", async () => {
      at.pulumi({ says: "error: no stack selected; please use `pulumi stack select` to choose one\n", code: 255 });
      const { exitCode, stdout, stderr } = await main("status --json");
      deepEqual(
        [exitCode, stdout, stderr],
        [
          2,
          "",
          "pulumi-openstack-datastores: pulumi stack export: no stack selected; please use `pulumi stack select` to choose one, or name one with --stack",
        ],
      );
    });

    it("prints no error if the reader closes the pipe", async () => {
      const { stdout, stderr } = await main("status --help | head -n 1");
      deepEqual([stdout, stderr], ["Usage: pulumi-openstack-datastores status [options] [cluster]", ""]);
    });
  });
});
