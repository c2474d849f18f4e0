import { deepEqual, equal, ok, rejects } from "node:assert/strict";
import { setTimeout as sleep } from "node:timers/promises";
import type { Action } from "../../../../provider/datastores/redis/plan";
import { handlersByAction } from "../../../../provider/datastores/redis/actions/handlers";
import { fast } from "../../../support/clock";
import { named } from "./model";
import { guests, idOf } from "./servers";

/** The state of a replica that has just synced and takes a long time to write the data to disk. */
const inMemory = { followed: 0, syncs: 0, writes: 1e9 };

describe("redis steps", () => {
  const six = named(3, 1);
  type Guests = ReturnType<typeof guests>;
  /** Runs one step on these members in parallel, as the run loop does. */
  const done = async (what: Action, { redis, memberOf }: Guests, ...on: string[]): Promise<void> => {
    const step = { do: what, on };
    await Promise.all(on.map((name) => handlersByAction[what](redis, memberOf(name), step)));
  };
  /** Returns the recorded changes that contain this string, in order. */
  const those = ({ ran }: Guests, what: string): string[] => ran.filter((line) => line.includes(what));
  /** Asserts that a step keeps running until `change` is made, and then ends. */
  const endsOnlyAfter = async (running: Promise<void>, change: () => void): Promise<void> => {
    equal(await Promise.race([running.then(() => "ended"), sleep(10_000, "runs")]), "runs");
    change();
    await running;
  };

  it("moves leftover data aside before it marks the member as new", () =>
    fast(async () => {
      const all = guests(six);
      all.servers["db-1-2"]!.down = Date.now();
      await done("clean", all, "db-1-2");
      deepEqual(all.ran, ["db-1-2 sets its data aside", 'db-1-2 marked {"hasHadData":false,"left":false}']);
    }));

  it("starts a new member with synchronous writes for its node table", () =>
    fast(async () => {
      const all = guests(six.slice(0, 4), { alone: ["db-3-1"] });
      all.servers["db-3-1"]!.down = Date.now();
      await done("start", all, "db-3-1");
      deepEqual(all.ran, ["db-3-1 systemctl enable", "db-3-1 systemctl start"]);
    }));

  describe("a join", () => {
    const five = six.filter((name) => name !== "db-2-2");
    const coming = () => guests(five, { alone: ["db-2-2"] });

    it("has exactly one member meet the new one, which becomes a replica of its shard's primary", () =>
      fast(async () => {
        const all = coming();
        await done("join", all, "db-2-2");
        deepEqual(
          all.ran.map((line) => line.replace(/^\S+ CLUSTER MEET/, "somebody CLUSTER MEET")),
          ["somebody CLUSTER MEET 198.18.2.2 6379", `db-2-2 CLUSTER REPLICATE ${idOf("db-2-1")}`],
        );
        ok(!all.ran[0]!.startsWith("db-2-2"));
      }));

    it("adds one member of each shard in parallel", () =>
      fast(async () => {
        const replicas = ["db-1-2", "db-2-2", "db-3-2"];
        const all = guests(["db-1-1", "db-2-1", "db-3-1"], { alone: replicas });
        await done("join", all, ...replicas);
        equal(those(all, "MEET").length, 3);
        deepEqual(
          those(all, "REPLICATE").sort(),
          replicas.map((name) => `${name} CLUSTER REPLICATE ${idOf(name.replace(/2$/, "1"))}`),
        );
      }));

    it("ends only once the member has its primary's data", () =>
      fast(async () => {
        const all = coming();
        all.servers["db-2-2"]!.syncs = Infinity;
        await endsOnlyAfter(done("join", all, "db-2-2"), () => {
          all.servers["db-2-2"]!.syncs = 0;
        });
      }));

    it("has every node that forgot the member meet it again", () =>
      fast(async () => {
        const all = guests(six);
        for (const name of ["db-1-1", "db-3-2"]) {
          all.servers[name]!.view.delete(idOf("db-2-2"));
          all.servers[name]!.forgotten.add(idOf("db-2-2"));
        }
        await done("join", all, "db-2-2");
        deepEqual(those(all, "MEET"), ["db-1-1 CLUSTER MEET 198.18.2.2 6379", "db-3-2 CLUSTER MEET 198.18.2.2 6379"]);
        for (const name of six) ok(all.servers[name]!.view.has(idOf("db-2-2")), name);
      }));

    it("meets a member again that lost power before it saved its node table", () =>
      fast(async () => {
        const all = guests(six);
        Object.assign(all.servers["db-2-2"]!, { view: coming().servers["db-2-2"]!.view, sent: 0 });
        await done("join", all, "db-2-2");
        deepEqual(all.ran, ["db-1-1 CLUSTER MEET 198.18.2.2 6379", `db-2-2 CLUSTER REPLICATE ${idOf("db-2-1")}`]);
      }));

    it("continues when a failover left a migrating slot that its target considers unowned", () =>
      fast(async () => {
        const all = coming();
        all.servers["db-3-1"]!.open = [{ slot: 7, peer: idOf("db-1-1"), way: "in" }];
        all.takeOver(all.servers["db-1-2"]!);
        for (let heard = 0; heard < 3; heard++) {
          await sleep(2000);
          await done("join", all, "db-1-1");
        }
        equal(all.owners("db-3-1")["db-1-2"], "0-6 8-5461");
        await done("join", all, "db-2-2");
        equal(all.servers["db-2-2"]!.view.get(idOf("db-2-2"))!.of, idOf("db-2-1"));
      }));

    for (const [what, keys] of [
      ["with keys, which prevent it from becoming a replica", 7],
      ["without keys, when it would get only the latest writes", 0],
    ] as const)
      it(`resyncs a primary that hung and was replaced while importing slots: ${what}`, () =>
        fast(async () => {
          const all = guests(six);
          all.takeOver(all.servers["db-2-2"]!);
          const old = all.servers["db-2-1"]!;
          Object.assign(old, {
            keys,
            open: [{ slot: 7, peer: idOf("db-1-1"), way: "in" }],
            view: structuredClone(all.servers["db-2-2"]!.view),
          });
          await done("join", all, "db-2-1");
          deepEqual(all.ran.slice(0, 3), [
            "db-2-1 SHUTDOWN FORCE",
            "db-2-1 systemctl stop",
            "db-2-1 sets its data aside",
          ]);
          equal(old.view.get(old.id)!.of, idOf("db-2-2"));
        }));

    it("refuses to resync a member that has no space for a second copy, and leaves it running", () =>
      fast(async () => {
        const all = guests(six);
        all.takeOver(all.servers["db-2-2"]!);
        Object.assign(all.servers["db-2-1"]!, {
          keys: 7,
          room: [900, 100],
          view: structuredClone(all.servers["db-2-2"]!.view),
        });
        await rejects(done("join", all, "db-2-1"), {
          name: "Refused",
          message: /db-2-1 needs 900 MiB and has 100 MiB free.*raise `volume\.size`/s,
        });
        deepEqual(all.ran, []);
      }));

    it("refuses to resync a member that became a replica by itself and whose primary has since failed", () =>
      fast(async () => {
        const all = guests(six);
        all.takeOver(all.servers["db-2-2"]!);
        const { "db-2-1": old, "db-2-2": primary } = all.servers;
        Object.assign(old!, { keys: 7, view: structuredClone(primary!.view) });
        delete old!.view.get(old!.id)!.of;
        const { guest } = all.redis;
        all.redis.guest = async (name) => {
          const real = await guest(name);
          const probe = async (command: string, stdin?: string) => {
            if (command.startsWith("du -sm ")) {
              old!.view.get(old!.id)!.of = primary!.id;
              primary!.answers = 0;
            }
            return real.probe(command, stdin);
          };
          return { ...real, probe };
        };
        await rejects(done("join", all, "db-2-1"), {
          name: "Refused",
          message: /cannot stop a replica while its primary is not responding/,
        });
        deepEqual(all.ran, []);
      }));

    it("keeps the keys of a member whose shard is still importing its first slot", () =>
      fast(async () => {
        const all = guests([...six, "db-4-1", "db-4-2"]);
        for (const { view } of Object.values(all.servers))
          for (const name of ["db-4-1", "db-4-2"]) view.set(idOf(name), { slots: [], epoch: 0 });
        for (const { view } of Object.values(all.servers))
          Object.assign(view.get(idOf("db-3-1"))!, { slots: [[8192, 16383]] });
        Object.assign(all.servers["db-4-1"]!, { keys: 7, open: [{ slot: 7, peer: idOf("db-1-1"), way: "in" }] });
        await done("join", all, "db-4-1");
        deepEqual([...those(all, "aside"), ...those(all, "REPLICATE")], []);
      }));

    it("does not make the member a replica before it knows the other nodes", () =>
      fast(async () => {
        const all = coming();
        all.servers["db-2-2"]!.deaf = true;
        await endsOnlyAfter(done("join", all, "db-2-2"), () => {
          deepEqual(those(all, "REPLICATE"), []);
          all.servers["db-2-2"]!.deaf = false;
        });
        equal(those(all, "REPLICATE").length, 1);
      }));

    it("reports a member whose server does not respond", () =>
      fast(async () => {
        const all = coming();
        all.servers["db-2-2"]!.down = 0;
        await rejects(done("join", all, "db-2-2"), /db-2-2.*does not respond/);
        deepEqual(those(all, "CLUSTER"), []);
      }));

    it("is refused when no other member is in a cluster", () =>
      fast(async () => {
        const all = guests([], { alone: six });
        await rejects(done("join", all, "db-2-2"), {
          name: "Refused",
          message: /cannot add a member to a cluster that is not running/,
        });
        deepEqual(all.ran, []);
      }));

    it("reports a failover that changes the member's primary during the sync", () =>
      fast(async () => {
        const all = guests(
          named(3, 2).filter((name) => name !== "db-2-3"),
          { alone: ["db-2-3"] },
        );
        all.servers["db-2-3"]!.syncs = Infinity;
        await rejects(
          endsOnlyAfter(done("join", all, "db-2-3"), () => all.takeOver(all.servers["db-2-2"]!)),
          /a failover changed its primary/,
        );
      }));
  });

  describe("a bootstrap", () => {
    const heads = ["db-1-1", "db-2-1", "db-3-1"];
    const shares = { "db-1-1": "0-5461", "db-2-1": "5462-10922", "db-3-1": "10923-16383" };
    const isFormed = (all: Guests): void => {
      for (const name of heads) deepEqual(all.owners(name), shares);
      equal(new Set(heads.map((name) => all.servers[name]!.view.get(idOf(name))!.epoch)).size, 3);
    };

    it("gives each primary a unique epoch before they meet", () =>
      fast(async () => {
        const all = guests([], { alone: six });
        await done("bootstrap", all, "db-1-1");
        const epochs = those(all, "SET-CONFIG-EPOCH").map((line) => line.split(" "));
        deepEqual(
          epochs.map(([name]) => name),
          heads,
        );
        equal(new Set(epochs.map((words) => words.at(-1))).size, 3);
        ok(
          all.ran.indexOf(those(all, "SET-CONFIG-EPOCH").at(-1)!) < all.ran.indexOf(those(all, "MEET")[0]!),
          all.ran.join("\n"),
        );
      }));

    it("assigns all slots evenly, each once, and ends when all primaries agree", () =>
      fast(async () => {
        const all = guests([], { alone: six });
        await done("bootstrap", all, "db-1-1");
        deepEqual(those(all, "ADDSLOTSRANGE"), [
          "db-1-1 CLUSTER ADDSLOTSRANGE 0 5461",
          "db-2-1 CLUSTER ADDSLOTSRANGE 5462 10922",
          "db-3-1 CLUSTER ADDSLOTSRANGE 10923 16383",
        ]);
        isFormed(all);
      }));

    it("is refused before any change if a primary has keys", () =>
      fast(async () => {
        const all = guests([], { alone: six });
        all.servers["db-3-1"]!.keys = 1;
        await rejects(done("bootstrap", all, "db-1-1"), {
          name: "Refused",
          message: /cannot bootstrap a cluster from a member that has keys/,
        });
        deepEqual(all.ran, []);
      }));

    it("names the primary that does not respond", () =>
      fast(async () => {
        const all = guests([], { alone: six });
        all.servers["db-3-1"]!.down = 0;
        await rejects(done("bootstrap", all, "db-1-1"), /db-3-1/);
      }));

    it("resumes after an interruption at any point", () =>
      fast(async () => {
        for (let after = 0, cut = true; cut; after++) {
          const all = guests([], { alone: six });
          all.cut.after = after;
          await done("bootstrap", all, "db-1-1").then(
            () => {
              cut = false;
            },
            ({ message }: Error) => equal(message, "the run is cut"),
          );
          all.cut.after = Infinity;
          // The next run observes the members first, which takes a while.
          await sleep(3000);
          await done("bootstrap", all, "db-1-1");
          isFormed(all);
        }
      }));
  });

  describe("a promotion", () => {
    it("performs a coordinated failover to the replica", () =>
      fast(async () => {
        const all = guests(six);
        await done("promote", all, "db-2-2");
        deepEqual(all.ran, ["db-2-2 CLUSTER FAILOVER"]);
      }));

    it("waits until a majority of the primaries know that it is a replica, because they would deny their votes", () =>
      fast(async () => {
        const all = guests(six);
        const uninformed = [all.servers["db-1-1"]!, all.servers["db-3-1"]!];
        for (const server of uninformed) {
          server.deaf = true;
          delete server.view.get(idOf("db-2-2"))!.of;
        }
        await endsOnlyAfter(done("promote", all, "db-2-2"), () => {
          deepEqual(all.ran, []);
          uninformed[0]!.deaf = false;
        });
        deepEqual(all.ran, ["db-2-2 CLUSTER FAILOVER"]);
      }));

    it("retries a failover that had no effect", () =>
      fast(async () => {
        const all = guests(six);
        all.servers["db-2-2"]!.fruitless = 1;
        await done("promote", all, "db-2-2");
        deepEqual(all.ran, ["db-2-2 CLUSTER FAILOVER", "db-2-2 CLUSTER FAILOVER"]);
      }));

    it("disables failover on a primary with an older version, and waits only until it becomes a replica", () =>
      fast(async () => {
        const all = guests(six);
        all.servers["db-2-2"]!.version = "8.0";
        all.servers["db-2-1"]!.syncs = Infinity;
        await done("promote", all, "db-2-2");
        deepEqual(all.ran, ["db-2-1 CONFIG SET cluster-replica-no-failover yes", "db-2-2 CLUSTER FAILOVER"]);
        equal(all.servers["db-2-1"]!.view.get(idOf("db-2-1"))!.of, idOf("db-2-2"));
      }));

    it("waits for the replication link first, because the attempt would needlessly pause the primary's writes", () =>
      fast(async () => {
        const all = guests(six);
        all.servers["db-2-2"]!.syncs = Infinity;
        await endsOnlyAfter(done("promote", all, "db-2-2"), () => {
          deepEqual(all.ran, []);
          all.servers["db-2-2"]!.syncs = 0;
        });
        deepEqual(all.ran, ["db-2-2 CLUSTER FAILOVER"]);
      }));

    it("waits until the candidate has saved its data, because it would serve stale data after a crash", () =>
      fast(async () => {
        const all = guests(six);
        Object.assign(all.servers["db-2-2"]!, inMemory);
        await endsOnlyAfter(done("promote", all, "db-2-2"), () => {
          deepEqual(all.ran, []);
          all.servers["db-2-2"]!.writes = 0;
        });
        deepEqual(all.ran, ["db-2-2 CLUSTER FAILOVER"]);
      }));

    it("ignores an earlier failed rewrite, because the previous file is complete", () =>
      fast(async () => {
        const all = guests(six);
        all.servers["db-2-2"]!.failures = 7;
        await done("promote", all, "db-2-2");
        deepEqual(all.ran, ["db-2-2 CLUSTER FAILOVER"]);
      }));

    it("fails if the first rewrite after a full sync keeps failing", () =>
      fast(async () => {
        const all = guests(six);
        const replica = all.servers["db-2-2"]!;
        Object.assign(replica, { followed: Date.now(), writes: Infinity });
        const running = done("promote", all, "db-2-2");
        running.catch(() => undefined);
        for (; replica.failures < 3; replica.failures++) await sleep(10_000);
        await rejects(running, /db-2-2 failed 3 times to write its data to disk.*raise `volume.size`/);
        deepEqual(those(all, "FAILOVER"), []);
      }));

    it("takes a snapshot on the candidate first in snapshot mode", () =>
      fast(async () => {
        const all = guests(six, { persistence: "snapshots" });
        await done("promote", all, "db-2-2");
        deepEqual(all.ran, ["db-2-2 BGSAVE SCHEDULE", "db-2-2 CLUSTER FAILOVER"]);
      }));

    it("fails with a remedy if the full sync keeps restarting", () =>
      fast(async () => {
        const all = guests(six);
        const replica = all.servers["db-2-2"]!;
        replica.syncs = Infinity;
        const running = done("promote", all, "db-2-2");
        running.catch(() => undefined);
        for (let cut = 0; cut < 3; cut++) {
          await sleep(10_000);
          replica.offset += 1000;
        }
        await rejects(running, /cannot sync db-2-2: its full sync restarted 3 times, .*`client-output-buffer-limit`/);
        deepEqual(all.ran, []);
      }));

    it("times out after half an hour without progress", () =>
      fast(async () => {
        const all = guests(six);
        all.servers["db-2-2"]!.syncs = Infinity;
        await rejects(done("promote", all, "db-2-2"), {
          name: "TimedOut",
          message: /last seen: the replication link is down/,
        });
      })).timeout(60_000);

    it("does nothing on a primary", () =>
      fast(async () => {
        const all = guests(six);
        await done("promote", all, "db-2-1");
        deepEqual(all.ran, []);
      }));

    it("reports a member that stops responding after it has taken over", () =>
      fast(async () => {
        const all = guests(six);
        // The number of requests needed to see that it is the primary.
        all.servers["db-2-1"]!.answers = 4;
        await rejects(done("promote", all, "db-2-1"), /the server on db-2-1 does not respond/);
      }));

    it("ends only once the old primary is a replica", () =>
      fast(async () => {
        const all = guests(six);
        all.servers["db-2-1"]!.deaf = true;
        await endsOnlyAfter(done("promote", all, "db-2-2"), () => {
          all.servers["db-2-1"]!.deaf = false;
        });
        equal(all.servers["db-2-1"]!.view.get(idOf("db-2-1"))!.of, idOf("db-2-2"));
      }));
  });

  describe("a restart", () => {
    it("is refused before any change if a failover made the member a primary with a replica", () =>
      fast(async () => {
        const all = guests(six);
        await rejects(done("restart", all, "db-2-1"), {
          name: "Refused",
          message: /Seen: db-2-1 is the primary and db-2-2 is not/,
        });
        deepEqual(all.ran, []);
      }));

    it("stops and starts a replica", () =>
      fast(async () => {
        const all = guests(six);
        await done("restart", all, "db-2-2");
        deepEqual(all.ran, ["db-2-2 SHUTDOWN", "db-2-2 systemctl stop", "db-2-2 systemctl start"]);
      }));

    it("waits only for the first rewrite after a full sync, because under heavy writes some member is always rewriting", () =>
      fast(async () => {
        const all = guests(six);
        all.servers["db-2-1"]!.rewrites = true;
        await done("restart", all, "db-2-2");
        equal(all.servers["db-2-2"]!.saved, true);
      }));

    it("times out on a stalled disk even while clients write to the shard", () =>
      fast(async () => {
        const all = guests(six);
        Object.assign(all.servers["db-2-2"]!, inMemory);
        const { guest } = all.redis;
        all.redis.guest = async (name) => {
          const real = await guest(name);
          // Sectors that its volume has written: 1 MiB each second.
          const sectors = () => Math.floor(Date.now() / 1000) * 2048;
          return {
            ...real,
            probe: async (command, stdin) =>
              command.startsWith('cat "/sys/dev/block/')
                ? `0 0 0 0 0 0 ${sectors()} 0 0 0 0\n`
                : real.probe(command, stdin),
          };
        };
        await rejects(done("restart", all, "db-2-2"), {
          name: "TimedOut",
          message: /^waited 1800 s .* last seen: db-2-2: the data in memory /,
        });
        deepEqual(all.ran, []);
      })).timeout(60_000);

    for (const [act, name] of [
      ["restart", "db-2-2"],
      ["rebuild", "db-2-2"],
      ["hold", "db-2-2"],
    ] as const)
      it(`(${act}) waits until both the member and its primary have saved their data to disk`, () =>
        fast(async () => {
          for (const writer of ["db-2-1", "db-2-2"]) {
            const all = guests(six);
            all.redis.rebuild = async () => undefined;
            if (writer === "db-2-1") Object.assign(all.servers[writer]!, { synced: Date.now(), writes: 1e9 });
            else Object.assign(all.servers[writer]!, inMemory);
            await endsOnlyAfter(done(act, all, name), () => {
              deepEqual(all.ran, []);
              all.servers[writer]!.writes = 2;
            });
            equal(all.servers[name]!.saved, true);
          }
        }));

    it("saves a snapshot first in snapshot mode, and does not stop a server that fails to save", () =>
      fast(async () => {
        for (const act of ["restart", "rebuild"] as const) {
          const all = guests(six, { persistence: "snapshots" });
          all.redis.rebuild = async () => undefined;
          await done(act, all, "db-2-2");
          deepEqual(
            [all.servers["db-2-2"]!.saved, all.ran.slice(0, 2)],
            [true, ["db-2-2 SHUTDOWN SAVE", "db-2-2 systemctl stop"]],
            act,
          );
        }
        const full = guests(six, { persistence: "snapshots" });
        full.servers["db-2-2"]!.full = true;
        await rejects(done("restart", full, "db-2-2"), /Errors trying to SHUTDOWN/);
        deepEqual(those(full, "systemctl"), []);
      }));

    it("waits for a save that outlasts the command timeout, and reports a save that fails", () =>
      fast(async () => {
        const all = guests(six, { persistence: "snapshots" });
        all.servers["db-2-2"]!.saving = 600;
        await done("restart", all, "db-2-2");
        deepEqual(
          [all.servers["db-2-2"]!.saved, all.ran],
          [true, ["db-2-2 SHUTDOWN SAVE", "db-2-2 systemctl stop", "db-2-2 systemctl start"]],
        );
        const full = guests(six, { persistence: "snapshots" });
        Object.assign(full.servers["db-2-2"]!, { saving: 600, full: true });
        await rejects(
          done("restart", full, "db-2-2"),
          /cannot stop db-2-2, because it failed to save its data\. .*raise `volume\.size`/,
        );
        deepEqual(those(full, "systemctl"), []);
      })).timeout(60_000);

    for (const [act, name] of [
      ["restart", "db-3-2"],
      ["rebuild", "db-3-2"],
      ["hold", "db-3-2"],
      ["leave", "db-3-2"],
    ] as const)
      it(`(${act}) is refused before any change for a replica whose primary does not respond`, () =>
        fast(async () => {
          const all = guests(six, act === "leave" ? { leaving: [name] } : {});
          // One member is already held, so the check that all members are in the cluster is skipped.
          if (act === "hold") await done("hold", all, "db-1-2");
          const before = all.ran.length;
          all.servers["db-3-1"]!.answers = 0;
          await rejects(done(act, all, name), {
            name: "Refused",
            message: /Seen: db-3-1 does not respond, and db-3-2 may have to take over from it/,
          });
          deepEqual(all.ran.slice(before), []);
        }));

    it("is refused for an unresponsive replica while its primary is down", () =>
      fast(async () => {
        const all = guests(six);
        all.servers["db-3-2"]!.answers = 0;
        all.servers["db-3-1"]!.down = Date.now();
        const step = { do: "restart" as const, on: ["db-3-2"], argument: "silent" };
        await rejects(handlersByAction.restart(all.redis, all.memberOf("db-3-2"), step), {
          name: "Refused",
          message: /Seen: db-3-1 does not respond, and db-3-2 may have to take over from it/,
        });
        deepEqual(all.ran, []);
      }));

    it("proceeds for an unresponsive replica whose primary is running but also unresponsive", () =>
      fast(async () => {
        const all = guests(six);
        for (const name of ["db-3-1", "db-3-2"]) all.servers[name]!.answers = 0;
        const step = { do: "restart" as const, on: ["db-3-2"], argument: "silent" };
        const running = handlersByAction.restart(all.redis, all.memberOf("db-3-2"), step);
        await endsOnlyAfter(running, () => {
          all.servers["db-3-1"]!.answers = Infinity;
        });
        deepEqual(all.ran, ["db-3-2 systemctl stop", "db-3-2 systemctl start"]);
      }));

    it("attempts no failover for a shard's only member", () =>
      fast(async () => {
        const all = guests(["db-1-1", "db-2-1", "db-3-1"]);
        await done("restart", all, "db-2-1");
        deepEqual(all.ran, ["db-2-1 SHUTDOWN", "db-2-1 systemctl stop", "db-2-1 systemctl start"]);
      }));
  });

  describe("a leave", () => {
    const leaver = "db-3-2";

    it("is refused while another node reports that the member owns slots, even if the member reports none", () =>
      fast(async () => {
        const all = guests(six, { leaving: ["db-3-1"] });
        all.servers["db-1-2"]!.deaf = true;
        all.takeOver(all.servers["db-3-2"]!);
        await sleep(5000);
        await rejects(done("leave", all, "db-3-1"), {
          name: "Refused",
          message: /cannot remove a member that owns slots/,
        });
        deepEqual(all.ran, []);
      }));

    it("waits until the remaining members have saved their data, but not the leaving ones", () =>
      fast(async () => {
        const all = guests(six, { leaving: [leaver] });
        Object.assign(all.servers["db-1-2"]!, inMemory);
        await endsOnlyAfter(done("leave", all, leaver), () => {
          deepEqual(all.ran, []);
          all.servers["db-1-2"]!.writes = 0;
        });
        const full = guests(six, { leaving: [leaver] });
        full.servers[leaver]!.full = true;
        await done("leave", full, leaver);
        equal(full.servers[leaver]!.down === undefined, false);
        const both = guests(six, { leaving: [leaver, "db-3-1"] });
        both.servers["db-3-1"]!.view.get(idOf("db-3-1"))!.slots = [];
        Object.assign(both.servers["db-3-1"]!, { synced: Date.now(), writes: 1e9 });
        await done("leave", both, leaver);
        equal(both.servers[leaver]!.down === undefined, false);
      }));

    it("waits for an earlier run's migration, and is refused while the member has keys from it", () =>
      fast(async () => {
        const all = guests(six, { leaving: ["db-3-1", leaver] });
        all.servers["db-3-1"]!.view.get(idOf("db-3-1"))!.slots = [];
        for (const name of six) all.servers[name]!.view.get(idOf("db-3-1"))!.slots = [];
        const mover = all.servers["db-1-1"]!;
        mover.moves = Infinity;
        await endsOnlyAfter(
          rejects(done("leave", all, "db-3-1"), {
            name: "Refused",
            message: /cannot remove a member that has the only copy of some keys/,
          }),
          () => {
            deepEqual(all.ran, []);
            all.servers["db-3-1"]!.strays = { 7: 1 };
            mover.moves = -Infinity;
          },
        );
        deepEqual(all.ran, []);
      }));

    it("marks the volume before it stops and disables the server, and makes all other nodes forget the member", () =>
      fast(async () => {
        const all = guests(six, { leaving: [leaver] });
        await done("leave", all, leaver);
        const [marked, stopped] = [
          all.ran.indexOf(`${leaver} marked {"hasHadData":true,"left":true}`),
          all.ran.indexOf(`${leaver} systemctl stop`),
        ];
        ok(marked >= 0 && marked < stopped, all.ran.join("\n"));
        deepEqual([all.servers[leaver]!.enabled, all.servers[leaver]!.down === undefined], [false, false]);
        const others = six.filter((name) => name !== leaver);
        deepEqual(
          those(all, "FORGET").sort(),
          others.map((name) => `${name} CLUSTER FORGET ${idOf(leaver)}`),
        );
        for (const name of others) ok(!all.servers[name]!.view.has(idOf(leaver)), name);
      }));
  });

  for (const [which, change] of Object.entries<(follower: Guests["servers"][string]) => void>({
    "are in sync again": (follower) => {
      follower.syncs = 0;
    },
    "stop responding": (follower) => {
      follower.answers = 0;
    },
  }))
    it(`a restart of an unresponsive primary ends only once its replicas ${which}`, () =>
      fast(async () => {
        const all = guests(six);
        const { "db-2-1": primary, "db-2-2": follower } = all.servers;
        primary!.answers = 0;
        const running = handlersByAction.restart(all.redis, all.memberOf("db-2-1"), {
          do: "restart",
          on: ["db-2-1"],
          argument: "silent",
        });
        while (all.ran.length < 2) await sleep(10);
        follower!.syncs = Infinity;
        await endsOnlyAfter(running, () => change(follower!));
        deepEqual(all.ran, ["db-2-1 systemctl stop", "db-2-1 systemctl start"]);
      }));

  it("a restart of a replica ends only once it is in sync again", () =>
    fast(async () => {
      const all = guests(six);
      all.servers["db-2-2"]!.syncs = Infinity;
      await endsOnlyAfter(done("restart", all, "db-2-2"), () => {
        all.servers["db-2-2"]!.syncs = 0;
      });
      deepEqual(all.ran, ["db-2-2 SHUTDOWN", "db-2-2 systemctl stop", "db-2-2 systemctl start"]);
    }));

  describe("a verification", () => {
    it("checks for agreement once, however many members it verifies", () =>
      fast(async () => {
        const asked = async (...on: string[]) => {
          const all = guests(six);
          await done("verify", all, ...on);
          return all.asked.filter((line) => line === "db-1-1 CLUSTER NODES").length;
        };
        equal(await asked(...six), await asked("db-1-1"));
      }));

    it("marks each volume as initialized", () =>
      fast(async () => {
        const all = guests(six);
        for (const name of six) all.servers[name]!.mark.hasHadData = false;
        await done("verify", all, ...six);
        deepEqual(
          those(all, "marked").sort(),
          six.map((name) => `${name} marked {"hasHadData":true,"left":false}`),
        );
      }));

    it("marks a member only once it has saved its data to disk", () =>
      fast(async () => {
        const all = guests(six);
        Object.assign(all.servers["db-2-2"]!, inMemory);
        await endsOnlyAfter(done("verify", all, ...six), () => {
          deepEqual(those(all, "db-2-2 marked"), []);
          all.servers["db-2-2"]!.writes = 0;
        });
        equal(those(all, "db-2-2 marked").length, 1);
      }));

    it("takes a snapshot before it marks a volume in snapshot mode, because the member would otherwise count as emptied", () =>
      fast(async () => {
        const all = guests(six, { persistence: "snapshots" });
        for (const name of six)
          Object.assign(all.servers[name]!, {
            mark: { hasHadData: false, left: false },
            snapshot: name.endsWith("-2"),
          });
        await done("verify", all, ...six);
        deepEqual(those(all, "BGSAVE").sort(), [
          "db-1-1 BGSAVE SCHEDULE",
          "db-2-1 BGSAVE SCHEDULE",
          "db-3-1 BGSAVE SCHEDULE",
        ]);
        ok(
          all.ran.indexOf("db-1-1 BGSAVE SCHEDULE") < all.ran.findIndex((line) => line.startsWith("db-1-1 marked")),
          all.ran.join("\n"),
        );
        const full = guests(six, { persistence: "snapshots" });
        Object.assign(full.servers["db-1-1"]!, {
          mark: { hasHadData: false, left: false },
          snapshot: false,
          full: true,
        });
        await rejects(done("verify", full, ...six), /db-1-1 failed to write a snapshot/);
        equal(full.servers["db-1-1"]!.mark.hasHadData, false);
      }));

    it("closes abandoned slot migrations", () =>
      fast(async () => {
        const all = guests(six);
        all.servers["db-1-1"]!.open = [
          { slot: 7, peer: idOf("db-2-1"), way: "out" },
          { slot: 8, peer: idOf("db-2-1"), way: "out" },
        ];
        all.servers["db-2-1"]!.open = [{ slot: 7, peer: idOf("db-1-1"), way: "in" }];
        await done("verify", all, ...six);
        deepEqual(those(all, "SETSLOT").sort(), [
          "db-1-1 CLUSTER SETSLOT 7 STABLE",
          "db-1-1 CLUSTER SETSLOT 8 STABLE",
          "db-2-1 CLUSTER SETSLOT 7 STABLE",
        ]);
      }));

    it("leaves a migration open if some keys have already moved, because clients could no longer find them", () =>
      fast(async () => {
        const all = guests(six);
        all.servers["db-1-1"]!.open = [
          { slot: 7, peer: idOf("db-2-1"), way: "out" },
          { slot: 8, peer: idOf("db-2-1"), way: "out" },
        ];
        all.servers["db-2-1"]!.strays = { 7: 12 };
        await done("verify", all, ...six);
        deepEqual(those(all, "SETSLOT"), ["db-1-1 CLUSTER SETSLOT 8 STABLE"]);
        equal(those(all, "marked").length, 6);
      }));

    it("leaves all migrations open while a member does not respond, because keys may have moved to it", () =>
      fast(async () => {
        const all = guests(six);
        all.servers["db-1-1"]!.open = [{ slot: 7, peer: idOf("db-2-1"), way: "out" }];
        Object.assign(all.servers["db-2-1"]!, { strays: { 7: 12 }, answers: 0 });
        await rejects(done("verify", all, ...six), /db-2-1/);
        deepEqual(those(all, "SETSLOT"), []);
      }));

    // This state remains on a replica that was away when its primary learned the slot's new owner
    // (valkey-io/valkey#998).
    it("closes a migration that a Valkey replica inherited from its primary", () =>
      fast(async () => {
        const all = guests(six, { vendor: "valkey" });
        for (const name of ["db-2-1", "db-2-2"])
          all.servers[name]!.open = [{ slot: 7, peer: idOf("db-1-1"), way: "in" }];
        await done("verify", all, ...six);
        deepEqual(
          [those(all, "SETSLOT"), six.flatMap((name) => all.servers[name]!.open)],
          [["db-2-1 CLUSTER SETSLOT 7 STABLE"], []],
        );
      }));

    it("ignores a migration that remains only on a Valkey replica", () =>
      fast(async () => {
        const all = guests(six, { vendor: "valkey" });
        all.servers["db-2-2"]!.open = [{ slot: 7, peer: idOf("db-1-1"), way: "in" }];
        await done("verify", all, ...six);
        deepEqual(those(all, "SETSLOT"), []);
      }));

    it("makes all members forget a failed node that owns no slots", () =>
      fast(async () => {
        const all = guests([...six, "db-9-1"], { strangers: ["db-9-1"] });
        all.servers["db-9-1"]!.down = -Infinity;
        await done("verify", all, ...six);
        deepEqual(
          those(all, "FORGET").sort(),
          six.map((name) => `${name} CLUSTER FORGET ${idOf("db-9-1")}`),
        );
      }));

    it("does not end until every member knows all the others", () =>
      fast(async () => {
        const all = guests(six);
        const { view, forgotten } = all.servers["db-3-1"]!;
        view.delete(idOf("db-1-2"));
        forgotten.add(idOf("db-1-2"));
        await endsOnlyAfter(done("verify", all, ...six), () => {
          forgotten.clear();
        });
      }));

    it("names a member that is down, and does not forget it even though it owns no slots", () =>
      fast(async () => {
        const all = guests(six);
        all.servers["db-3-2"]!.down = -Infinity;
        await rejects(done("verify", all, ...six), /db-3-2/);
        deepEqual(those(all, "FORGET"), []);
      }));

    it("does not end while the members disagree on slot ownership", () =>
      fast(async () => {
        const all = guests(six);
        all.servers["db-3-1"]!.deaf = true;
        all.takeOver(all.servers["db-2-2"]!);
        await endsOnlyAfter(done("verify", all, ...six), () => {
          deepEqual(those(all, "marked"), []);
          all.servers["db-3-1"]!.deaf = false;
        });
      }));
  });
});
