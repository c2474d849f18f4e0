import { deepEqual, doesNotMatch, equal, match, ok } from "node:assert/strict";
import execa from "execa";
import { adminCredentials } from "../../../../provider/datastores/redis/cluster/client";
import {
  parseMoveFailure,
  renderSlotMoverFiles,
  parseMoveProgress,
} from "../../../../provider/datastores/redis/slots/move";
import { parseSlots, formatSlots, type Slots } from "../../../../provider/datastores/redis/slots/slots";
import type { Writer } from "../../../harness/writer";
import { canHaveLab, Lab, until, type Desired } from "./lab";
import { keyIn, moving } from "./moving";
import { slow, variants } from "../../../support/depth";

const made = "for i = 1, ARGV[1] do redis.call('SET', KEYS[1] .. i, ARGV[2] or string.rep('x', 100)) end";

const old =
  "local n = 0 for i = 1, ARGV[1] do if redis.call('GET', KEYS[1] .. i) ~= ARGV[2] then n = n + 1 end end return n";

/** Migrates slots between real servers while a client writes. */
describe("a Redis slot migration", function () {
  this.timeout(180_000);
  let lab: Lab;
  before(function () {
    if (!canHaveLab()) this.skip();
  });
  const withLab = (wanted: Partial<Desired>) => {
    before(async () => {
      lab = await Lab.cluster({
        members: ["db-1-1", "db-1-2", "db-2-1", "db-3-1", "db-4-1", "db-4-2"],
        empty: ["db-4-1", "db-4-2"],
        configuration: { "cluster-node-timeout": 5000 },
        ...wanted,
      });
    });
    after(() => lab?.end());
  };
  /** Asserts that every write acknowledged during `act` is still there, and that each slot has one owner. */
  async function losingNothing(slots: Slots, act: (writer: Writer) => Promise<void>): Promise<void> {
    const { writer, missing, end } = lab.writer(Array.from({ length: slots[0]![1] }, (_, slot) => keyIn(slot)));
    writer.patience = 1000;
    try {
      await until("some rows", async () => writer.soFar().length > 100 || "too few");
      await act(writer);
      await lab.settled();
      const before = writer.soFar().length;
      await until("more rows", async () => writer.soFar().length > before + 100 || "too few");
      await writer.stop();
      deepEqual(await missing(writer.soFar()), []);
    } finally {
      await writer.stop();
      end();
    }
  }
  const ended = async (run: Awaited<ReturnType<typeof moving>>) => {
    const { exitCode, all = "" } = await run.ended;
    equal(exitCode, 0, all);
    return all;
  };

  describe("in a healthy cluster", () => {
    withLab({});
    const slots: Slots = [[0, 1365]];

    it("moves all keys with their expiry times and the functions while a client writes", async () => {
      const key = keyIn(7);
      await lab.ask("db-1-1", "SET", `${key}ends`, "soon", "PX", 100_000);
      await lab.ask(
        "db-1-1",
        "FUNCTION",
        "LOAD",
        "#!lua name=own\nredis.register_function('own', function() return 'called' end)",
      );
      await losingNothing(slots, async () =>
        match(await ended(await moving(lab, "db-1-1", "db-4-1", slots)), /1366 of 1366 slots/),
      );
      equal((await lab.self("db-4-1")).slots, formatSlots(slots));
      const left = Number(await lab.ask("db-4-1", "PTTL", `${key}ends`));
      ok(left > 0 && left <= 100_000, `${left}`);
      equal(await lab.ask("db-4-1", "FCALL", "own", 0), "called");
    });

    it("moves nothing if the slots have already moved", async () => {
      const lines = (await ended(await moving(lab, "db-1-1", "db-4-1", slots))).split("\n");
      deepEqual(parseMoveProgress(lines.at(-1)!), { slots: 1366, keys: 0 });
    });

    slow("measures many large keys without blocking a server", async () => {
      const key = keyIn(1402);
      const members = "for i = 1, 500 do for j = 1, 1000 do redis.call('SADD', KEYS[1] .. i, 'member' .. j) end end";
      await lab.ask("db-1-1", "EVAL", members, 1, key);
      await lab.ask("db-1-1", "CONFIG", "RESETSTAT");
      await ended(await moving(lab, "db-1-1", "db-4-1", parseSlots("1402")));
      const [, calls] = /cmdstat_eval:calls=(\d+)/.exec(String(await lab.ask("db-1-1", "INFO", "commandstats"))) ?? [];
      ok(Number(calls) >= 10, `half a million elements in ${calls} calls`);
    });

    it("keeps a client's write to the target while a key on both shards is being compared", async () => {
      const key = `${keyIn(1401)}name`;
      for (const name of ["db-1-1", "db-4-1"]) {
        if (name === "db-4-1")
          await lab.ask(name, "CLUSTER", "SETSLOT", 1401, "IMPORTING", (await lab.self("db-1-1")).id);
        await lab.ask(name, "ASKING");
        await lab.ask(name, "SET", key, "older");
      }
      for (const [name, text] of Object.entries(renderSlotMoverFiles())) lab.program("db-3-1", name, text);
      const program = lab.program(
        "db-3-1",
        "compare.py",
        `
import json, sys
from aside import keep_older
from redis import Failure, Server
taker, giver, logins = json.load(sys.stdin)
class Deleted(Server):
    def ask(self, *command):
        answer = super().ask(*command)
        if command[0] == "DUMP":
            super().ask("DEL", command[1])
            Server(taker, logins).all([("ASKING",), ("SET", command[1], "later")])
        return answer
try:
    list(keep_older(Server(taker, logins), Deleted(giver, logins), [1401]))
except Failure as failure:
    print(failure)
`,
      );
      const { stdout } = await execa("python3", ["-B", program], {
        input: JSON.stringify([...["db-4-1", "db-1-1"].map(lab.addressOf), adminCredentials(lab.authority)]),
      });
      match(stdout, /changed while it was compared: a client wrote to it/);
      await ended(await moving(lab, "db-1-1", "db-4-1", parseSlots("1401")));
      equal(await lab.ask("db-4-1", "GET", key), "later");
    });

    it("fetches keys in small batches, however many had moved before an interruption", async () => {
      const key = keyIn(1403);
      await lab.ask("db-4-1", "CLUSTER", "SETSLOT", 1403, "IMPORTING", (await lab.self("db-1-1")).id);
      await lab.ask("db-4-1", "ASKING");
      await lab.ask("db-4-1", "EVAL", made, 1, key, 25_000);
      await lab.ask("db-1-1", "SET", `${key}25000`, "later");
      for (const [name, value] of [
        ["slowlog-log-slower-than", 0],
        ["slowlog-max-len", 10_000],
      ] as const)
        await lab.ask("db-4-1", "CONFIG", "SET", name, value);
      match(await ended(await moving(lab, "db-1-1", "db-4-1", parseSlots("1403"))), /; 1 keys existed on both shards/);
      const calls = ((await lab.ask("db-4-1", "SLOWLOG", "GET", -1)) as [number, number, number, string[]][]).map(
        ([, , , words]) => words,
      );
      await lab.ask("db-4-1", "CONFIG", "SET", "slowlog-log-slower-than", 10_000);
      ok(calls.some(([name]) => name === "SCAN"));
      deepEqual(
        calls.filter(([, name, , count]) => name === "GETKEYSINSLOT" && Number(count) > 10_000),
        [],
      );
      equal(await lab.ask("db-4-1", "GET", `${key}25000`), "later");
      equal(await lab.ask("db-4-1", "CLUSTER", "COUNTKEYSINSLOT", 1403), 25_001);
    });

    it("resumes when an interruption left a key on both shards that an earlier migration had preserved", async () => {
      const key = `datastores-replaced:${keyIn(1400)}:name`;
      await lab.ask("db-1-1", "SET", key, "later");
      await lab.ask("db-4-1", "CLUSTER", "SETSLOT", 1400, "IMPORTING", (await lab.self("db-1-1")).id);
      await lab.ask("db-4-1", "ASKING");
      await lab.ask("db-4-1", "SET", key, "older");
      match(await ended(await moving(lab, "db-1-1", "db-4-1", parseSlots("1400"))), /; 1 keys existed on both shards/);
      equal(await lab.ask("db-4-1", "GET", key), "later");
    });
  });

  const failures = [
    ["gives dies", "db-1-1", "db-1-2"],
    ["takes dies", "db-4-1", "db-4-2"],
    ["gives hangs", "db-1-1", "db-1-2"],
  ] as const;
  for (const [who, fails, heir] of variants(failures))
    it(`loses nothing when the ${who.replace("gives", "source").replace("takes", "target")} and its replica takes over`, async () => {
      lab = await Lab.cluster({
        members: ["db-1-1", "db-1-2", "db-2-1", "db-3-1", "db-4-1", "db-4-2"],
        empty: ["db-4-1", "db-4-2"],
        configuration: { "cluster-node-timeout": 5000 },
      });
      try {
        const slots: Slots = [[0, 60]];
        const keys = Array.from({ length: 40 }, (_, index) => keyIn(index + 1));
        for (const key of keys) await lab.ask("db-1-1", "EVAL", made, 1, key, 1000);
        await losingNothing(slots, async (writer) => {
          const run = await moving(lab, "db-1-1", "db-4-1", slots);
          await until(
            "half of the keys to have come",
            async () => Number(await lab.ask("db-4-1", "DBSIZE")) > 15_000 || "too few",
          );
          if (who.endsWith("dies")) await lab.stop(fails);
          else lab.signal(fails, "SIGSTOP");
          await until(`${heir} to take over`, async () => (await lab.self(heir)).of === undefined || "it follows");
          // A server that hung this long still acknowledges earlier requests and then loses them, so the client must
          // have switched to the new primary first.
          const before = writer.soFar().length;
          await until("the client to go on", async () => writer.soFar().length > before + 100 || "it waits");
          await ended(run);
          if (who !== "gives hangs") return;
          // The server still runs the commands that it received before it hung, with their old values.
          for (const key of keys) await lab.ask("db-4-1", "EVAL", made, 1, key, 1000, "newer");
          lab.signal(fails, "SIGCONT");
        });
        const taker = who.startsWith("takes") ? heir : "db-4-1";
        equal((await lab.self(taker)).slots, formatSlots(slots));
        if (who === "gives hangs")
          for (const key of keys) deepEqual([key, await lab.ask(taker, "EVAL", old, 1, key, 1000, "newer")], [key, 0]);
        const numbers = Array.from({ length: 1000 }, (_, index) => index + 1);
        for (const key of keys)
          equal(await lab.ask(taker, "EXISTS", ...numbers.map((number) => `${key}${number}`)), 1000);
      } finally {
        await lab.end();
      }
    });

  describe("with keys that cannot be moved", () => {
    withLab({
      members: ["db-1-1", "db-2-1", "db-3-1", "db-4-1"],
      empty: ["db-4-1"],
      configuration: { "proto-max-bulk-len": "1mb" },
    });
    const refused = async (slots: Slots) => {
      const { exitCode, all = "" } = await (await moving(lab, "db-1-1", "db-4-1", slots)).ended;
      equal(exitCode, 3, all);
      for (const name of ["db-1-1", "db-4-1"]) deepEqual((await lab.self(name)).open, []);
      return parseMoveFailure(all, "the move").message;
    };
    /** Applies the settings that the message recommends to all members. */
    const follow = async (message: string) => {
      const [, settings = ""] = /Way forward: set (.*) in `configuration`/.exec(message)!;
      for (const [, name = "", value = ""] of settings.matchAll(/`(\S+)` to (\d+)/g))
        for (const member of lab.members) await lab.ask(member.name, "CONFIG", "SET", name, value);
    };

    it("refuses a key that is too large for the target, and names the setting to raise", async () => {
      await lab.ask(
        "db-1-1",
        "EVAL",
        "for i = 1, 90000 do redis.call('RPUSH', KEYS[1], math.random() .. 'of many') end",
        1,
        `${keyIn(100)}large\n"`,
      );
      const message = await refused(parseSlots("100"));
      match(
        message,
        /^refused: cannot move slots that contain keys too large to migrate\. Seen: "\{\d+\}large\\x0a\\x22", of \d MiB, is \d+ bytes when serialized, and `proto-max-bulk-len` is 1048576\. Way forward: set /,
      );
      await follow(message);
      await ended(await moving(lab, "db-1-1", "db-4-1", parseSlots("100")));
    });

    slow(
      "refuses a key that would block both servers until they count as failed, and names the setting to raise",
      async () => {
        for (let part = 0; part < 14; part++)
          await lab.ask(
            "db-1-1",
            "EVAL",
            "for i = 1, 25000 do redis.call('ZADD', KEYS[1], i, 'member:' .. ARGV[1] .. ':' .. i) end",
            1,
            `${keyIn(101)}many`,
            part,
          );
        for (const name of ["db-1-1", "db-4-1"]) await lab.ask(name, "CONFIG", "SET", "cluster-node-timeout", 1000);
        const message = await refused(parseSlots("101"));
        match(
          message,
          /Seen: "\{\d+\}many", of \d+ MiB, would block both servers for about \d+ s, and `cluster-node-timeout` is 1 s;/,
        );
        await follow(message);
        await ended(await moving(lab, "db-1-1", "db-4-1", parseSlots("101")));
        equal(await lab.ask("db-4-1", "ZCARD", `${keyIn(101)}many`), 350_000);
      },
    );

    it("refuses to move keys from a newer version to an older one", async () => {
      await lab.stop("db-1-1", "SIGTERM");
      await lab.start("db-1-1", "redis 8.0");
      await lab.settled();
      match(await refused(parseSlots("102")), /runs a newer version than .* Way forward: finish the upgrade first/);
      await lab.stop("db-4-1", "SIGTERM");
      await lab.start("db-4-1", "redis 8.0");
      await lab.settled();
      await ended(await moving(lab, "db-1-1", "db-4-1", parseSlots("102")));
    });
  });

  describe("on Valkey, whose primaries update their replicas first", () => {
    withLab({ build: "valkey 8.1", configuration: {} });

    it("waits for a slow replica", async () => {
      await lab.ask("db-1-1", "EVAL", made, 1, keyIn(3), 1000);
      const run = await moving(lab, "db-1-1", "db-4-1", parseSlots("0-40"));
      lab.signal("db-4-2", "SIGSTOP");
      await until(
        "the taker to have asked it in vain",
        async () => (await lab.info("db-4-1", "errorstats")).errorstat_NOREPLICAS !== undefined || "not yet",
      );
      lab.signal("db-4-2", "SIGCONT");
      doesNotMatch(await ended(run), /tried again/);
      equal((await lab.self("db-4-1")).slots, "0-40");
    });
  });
});
