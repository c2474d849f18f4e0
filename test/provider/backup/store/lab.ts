import { deepEqual, equal } from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import execa from "execa";
import { cached } from "../../../../tools/cache";
import { unpackDebianPackage } from "../../../../tools/unpacked";
import { LoopbackAgent, type AgentSpec } from "../../../support/loopbackAgent";
import type { S3Server } from "../../../support/s3Server";

export const mebibyte = 2 ** 20;

/** Returns a folder with the restic and rclone of Debian 13. */
export const newerTools = (): Promise<string> =>
  cached(
    {
      name: "backup-tools",
      title: "preparing the restic and rclone of Debian 13",
      from: "trixie",
      async build(folder) {
        for (const name of ["restic", "rclone"]) {
          const unpacked = await unpackDebianPackage("trixie", name, console.log);
          writeFileSync(join(folder, name), `#!/bin/sh\nexec "${unpacked}/run" ${name} "$@"\n`, { mode: 0o755 });
        }
      },
    },
    console.log,
  );

type Objects = S3Server["objects"];
const prepared = new Map<string, { objects: Objects; data: Map<string, Buffer>; key: object; result: unknown }>();
const copyOf = (objects: Objects): Objects =>
  new Map([...objects].map(([name, object]) => [name, { ...object, data: Buffer.from(object.data) }]));

/** One member of a datastore whose data are the files of a folder. */
export class Lab {
  readonly folder = mkdtempSync(join(tmpdir(), "store-"));
  readonly data = join(this.folder, "data");
  /** Where a restore puts the files. */
  readonly restored = join(this.folder, "member/.restore/work/data");
  readonly agent: LoopbackAgent;

  constructor(to: object, { isStream, settings, ...spec }: Partial<AgentSpec> & { isStream?: boolean } = {}) {
    mkdirSync(this.data);
    mkdirSync(join(this.folder, "member"));
    this.agent = new LoopbackAgent({
      ...{ folder: join(this.folder, "member"), datastore: "files", member: "db-1", parts: { data: ["db-1"] }, to },
      ...{ database: { folder: this.data, isStream }, programFolder: join(__dirname, "program"), ...spec },
      settings: { keep: { daily: 1, weekly: 0, monthly: 0 }, ...settings },
    });
  }

  install = (): Promise<void> => LoopbackAgent.install([this.agent]);

  /**
   * Installs the agent, and fills the store with `fill`. That is slow, so later calls with the same `name` copy the first
   * one's store, data and result.
   */
  async prepare<Result>(s3: S3Server, name: string, fill: () => Promise<Result>): Promise<Result> {
    const { release, env } = this.agent.spec;
    const [id, file] = [JSON.stringify([name, release, env]), join(this.folder, "member/settings/settings.json")];
    const known = prepared.get(id);
    if (known) {
      s3.objects = copyOf(known.objects);
      for (const [path, content] of known.data) this.write(path, content);
      mkdirSync(dirname(file));
      writeFileSync(file, JSON.stringify({ ...this.agent["settings"], key: known.key }));
      return structuredClone(known.result) as Result;
    }
    await (name === "empty" ? this.install() : this.prepare(s3, "empty", async () => undefined));
    const result = await fill();
    const { key } = JSON.parse(readFileSync(file, "utf8")) as { key: object };
    // An empty store says nothing about the data, which each test writes itself.
    const paths = name === "empty" ? [] : readdirSync(this.data);
    const data = new Map(paths.map((path) => [path, readFileSync(join(this.data, path))]));
    prepared.set(id, { objects: copyOf(s3.objects), data, key, result: structuredClone(result) });
    return result;
  }

  installOn = (s3: S3Server): Promise<void> => this.prepare(s3, "empty", async () => undefined);

  remove = (): void => rmSync(this.folder, { recursive: true, force: true });

  /** Writes a file with this content, or with so many random bytes. */
  write(name: string, content: number | Buffer | string): void {
    mkdirSync(dirname(join(this.data, name)), { recursive: true });
    writeFileSync(join(this.data, name), typeof content === "number" ? randomBytes(content) : content);
  }

  /** Takes a backup as if that had happened so many days ago, and does no other task. Returns its name. */
  backUp = (daysAgo = 0): Promise<string> =>
    this.agent.python(`
import files, tasks, time, times
from schedule import Task
now, store.cache = time.time, files.make_folder(files.WORK / "cache")
time.time = lambda: now() - ${daysAgo} * 86400
name = times.name_of(time.time())
tasks.take_part(agent, None, Task("backup", name, "data", []))
assert tasks.complete_backup(agent, agent.load_catalog())
print(name)`);

  /** Prunes after the newest backup, as if so many days had passed. */
  prune = (daysLater = 0): Promise<string> =>
    this.agent.python(`
import files, tasks, time, worker
from schedule import Task
now, records, store.cache = time.time, agent.load_catalog(), files.make_folder(files.WORK / "cache")
time.time = lambda: now() + ${daysLater} * 86400
# The first release has the table in another module.
getattr(worker, "ACTIONS", getattr(tasks, "ACTIONS", None))["prune"](agent, records, Task("prune", records.backups[-1]["name"], "all", []))`);

  /** Uses the store in every way: opens it, backs up twice, verifies, prunes the first backup, and restores. */
  async liveThroughTwoBackups(): Promise<void> {
    await this.install();
    this.write("table", mebibyte);
    await this.backUp(3);
    this.write("table", mebibyte);
    await LoopbackAgent.workUntil([this.agent], ({ backups }) => backups[1]?.verified);
    await this.prune();
    const { backups, problems } = await this.agent.report();
    deepEqual([backups.length, problems], [1, []]);
    await this.restore();
    equal(await this.differences(), "");
  }

  /** Restores a backup, by default the newest good one. */
  async restore(at?: string): Promise<void> {
    await LoopbackAgent.findBackup([this.agent], { at });
    await this.agent.restoreStep("download");
  }

  /** Downloads a backup's files without the steps of a restore, which take longer. */
  download = (name: string): Promise<string> =>
    this.agent.python(`
import catalog, pathlib
store.mirror(catalog.get(store, "backups/${name}")["parts"]["data"]["snapshot"], pathlib.Path("${this.restored}"))`);

  /** Returns what `diff` says about the data and the restored files. */
  differences = async (): Promise<string> =>
    (await execa("diff", ["-rq", "--no-dereference", this.data, this.restored], { reject: false, all: true })).all!;

  /** Lets restic itself read and check the whole repository. */
  check = (): Promise<string> => this.agent.python('print(store.restic("check", "--read-data", "--no-lock"))');
}
