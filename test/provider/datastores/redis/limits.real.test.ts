import { deepEqual } from "node:assert/strict";
import { mkdtempSync, readFileSync, rmSync, statSync, writeFileSync } from "node:fs";
import { tmpdir, totalmem } from "node:os";
import { dirname, join } from "node:path";
import execa from "execa";
import { Redis } from "ioredis";
import { configFile } from "../../../../provider/datastores/redis/settings/configuration";
import { startupConfigFile, writeStartupConfigScript } from "../../../../provider/datastores/redis/settings/limits";
import { unpackDebianPackage } from "../../../../tools/unpacked";
import { canHaveLab } from "./lab";

describe("the limits of a real Redis server", function () {
  this.timeout(120_000);

  it("apply from startup, and the configuration file overrides them", async function () {
    if (!canHaveLab()) this.skip();
    const folder = mkdtempSync(join(tmpdir(), "redis-start-"));
    try {
      const [start, options] = [join(folder, "run", "server.conf"), join(folder, "options.conf")];
      writeFileSync(
        options,
        `port 0\nunixsocket "${folder}/socket"\ndir "${folder}"\nsave ""\nrepl-timeout "77"\nclient-output-buffer-limit "normal 5mb 0 0"\n`,
      );
      await execa("sh", [
        "-c",
        `umask 007; mkdir ${dirname(start)}; ${writeStartupConfigScript({ persistence: "every-second" }).replaceAll(startupConfigFile, start).replaceAll(dirname(startupConfigFile), dirname(start)).replaceAll(configFile, options)}`,
      ]);
      deepEqual(
        [dirname(start), start].map((path) => (statSync(path).mode & 0o777).toString(8)),
        ["755", "644"],
      );
      for (const [suite, vendor] of [
        ["bookworm", "redis"],
        ["trixie", "redis"],
        ["trixie", "valkey"],
      ] as const) {
        const programs = await unpackDebianPackage(suite, `${vendor}-server`, () => undefined);
        const server = execa("setpriv", ["--pdeathsig", "KILL", join(programs, "run"), `${vendor}-server`, start], {
          reject: false,
        });
        const client = new Redis({ path: join(folder, "socket"), retryStrategy: () => 100, maxRetriesPerRequest: 100 });
        client.on("error", () => undefined);
        try {
          const valueOf = async (name: string) => ((await client.config("GET", name)) as string[])[1];
          const most = Math.max(256 * 2 ** 20, Math.floor(totalmem() / 1024 / 8) * 1024);
          deepEqual(
            [await valueOf("repl-timeout"), await valueOf("client-output-buffer-limit")],
            ["77", `normal 5242880 0 0 slave ${most} 0 0 pubsub 33554432 8388608 60`],
            readFileSync(start, "utf8"),
          );
        } finally {
          client.disconnect();
          server.kill();
          await server;
          rmSync(join(folder, "socket"), { force: true });
        }
      }
    } finally {
      rmSync(folder, { recursive: true });
    }
  });
});
