import { equal } from "node:assert/strict";
import { existsSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import execa from "execa";
import { dataPath, nodesFile, configFile } from "../../../../provider/datastores/redis/settings/configuration";
import { crashHookScript, printJournalScript } from "../../../../provider/datastores/redis/persistence/crashHook";
import type { Options } from "../../../../provider/datastores/redis/options";

const [own, other] = ["a".repeat(40), "b".repeat(40)];
const primary = `${own} 198.18.0.1:6379@16379 myself,master - 0 0 1 connected 0-5460\n`;
const replica = `${other} 198.18.0.2:6379@16379 slave ${own} 0 0 1 connected\n`;

const unit = "redis-server";
/** What the unit runs, with the places of this machine, and a file in place of the journal. */
const placed = (persistence: Options["persistence"], data: string, options: string, journal: string) =>
  crashHookScript(unit, persistence)
    .replace(printJournalScript(unit), `cat ${journal}`)
    .replaceAll(dataPath, data)
    .replaceAll(configFile, options);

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
