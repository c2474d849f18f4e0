import { deepEqual, equal } from "node:assert/strict";
import { setTimeout as sleep } from "node:timers/promises";
import { observeMemberStatus } from "../../../../provider/datastores/redis/observe";
import { planClusterChanges } from "../../../../provider/datastores/redis/plan";
import type { RunningStatus } from "../../../../provider/datastores/redis/status";
import { fast } from "../../../support/clock";
import { named } from "./model";
import { guests, idOf } from "./servers";

describe("observing a Redis member", () => {
  const six = named(3, 1);

  it("waits until members that just stopped count as failed, because until then they look like unmanaged nodes or slot owners", () =>
    fast(async () => {
      const all = guests(six);
      for (const name of ["db-1-1", "db-1-2"]) all.servers[name]!.down = Date.now();
      for (const name of ["db-2-1", "db-3-2"])
        deepEqual(
          ((await observeMemberStatus(all.redis, all.memberOf(name))) as RunningStatus).failed,
          [idOf("db-1-1"), idOf("db-1-2")],
          name,
        );
    }));

  it("waits for a replica to take over from a failed primary, or for a minute if none can", () =>
    fast(async () => {
      const all = guests(six);
      all.servers["db-1-1"]!.down = Date.now();
      const looks = () =>
        Promise.all(["db-1-2", "db-2-1"].map((name) => observeMemberStatus(all.redis, all.memberOf(name)))) as Promise<
          RunningStatus[]
        >;
      const looked = looks();
      equal(await Promise.race([looked, sleep(40_000, "waits")]), "waits");
      all.takeOver(all.servers["db-1-2"]!);
      deepEqual(
        (await looked).map(({ slots }) => slots),
        ["0-5461", "5462-10922"],
      );
      const alone = guests(six);
      alone.servers["db-1-1"]!.down = Date.now();
      const began = Date.now();
      deepEqual(((await observeMemberStatus(alone.redis, alone.memberOf("db-1-2"))) as RunningStatus).slots, "");
      equal(Math.round((Date.now() - began) / 10_000), 6);
    }));

  it("finds keys from an interrupted migration that no member reports any more, so that the next plan finishes it", () =>
    fast(async () => {
      const all = guests(six);
      all.servers["db-2-1"]!.strays = { 7: 12 };
      const observed = Object.fromEntries(
        await Promise.all(six.map(async (name) => [name, await observeMemberStatus(all.redis, all.memberOf(name))])),
      );
      deepEqual((observed["db-2-1"] as RunningStatus).open, [{ slot: 7, way: "in", peer: "db-1-1" }]);
      deepEqual(
        planClusterChanges({ members: six }, observed).filter(({ do: act }) => act === "move"),
        [{ do: "move", on: ["db-1-1"], to: "db-2-1", argument: "7", note: "1 slot" }],
      );
    }));

  it("does not wait in passive mode", () =>
    fast(async () => {
      const all = guests(six);
      all.servers["db-1-1"]!.down = Date.now();
      deepEqual(
        ((await observeMemberStatus({ ...all.redis, passive: true }, all.memberOf("db-2-1"))) as RunningStatus).failed,
        [],
      );
    }));
});
