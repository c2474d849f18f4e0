import { deepEqual, equal, match, ok } from "node:assert/strict";
import { existsSync, readFileSync, rmSync } from "node:fs";
import { join } from "node:path";
import { dropConnections } from "../harness/interruptions";
import { GaleraFixture } from "../harness/galera/fixture";
import { createImage } from "../harness/image";
import { until } from "../harness/fixture";

const three = ["orders-1", "orders-2", "orders-3"];

describe("a Galera cluster on real guests whose run loses connections and host keys", function () {
  const fixture = new GaleraFixture(this);

  /**
   * Runs `pulumi up`. For each entry in turn, it waits for a step that matches the pattern, and then drops the SSH
   * connection to the member: the named one, or else the one that the step is for. Fails unless the run succeeds.
   */
  async function upWithDrops(drops: [step: RegExp, member?: string][]): Promise<void> {
    const file = join(fixture.stack.program, "..", "reconnect-events.json");
    rmSync(file, { force: true });
    const events = () => (existsSync(file) ? readFileSync(file, "utf8") : "");
    const attempts = () => events().split("reconnected; continuing");
    const run = fixture.stack.pulumi(["up", "--yes", "--skip-preview", "--event-log", file], {
      reject: false,
      all: true,
    });
    for (const [index, [step, member]] of drops.entries()) {
      const begun = () => new RegExp(`step \\d+/\\d+ ${step.source}`).exec(attempts()[index] ?? "");
      await until(`the step ${step.source}`, async () => begun() !== null || run.exitCode !== null, 600);
      if (run.exitCode === null) await dropConnections(member ?? begun()![1]!, fixture.stack);
    }
    const { exitCode, all } = await run;
    equal(exitCode, 0, all);
    equal(attempts().length - 1, drops.length, all);
    for (const [line] of events().matchAll(/(interrupted|plan): [^\\]*/g)) console.log(`        ${line.slice(0, 150)}`);
  }

  it("is created in one run, although connections drop during the installation and a join", async () => {
    await upWithDrops([[/install/, "orders-2"], [/join (orders-\d)/]]);
    await fixture.whole(three);
    await fixture.write();
  });

  it("restarts all members, although a run is ended after it has reconnected, and another by a power loss", async () => {
    const before = await fixture.starts();
    await fixture.setConfig({ restartTrigger: "1" });
    await fixture.during("restart, interrupted", async () => {
      equal(await fixture.cutAt(["restart"], "a lost SSH connection", 200), "restart");
      equal(await fixture.cutAt(["restart"], "a power cut of the guest", 200), "restart");
      await upWithDrops([[/restart (orders-\d)/]]);
    });
    await fixture.whole(three);
    const after = await fixture.starts();
    for (const name of three) ok(after[name] !== before[name], `${name} was not restarted`);
  });

  it("has lost no acknowledged row", () => fixture.nothingLost());

  it("is reached by the command line after a killed rebuild", async () => {
    await createImage("debian-12-next");
    await fixture.setConfig({ image: "debian-12-next" });
    equal(await fixture.cutAt(["install"], "kill -9 of the CLI", 0), "install");
    const { stdout, stderr } = await fixture.cli("status", "--json");
    match(stderr, /the server was rebuilt, and its console shows the new host key/);
    const [{ members }] = (JSON.parse(stdout) as { clusters: [{ members: { role: string }[] }] }).clusters;
    deepEqual(members.map(({ role }) => role).sort(), ["down", "in cluster", "in cluster"]);
  });
});
