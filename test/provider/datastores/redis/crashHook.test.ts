import { equal } from "node:assert/strict";
import { existsSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import execa from "execa";
import { dataPath, nodesConfFile, configFile } from "../../../../provider/datastores/redis/settings/configuration";
import { crashHookScript, journalTailCommand } from "../../../../provider/datastores/redis/persistence/crashHook";
import type { Options } from "../../../../provider/datastores/redis/options";

const [own, other] = ["a".repeat(40), "b".repeat(40)];
const primary = `${own} 198.18.0.1:6379@16379 myself,master - 0 0 1 connected 0-5460\n`;
const replica = `${other} 198.18.0.2:6379@16379 slave ${own} 0 0 1 connected\n`;

const unit = "redis-server";
/** Returns the crash hook with local paths, and with a file in place of the journal. */
const placed = (persistence: Options["persistence"], data: string, options: string, journal: string) =>
  crashHookScript(unit, persistence)
    .replace(journalTailCommand(unit), `cat ${journal}`)
    .replaceAll(dataPath, data)
    .replaceAll(configFile, options);

const starts = "* oO0OoO0OoO0Oo Redis is starting oO0OoO0OoO0Oo";
const follows = (host: number) => `* Synchronization with replica 198.18.0.${host}:6379 succeeded`;
const lost = (host: number) => `* Connection with replica 198.18.0.${host}:6379 lost.`;
const saved = "* Background saving terminated with success";

describe("a Redis server that starts after a crash", () => {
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

  /** Writes the server's journal. */
  const said = (...lines: string[]) =>
    writeFileSync(join(folder, "journal"), lines.map((line) => `1:M 22 Dec 2026 10:00:00.000 ${line}\n`).join(""));

  /** Runs the crash hook and returns the number of seconds that it waited. */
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
  const knows = (nodes: string) => writeFileSync(join(folder, "data", nodesConfFile), nodes);

  it("waits as a primary for a failover to a replica that has more data than its last snapshot", async () => {
    knows(primary + replica);
    equal(await run("snapshots"), 0);
    await ended("signal");
    equal(await run("snapshots"), 30);
    writeFileSync(join(folder, "options"), 'cluster-node-timeout "5000"\n');
    equal(await run("snapshots"), 10);
  });

  it("also waits during an upgrade, when failover to the older version is disabled", async () => {
    knows(primary.replace("master", "master,nofailover") + replica);
    await run("snapshots");
    equal(await run("snapshots"), 30);
  });

  it("does not wait after a clean shutdown", async () => {
    knows(primary + replica);
    await run("snapshots");
    await ended("success");
    equal(existsSync(join(folder, "data/serves")), false);
    equal(await run("snapshots"), 0);
  });

  it("waits again if it was stopped while waiting", async () => {
    knows(primary + replica);
    await run("snapshots");
    await run("snapshots", ["stopped"], { SERVICE_RESULT: "success" });
    equal(await run("snapshots"), 30);
  });

  it("does not wait if it has no replica or is itself a replica", async () => {
    for (const nodes of [
      primary,
      primary.replace("master -", `slave ${other}`) + replica.replace(`slave ${own}`, "master -"),
    ]) {
      knows(nodes);
      await run("snapshots");
      equal(await run("snapshots"), 0);
    }
  });

  it("also waits with an append-only file, which lacks the writes since the last fsync", async () => {
    knows(primary + replica);
    await run("every-second");
    equal(await run("every-second"), 30);
  });

  it("does not wait if every write was synced to disk", async () => {
    knows(primary + replica);
    await run("always");
    equal(await run("always"), 0);
  });

  const again =
    "* Partial resynchronization request from 198.18.0.2:6379 accepted. Sending 7 bytes of backlog starting from offset 1.";
  for (const [what, lines, everySecond, snapshots] of [
    ["is in sync", [starts, follows(2)], 30, 30],
    ["reconnected", [starts, follows(2), lost(2), again], 30, 30],
    ["disconnected", [starts, follows(2), lost(2)], 0, 30],
    ["disconnected while another is in sync", [starts, follows(2), follows(3), lost(2)], 30, 30],
    ["disconnected before the last snapshot", [starts, follows(2), lost(2), saved], 0, 0],
    ["synced before the last start", [starts, follows(2), starts], 0, 30],
    ["is not mentioned in the journal", [], 0, 30],
  ] as const)
    it(`waits only for a replica that is ahead of its disk: a replica that ${what}`, async () => {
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
    ["is in sync", "OK\nPONG\n", 30],
    [
      "reports that it has lost its primary",
      "OK\nMASTERDOWN Link with MASTER is down and replica-serve-stale-data is set to 'no'.\n",
      30,
    ],
    ["is unreachable", "Could not connect to Redis at 198.18.0.2:6379: Network is unreachable\n", 30],
    ["is still loading its primary's data", "OK\nLOADING Redis is loading the dataset in memory\n", 0],
    ["is still flushing its old data", "", 0],
  ] as const)
    it(`queries its replicas, and waits only for one that is ahead of its disk: a replica that ${what}`, async () => {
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

  it("assumes nothing about its replicas if the journal cannot be read", async () => {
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

  it("moves data from before its last full sync aside instead of serving them, even if it has no replica now", async () => {
    for (const nodes of [primary, primary + replica]) {
      mkdirSync(join(folder, "data/cluster"), { recursive: true });
      mkdirSync(join(folder, "data/appendonlydir"), { recursive: true });
      knows(nodes);
      await run("every-second");
      writeFileSync(join(folder, "data/appendonlydir/temp-appendonly.aof.incr"), "");
      equal(await run("every-second"), 0);
      equal(existsSync(join(folder, "data")), false);
      const [aside = ""] = readdirSync(folder).filter((name) => name.startsWith("data.outdated-"));
      equal(existsSync(join(folder, aside, nodesConfFile)), true);
      rmSync(join(folder, aside), { recursive: true });
    }
  });
});
