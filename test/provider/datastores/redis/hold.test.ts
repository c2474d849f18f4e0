import { deepEqual, equal, ok, rejects } from "node:assert/strict";
import { setTimeout as sleep } from "node:timers/promises";
import type { Action } from "../../../../provider/datastores/redis/plan";
import { handlersByAction } from "../../../../provider/datastores/redis/actions/handlers";
import { fast } from "../../../support/clock";
import { named } from "./model";
import { guests } from "./servers";

describe("Redis members that are held stopped", () => {
  const six = named(3, 1);
  const [primaries, replicas] = [
    ["db-1-1", "db-2-1", "db-3-1"],
    ["db-1-2", "db-2-2", "db-3-2"],
  ];
  type Guests = ReturnType<typeof guests>;
  const done = async (what: Action, { redis, memberOf }: Guests, on: string[], how?: string): Promise<void> => {
    const step = { do: what, on, ...(how !== undefined && { argument: how }) };
    await Promise.all(on.map((name) => handlersByAction[what](redis, memberOf(name), step)));
  };
  const stopped = async (all: Guests) => {
    await done("hold", all, replicas);
    await done("hold", all, primaries);
  };
  const of = ({ ran }: Guests, name: string) =>
    ran.filter((line) => line.startsWith(`${name} `)).map((line) => line.slice(name.length + 1));

  it("are marked before they stop, and stop replicas first without a failover", () =>
    fast(async () => {
      const all = guests(six);
      const before = all.owners("db-1-1");
      await stopped(all);
      for (const name of six)
        deepEqual(of(all, name), ['marked {"hasHadData":true,"left":false,"held":true}', "SHUTDOWN", "systemctl stop"]);
      deepEqual(
        [
          all.owners("db-1-1"),
          Object.values(all.servers).filter(({ down, mark }) => down !== undefined && mark.held).length,
        ],
        [before, 6],
      );
    }));

  it("save a snapshot first in snapshot mode, and keep running if that fails", () =>
    fast(async () => {
      const all = guests(six, { persistence: "snapshots" });
      await done("hold", all, replicas);
      all.servers["db-2-1"]!.full = true;
      await rejects(done("hold", all, primaries), /SHUTDOWN SAVE on db-2-1: ERR Errors trying to SHUTDOWN/);
      await sleep(10);
      deepEqual(
        six.map((name) => all.servers[name]!.saved),
        six.map((name) => name !== "db-2-1"),
      );
      equal(all.servers["db-2-1"]!.down, undefined);
      all.servers["db-2-1"]!.full = false;
      await done("hold", all, ["db-2-1"]);
      ok(all.servers["db-2-1"]!.saved && all.servers["db-2-1"]!.down !== undefined);
    }));

  it("do not begin to stop while a member that is not held is down", () =>
    fast(async () => {
      const all = guests(primaries);
      all.servers["db-3-1"]!.down = Date.now();
      await rejects(done("hold", all, primaries), {
        name: "TimedOut",
        message: /waited 120 s for the members to agree.*db-3-1 is not in the cluster or not responding/,
      });
      deepEqual(all.ran, []);
    }));

  it("continue to stop when some are already held and another has lost power", () =>
    fast(async () => {
      const all = guests(six);
      await done("hold", all, ["db-1-2", "db-2-2"]);
      all.servers["db-3-2"]!.down = Date.now();
      await done("hold", all, ["db-3-2"]);
      await done("hold", all, primaries);
      ok(six.every((name) => all.servers[name]!.mark.held));
    }));

  it("refuse to stop if a failover turned a planned replica into a primary with a running replica", () =>
    fast(async () => {
      const all = guests(six);
      all.takeOver(all.servers["db-2-2"]!);
      await rejects(done("hold", all, [...replicas, "db-2-1"]), {
        name: "Refused",
        message: /cannot stop a primary while its replica is running.*db-2-1 is now a replica of db-2-2/,
      });
      deepEqual(all.ran, []);
    }));

  it("start again with the same roles, the replicas only after all primaries agree", () =>
    fast(async () => {
      const all = guests(six);
      const before = all.owners("db-1-1");
      await stopped(all);
      all.ran.length = 0;
      const early = done("start", all, ["db-1-2"], "replicas");
      early.catch(() => undefined);
      await sleep(10_000);
      deepEqual(all.ran, []);
      await done("start", all, primaries);
      await early;
      await done("start", all, replicas.slice(1), "replicas");
      await done("verify", all, six);
      deepEqual(of(all, "db-1-2").slice(0, 3), [
        'marked {"hasHadData":true,"left":false}',
        "systemctl enable",
        "systemctl start",
      ]);
      for (const name of six) deepEqual([all.owners(name), all.servers[name]!.mark.held], [before, undefined]);
    }));
});
