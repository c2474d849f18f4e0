import { deepEqual, equal, rejects } from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { Guest } from "../../../provider/guest/guest";
import { readNewestVersion, withStagedSettings, writeConfigurationFile } from "../../../provider/member/stagedSettings";
import { cluster, member } from "../../support/cluster";

describe("a configuration file that needs a restart", () => {
  let folder: string;
  let unitState: string;
  let startedWith: string[];
  const path = () => join(folder, "server.conf");
  const installed = () => readFileSync(path(), "utf8");
  const inFolder = (text: string) => text.replaceAll("/run/datastores", folder);
  const shell = async (script: string) =>
    execFileSync("bash", ["-euc", `systemctl() { [ "$1" != show ] || echo "${unitState}"; }\n${inFolder(script)}`], {
      encoding: "utf8",
    }).replaceAll(`${folder}/staged`, "/run/datastores/staged");
  const guest: Guest = {
    name: "db-1",
    log: () => undefined,
    probe: shell,
    run: shell,
    write: async (file, text) => {
      writeFileSync(inFolder(file), text);
      return true;
    },
  };
  const start = async () => void startedWith.push(installed());
  const restart = (handler: () => Promise<void>) =>
    withStagedSettings(handler, { targets: () => ({ unit: "db", files: [path()] }), start })(
      cluster(["db-1"], {}, async () => guest),
      member("db-1"),
    );

  beforeEach(async () => {
    folder = mkdtempSync(join(tmpdir(), "staged-"));
    mkdirSync(join(folder, "staged"));
    [unitState, startedWith] = ["ActiveState=active", []];
    await writeConfigurationFile(guest, path(), "old", { isStaged: false });
    await writeConfigurationFile(guest, path(), "new", { isStaged: true });
  });
  afterEach(() => rmSync(folder, { recursive: true }));

  it("is installed by the restart, and not before", async () => {
    deepEqual([installed(), await readNewestVersion(guest, path())], ["old", "new"]);
    await restart(start);
    deepEqual([startedWith, existsSync(`${path()}.previous`)], [["new"], false]);
  });

  it("is dropped if the change is reverted", async () => {
    await writeConfigurationFile(guest, path(), "old", { isStaged: false });
    await restart(start);
    deepEqual(startedWith, ["old"]);
  });

  it("is replaced with the previous file if the server does not start", async () => {
    unitState = "ActiveState=failed";
    const failing = () => start().then(() => Promise.reject(new Error("bad value")));
    await rejects(restart(failing), /^Error: bad value\. The previous settings were restored, and db-1 is running/);
    deepEqual(startedWith, ["new", "old"]);
  });

  it("is replaced in the next run too, if the first one failed before the restart", async () => {
    await rejects(restart(() => Promise.reject(new Error("refused"))));
    unitState = "ActiveState=failed";
    await rejects(
      restart(() => Promise.reject(new Error("bad value"))),
      /previous settings were restored/,
    );
    deepEqual(startedWith, ["old"]);
  });

  it("stays if the step fails although the server runs", async () => {
    await rejects(
      restart(() => Promise.reject(new Error("timed out"))),
      { message: "timed out" },
    );
    equal(installed(), "new");
  });
});
