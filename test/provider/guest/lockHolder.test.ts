import { deepEqual, equal, match, ok, rejects } from "node:assert/strict";
import { once } from "node:events";
import execa from "execa";
import { readGuestLockStatus, forceUnlockGuest } from "../../../provider/guest/lockHolder";
import { acquireLeases, requireLeaseScript } from "../../../provider/guest/lease";
import { Box, needsRoot } from "./box";

describe("the lock holder of a guest", function () {
  this.timeout(30_000);
  before(needsRoot);
  let box: Box;
  const begun: execa.ExecaChildProcess[] = [];
  beforeEach(() => {
    box = new Box();
  });
  afterEach(async () => {
    for (const each of begun.splice(0)) {
      // Kill the whole process group, because children outlive a killed shell.
      if (each.exitCode === null && each.signalCode === null) process.kill(-each.pid!, "SIGKILL");
      await each;
    }
    box.end();
  });

  /** Starts a command as the run that holds the lease, and waits for its first line of output. */
  const runs = async (command: string) => {
    const child = execa(
      ...box.inside(
        "/bin/bash",
        "--norc",
        "-euo",
        "pipefail",
        "-c",
        `${requireLeaseScript("run-1")}\necho begun; ${command}`,
      ),
      { stdin: "ignore", reject: false, detached: true },
    );
    begun.push(child);
    await once(child.stdout!, "data");
    return { ended: () => child };
  };

  it("is empty if no run has held the lease", async () => {
    deepEqual(await readGuestLockStatus(box.guest("run-2")), { commands: [] });
    deepEqual(box.held, []);
  });

  it("is reported with its lease and commands, without changing them", async () => {
    box.hold("run-1", 20);
    await runs("sleep 20; true");
    const { lease: of, commands } = await readGuestLockStatus(box.guest("run-2"));
    deepEqual([of!.title, of!.seconds > 15 && of!.seconds <= 20], ["shop/test: create 3 members, on laptop", true]);
    deepEqual(
      commands.map(({ words, ended }) => [words, ended]),
      [
        ["echo begun; sleep 20; true", undefined],
        ["sleep 20", undefined],
      ],
    );
    for (const { elapsed } of commands) match(elapsed, /^[\d:-]+$/);
    equal(box.held[0], "run-1");
    equal((await readGuestLockStatus(box.guest("run-2"))).commands.length, 2);
  });

  it("is still reported after its lease expires, while one of its commands runs", async () => {
    box.hold("run-1", 20);
    await runs("sleep 20; true");
    box.hold("run-1", -7);
    const { lease: of, commands } = await readGuestLockStatus(box.guest("run-2"));
    deepEqual([of!.seconds <= -7, commands.length], [true, 2]);
  });

  it("loses its lease and commands on a forced unlock, which spares other processes", async () => {
    const bystander = execa("sleep", ["20"], { reject: false, detached: true });
    begun.push(bystander);
    box.hold("run-1", 20);
    const command = await runs("sleep 20; true");
    const { lease: of, commands } = await forceUnlockGuest(box.guest("run-2"));
    equal(of!.title, "shop/test: create 3 members, on laptop");
    deepEqual(
      commands.map(({ ended }) => ended),
      ["TERM", "TERM"],
    );
    ok((await command.ended()).exitCode !== 0);
    deepEqual([box.held, bystander.exitCode], [[], null]);
    await rejects(box.guest("run-1").run("touch /run/changed"), /this run no longer holds the lease/);
    await acquireLeases([box.guest("run-3")], "run-3", "next").then(({ release }) => release());
  });

  it("has its commands killed if they ignore SIGTERM", async () => {
    box.hold("run-1", 20);
    await runs("trap '' TERM; sleep 40; true");
    deepEqual(
      (await forceUnlockGuest(box.guest("run-2"))).commands.map(({ ended }) => ended),
      ["KILL", "KILL"],
    );
    deepEqual(await readGuestLockStatus(box.guest("run-2")), { commands: [] });
  });

  it("can be force-unlocked twice", async () => {
    await forceUnlockGuest(box.guest("run-2"));
    deepEqual(await forceUnlockGuest(box.guest("run-2")), { commands: [] });
  });
});
