import { deepEqual, equal, match } from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { basename, dirname, join } from "node:path";
import execa from "execa";
import { crashHookScript, journalTailCommand } from "../../../../provider/datastores/redis/persistence/crashHook";
import { canHaveLab, Lab, programOf, until, type Build } from "./lab";
import { keyIn } from "./moving";
import { variants } from "../../../support/depth";

describe("a Redis primary that crashes", function () {
  this.timeout(150_000);
  before(function () {
    if (!canHaveLab()) this.skip();
  });

  /** Runs the pre-start script of a member's unit, and returns its output. */
  const beforeStart = async (lab: Lab, name: string, build: Build) => {
    const server = await programOf(build);
    const [of, client] = [basename(server), basename(server).replace("server", "cli")];
    writeFileSync(join(lab.folder, client), `#!/bin/sh\nexec ${join(dirname(server), "../../run")} ${client} "$@"\n`, {
      mode: 0o755,
    });
    const text = crashHookScript(of, "every-second").replace(
      journalTailCommand(of),
      `cat ${join(lab.folder, name, "log")}`,
    );
    return (
      await execa("sh", [lab.program(name, "after-crash", text)], {
        env: { PATH: `${lab.folder}:${process.env.PATH}` },
      })
    ).stdout;
  };
  /** Writes keys of 500 bytes to the first shard. */
  const write = async (lab: Lab, what: string, count: number) => {
    for (let key = 0; key < count; key++) await lab.ask("db-1-1", "SET", `${keyIn(1)}${what}${key}`, "v".repeat(500));
  };
  /** Disconnects the replica while clients keep writing, as an exceeded `client-output-buffer-limit` would. */
  const cutOff = async (lab: Lab, count: number) => {
    lab.signal("db-1-2", "SIGSTOP");
    await lab.ask("db-1-1", "CLIENT", "KILL", "TYPE", "replica");
    await write(lab, "new", count);
    lab.signal("db-1-2", "SIGCONT");
  };
  const isOnline = async (lab: Lab) =>
    (await lab.info("db-1-1", "replication")).slave0?.includes("state=online") || "not yet";
  const members = ["db-1-1", "db-1-2", "db-2-1", "db-3-1"];
  const configuration = { "cluster-node-timeout": 3000, "repl-backlog-size": "16kb" };
  const sizeOf = async (lab: Lab, name: string) => Number(await lab.ask(name, "DBSIZE"));
  /** Starts the crashed member, then checks the shard's primary and the number of keys on both members. */
  const startAndExpect = async (lab: Lab, { primary, keys }: { primary: string; keys: number }) => {
    await lab.start("db-1-1");
    await lab.settled();
    equal((await lab.self(primary)).of, undefined);
    deepEqual([await sizeOf(lab, "db-1-1"), await sizeOf(lab, "db-1-2")], [keys, keys]);
  };

  for (const build of variants<Build>(["redis 7.0", "redis 8.0", "valkey 8.1"]))
    it(`restarts at once with all keys while its replica is syncing, and lets a synced replica take over (${build})`, async () => {
      const lab = await Lab.cluster({ build, members, configuration });
      try {
        await beforeStart(lab, "db-1-1", build);
        await write(lab, "old", 50);
        await lab.ask("db-1-1", "CONFIG", "SET", "rdb-key-save-delay", 60_000);
        await cutOff(lab, 250);
        await until(
          "the replica to start a full resynchronization",
          async () =>
            ((await lab.info("db-1-2", "replication")).master_link_status === "down" &&
              (await lab.info("db-1-1", "persistence")).rdb_bgsave_in_progress === "1") ||
            "not yet",
        );
        await lab.stop("db-1-1");
        equal(await beforeStart(lab, "db-1-1", build), "");
        await startAndExpect(lab, { primary: "db-1-1", keys: 300 });
        await until("the replica to follow", () => isOnline(lab));
        await lab.stop("db-1-1");
        match(await beforeStart(lab, "db-1-1", build), /starts in 6 s/);
        await startAndExpect(lab, { primary: "db-1-2", keys: 300 });
      } finally {
        await lab.end();
      }
    });

  for (const build of variants<Build>(["redis 7.0", "redis 8.0", "valkey 8.1"]))
    it(`restarts at once with all keys while its replica is loading the data it received (${build})`, async () => {
      const lab = await Lab.cluster({
        build,
        members,
        configuration: { ...configuration, "repl-diskless-sync-delay": 0 },
      });
      try {
        await beforeStart(lab, "db-1-1", build);
        await write(lab, "old", 300);
        await lab.ask("db-1-2", "CONFIG", "SET", "key-load-delay", 10_000);
        await lab.ask("db-1-2", "CONFIG", "SET", "loading-process-events-interval-bytes", 1024);
        await cutOff(lab, 100);
        await until(
          "the replica to read its data",
          async () => (await lab.info("db-1-2", "persistence")).loading === "1" || "not yet",
        );
        await until("the primary to take it for one that follows", () => isOnline(lab));
        await write(lab, "late", 50);
        await lab.stop("db-1-1");
        equal(await beforeStart(lab, "db-1-1", build), "");
        await startAndExpect(lab, { primary: "db-1-1", keys: 450 });
      } finally {
        await lab.end();
      }
    });
});
