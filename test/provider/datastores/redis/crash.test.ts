import { deepEqual, equal, match } from "node:assert/strict";
import { existsSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { basename, dirname, join } from "node:path";
import execa from "execa";
import { dataPath, nodesFile, optionsFile } from "../../../../provider/datastores/redis/configuration";
import { afterCrashText, lastWords } from "../../../../provider/datastores/redis/crash";
import type { Options } from "../../../../provider/datastores/redis/options";
import { canHaveLab, Lab, programOf, until, type Build } from "./lab";
import { keyIn } from "./moving";
import { variants } from "../../../support/depth";

const [own, other] = ["a".repeat(40), "b".repeat(40)];
const primary = `${own} 198.18.0.1:6379@16379 myself,master - 0 0 1 connected 0-5460\n`;
const replica = `${other} 198.18.0.2:6379@16379 slave ${own} 0 0 1 connected\n`;

const unit = "redis-server";
/** What the unit runs, with the places of this machine, and a file in place of the journal. */
const placed = (persistence: Options["persistence"], data: string, options: string, journal: string) =>
  afterCrashText(unit, persistence)
    .replace(lastWords(unit), `cat ${journal}`)
    .replaceAll(dataPath, data)
    .replaceAll(optionsFile, options);

const starts = "* oO0OoO0OoO0Oo Redis is starting oO0OoO0OoO0Oo";
const follows = (host: number) => `* Synchronization with replica 198.18.0.${host}:6379 succeeded`;
const lost = (host: number) => `* Connection with replica 198.18.0.${host}:6379 lost.`;
const saved = "* Background saving terminated with success";

describe("a redis server that starts after a crash", () => {
  let folder: string;
  beforeEach(() => {
    folder = mkdtempSync(join(tmpdir(), "crash-"));
    mkdirSync(join(folder, "data/cluster"), { recursive: true });
    mkdirSync(join(folder, "bin"));
    program("sleep", 'echo "slept $1"');
    program("redis-cli", `echo "$@" >>${folder}/asked; cat >>${folder}/asked; cat ${folder}/answer`);
    writeFileSync(join(folder, "answer"), "OK\nPONG\n");
    writeFileSync(join(folder, "options"), "");
    said(starts, follows(2));
  });
  afterEach(() => rmSync(folder, { recursive: true }));

  const program = (name: string, text: string) =>
    writeFileSync(join(folder, "bin", name), `#!/bin/sh\n${text}\n`, { mode: 0o755 });

  /** What the server has said so far. */
  const said = (...lines: string[]) =>
    writeFileSync(join(folder, "journal"), lines.map((line) => `1:M 22 Dec 2026 10:00:00.000 ${line}\n`).join(""));

  /** Runs what the unit runs, and says for how many seconds it waited. */
  const run = async (
    persistence: Options["persistence"],
    words: string[] = [],
    env: Record<string, string> = {},
  ): Promise<number> => {
    const text = placed(persistence, join(folder, "data"), join(folder, "options"), join(folder, "journal"));
    const { stdout } = await execa("sh", ["-c", text, "sh", ...words], {
      env: { PATH: `${join(folder, "bin")}:${process.env.PATH}`, SERVICE_RESULT: "", EXIT_CODE: "", ...env },
    });
    return Number(/slept (\d+)/.exec(stdout)?.[1] ?? 0);
  };
  const ended = (how: string) =>
    run("snapshots", ["stopped"], { SERVICE_RESULT: how, EXIT_CODE: how === "success" ? "exited" : "killed" });
  const knows = (nodes: string) => writeFileSync(join(folder, "data", nodesFile), nodes);

  it("as a primary waits until a replica has had the time to take over, which has more than its last snapshot", async () => {
    knows(primary + replica);
    equal(await run("snapshots"), 0);
    await ended("signal");
    equal(await run("snapshots"), 30);
    writeFileSync(join(folder, "options"), 'cluster-node-timeout "5000"\n');
    equal(await run("snapshots"), 10);
  });

  it("waits also in an upgrade, in which who has the older version is not to take over again", async () => {
    knows(primary.replace("master", "master,nofailover") + replica);
    await run("snapshots");
    equal(await run("snapshots"), 30);
  });

  it("waits for nobody after an end in order", async () => {
    knows(primary + replica);
    await run("snapshots");
    await ended("success");
    equal(existsSync(join(folder, "data/serves")), false);
    equal(await run("snapshots"), 0);
  });

  it("waits again where it was stopped while it waited", async () => {
    knows(primary + replica);
    await run("snapshots");
    await run("snapshots", ["stopped"], { SERVICE_RESULT: "success" });
    equal(await run("snapshots"), 30);
  });

  it("waits for nobody where no replica has its data, or it is one", async () => {
    for (const nodes of [
      primary,
      primary.replace("master -", `slave ${other}`) + replica.replace(`slave ${own}`, "master -"),
    ]) {
      knows(nodes);
      await run("snapshots");
      equal(await run("snapshots"), 0);
    }
  });

  it("waits also with an append-only file, which lacks what came while it was written through to the disk", async () => {
    knows(primary + replica);
    await run("every-second");
    equal(await run("every-second"), 30);
  });

  it("waits for nobody where each write was on the disk", async () => {
    knows(primary + replica);
    await run("always");
    equal(await run("always"), 0);
  });

  const again =
    "* Partial resynchronization request from 198.18.0.2:6379 accepted. Sending 7 bytes of backlog starting from offset 1.";
  for (const [what, lines, everySecond, snapshots] of [
    ["follows", [starts, follows(2)], 30, 30],
    ["lost it, and follows again", [starts, follows(2), lost(2), again], 30, 30],
    ["has lost it", [starts, follows(2), lost(2)], 0, 30],
    ["has lost it, while another one follows", [starts, follows(2), follows(3), lost(2)], 30, 30],
    ["has lost it, and a snapshot was made since", [starts, follows(2), lost(2), saved], 0, 0],
    ["followed it before its last start", [starts, follows(2), starts], 0, 30],
    ["is there of which nothing is known", [], 0, 30],
  ] as const)
    it(`waits for a replica only where that has more than its disk: one that ${what}`, async () => {
      knows(primary + replica);
      said(...lines);
      for (const [persistence, seconds] of [
        ["every-second", everySecond],
        ["snapshots", snapshots],
      ] as const) {
        await run(persistence);
        equal(await run(persistence), seconds, persistence);
      }
    });

  for (const [what, answer, everySecond] of [
    ["follows", "OK\nPONG\n", 30],
    [
      "says that it has lost its primary",
      "OK\nMASTERDOWN Link with MASTER is down and replica-serve-stale-data is set to 'no'.\n",
      30,
    ],
    ["is not reached", "Could not connect to Redis at 198.18.0.2:6379: Network is unreachable\n", 30],
    ["still reads its primary's data", "OK\nLOADING Redis is loading the dataset in memory\n", 0],
    ["still drops what it had before", "", 0],
  ] as const)
    it(`asks who follows, and waits only where that has more than its disk: one that ${what}`, async () => {
      knows(primary + replica);
      writeFileSync(join(folder, "options"), 'masteruser "replica"\nmasterauth "word"\n');
      writeFileSync(join(folder, "answer"), answer);
      for (const [persistence, seconds] of [
        ["every-second", everySecond],
        ["snapshots", 30],
      ] as const) {
        await run(persistence);
        equal(await run(persistence), seconds, persistence);
      }
      equal(
        readFileSync(join(folder, "asked"), "utf8"),
        '--tls --cacert /etc/datastores/redis/ca.pem -h 198.18.0.2 -p 6379\nAUTH "replica" "word"\nPING\n',
      );
    });

  it("takes nothing for known where its journal cannot be read to the end", async () => {
    knows(primary + replica);
    rmSync(join(folder, "journal"));
    for (const [persistence, seconds] of [
      ["every-second", 0],
      ["snapshots", 30],
    ] as const) {
      await run(persistence);
      equal(await run(persistence), seconds);
    }
  });

  it("does not serve what it had before its last full sync: that goes aside, for another had more, be it away just now", async () => {
    for (const nodes of [primary, primary + replica]) {
      mkdirSync(join(folder, "data/cluster"), { recursive: true });
      mkdirSync(join(folder, "data/appendonlydir"), { recursive: true });
      knows(nodes);
      await run("every-second");
      writeFileSync(join(folder, "data/appendonlydir/temp-appendonly.aof.incr"), "");
      equal(await run("every-second"), 0);
      equal(existsSync(join(folder, "data")), false);
      const [aside = ""] = readdirSync(folder).filter((name) => name.startsWith("data.outdated-"));
      equal(existsSync(join(folder, aside, nodesFile)), true);
      rmSync(join(folder, aside), { recursive: true });
    }
  });
});

/** Real servers. */
describe("a redis primary whose process ends", function () {
  this.timeout(150_000);
  before(function () {
    if (!canHaveLab()) this.skip();
  });

  /** What a member's unit runs before its server starts. Answers what it says. */
  const beforeStart = async (lab: Lab, name: string, build: Build) => {
    const server = await programOf(build);
    const [of, client] = [basename(server), basename(server).replace("server", "cli")];
    writeFileSync(join(lab.folder, client), `#!/bin/sh\nexec ${join(dirname(server), "../../run")} ${client} "$@"\n`, {
      mode: 0o755,
    });
    const text = afterCrashText(of, "every-second").replace(lastWords(of), `cat ${join(lab.folder, name, "log")}`);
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
  /** Has the primary cut its replica off, as `client-output-buffer-limit` has it, while clients write on. */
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

  for (const build of variants<Build>(["redis 7.0", "redis 8.0", "valkey 8.1"]))
    it(`comes back at once with all keys where its replica is still getting its data, and lets one that follows take over (${build})`, async () => {
      const lab = await Lab.cluster({ build, members, configuration });
      try {
        await beforeStart(lab, "db-1-1", build);
        await write(lab, "old", 50);
        await lab.ask("db-1-1", "CONFIG", "SET", "rdb-key-save-delay", 60_000);
        await cutOff(lab, 250);
        await until(
          "the replica to get its data anew",
          async () =>
            ((await lab.info("db-1-2", "replication")).master_link_status === "down" &&
              (await lab.info("db-1-1", "persistence")).rdb_bgsave_in_progress === "1") ||
            "not yet",
        );
        await lab.stop("db-1-1");
        equal(await beforeStart(lab, "db-1-1", build), "");
        await lab.start("db-1-1");
        await lab.settled();
        deepEqual(
          [(await lab.self("db-1-1")).of, await sizeOf(lab, "db-1-1"), await sizeOf(lab, "db-1-2")],
          [undefined, 300, 300],
        );
        await until("the replica to follow", () => isOnline(lab));
        await lab.stop("db-1-1");
        match(await beforeStart(lab, "db-1-1", build), /starts in 6 s/);
        await lab.start("db-1-1");
        await lab.settled();
        deepEqual(
          [(await lab.self("db-1-2")).of, await sizeOf(lab, "db-1-1"), await sizeOf(lab, "db-1-2")],
          [undefined, 300, 300],
        );
      } finally {
        await lab.end();
      }
    });

  for (const build of variants<Build>(["redis 7.0", "redis 8.0", "valkey 8.1"]))
    it(`comes back at once with all keys where its replica still reads the data that it got (${build})`, async () => {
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
        await lab.start("db-1-1");
        await lab.settled();
        deepEqual(
          [(await lab.self("db-1-1")).of, await sizeOf(lab, "db-1-1"), await sizeOf(lab, "db-1-2")],
          [undefined, 450, 450],
        );
      } finally {
        await lab.end();
      }
    });
});
