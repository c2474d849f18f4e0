import { deepEqual } from "node:assert/strict";
import { once } from "node:events";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { createServer, type Server } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import execa from "execa";
import { internodePort, renderCassandraYaml } from "../../../../provider/datastores/cassandra/configuration";
import { renderStartRetryScript } from "../../../../provider/datastores/cassandra/retryService";
import { member } from "../../../support/cluster";
import { servers } from "./servers";

const [absent, listening] = ["127.44.0.1", "127.44.0.2"];
const limitReached = "cassandra.service: Start request repeated too quickly.";
const restarted = ["reset-failed cassandra.service", "start --no-block cassandra.service"];

describe("the retry of a Cassandra member after a boot", () => {
  let folder: string;
  let seed: Server;

  beforeEach(async () => {
    folder = mkdtempSync(join(tmpdir(), "retry-"));
    seed = createServer((socket) => socket.destroy()).listen(internodePort, listening);
    await once(seed, "listening");
  });

  afterEach(async () => {
    await once(seed.close(), "close");
    rmSync(folder, { recursive: true });
  });

  /**
   * Runs the script while the unit goes through `states`, one after each `sleep`. Returns the commands that it gave
   * systemd, and `waits` if it was still waiting after the last state.
   */
  async function retry(states: string[], { seeds = [absent, listening], journal = limitReached, job = "" } = {}) {
    const write = (name: string, text: string) => writeFileSync(join(folder, name), text, { mode: 0o755 });
    const { spec, authority } = servers({ mode: "", unit: "" }).ring;
    const addressed = seeds.map((address) => ({ ...member("db-1"), address }));
    write("options", renderCassandraYaml(spec, { ...member("db-2"), address: listening }, authority, addressed));
    write("states", `${states.join("\n")}\n`);
    write("done", "");
    write("journalctl", `#!/bin/sh\necho '${journal}'`);
    write("sleep", "#!/bin/sh\nsed -i 1d states; [ -s states ] || { echo waits >>done; kill $PPID; }");
    write(
      "systemctl",
      `#!/bin/sh\ncase "$*" in *ActiveState*) head -n 1 states ;; *Job*) echo ${job} ;; *) echo "$*" >>done ;; esac`,
    );
    write("retry", renderStartRetryScript("options", "let-start"));
    await execa("./retry", { cwd: folder, env: { PATH: `${folder}:${process.env.PATH}` }, reject: false });
    return readFileSync(join(folder, "done"), "utf8").split("\n").filter(Boolean);
  }

  it("starts a server that has reached its start limit, once, if any seed listens", async () =>
    deepEqual(await retry(["activating", "inactive", "failed", "failed"], { job: "7" }), restarted));

  it("leaves it down and waits while no seed listens", async () =>
    deepEqual(await retry(["failed", "failed"], { seeds: [absent] }), ["waits"]));

  it("ends once the server has started, or was skipped by its guard", async () => {
    deepEqual(await retry(["activating", "active", "failed"]), []);
    deepEqual(await retry(["inactive", "failed"]), []);
  });

  it("does not start a server that was stopped while it started", async () =>
    deepEqual(await retry(["failed"], { journal: "Stopped cassandra.service - Apache Cassandra." }), []));

  it("ends once a run has started the member", async () => {
    writeFileSync(join(folder, "let-start"), "");
    deepEqual(await retry(["failed"]), []);
  });
});
