import { deepEqual, ok, rejects, throws } from "node:assert/strict";
import { drainShard } from "../../../../provider/datastores/mongodb/drain";
import type { Command, MongoshRequest } from "../../../../provider/datastores/mongodb/mongosh";
import { assignDatabasesToShards } from "../../../../provider/datastores/mongodb/placement";
import { fast } from "../../../support/clock";
import { member } from "../../../support/cluster";
import { servers, shard } from "./servers";

const gib = 2 ** 30;

describe("mongodb: the shards that receive the databases of a removed shard", () => {
  const assign = (sizes: Record<string, number>, movesCollections = false) =>
    assignDatabasesToShards({
      unsharded: Object.entries(sizes).map(([namespace, size]) => ({ namespace, bytes: size * gib })),
      shardedBytes: 0,
      free: { "db-1": 80 * gib, "db-2": 80 * gib },
      movesCollections,
    });

  it("are refused if a database fits only when it is divided", () =>
    throws(() => assign({ "shop.orders": 75, "shop.items": 75 }), /collections of shop need 150\.0 GiB.*80\.0 GiB/));

  it("differ for databases that fit only apart", () =>
    deepEqual(
      [...assign({ "shop.orders": 70, "logs.lines": 75 })],
      [
        ["logs", "db-1"],
        ["shop", "db-2"],
      ],
    ));

  it("need twice the size of a collection that moves by itself", () =>
    throws(() => assign({ "shop.orders": 50 }, true), /need 100\.0 GiB/));
});

describe("mongodb: a drain", () => {
  /** Drains db-1 on fake servers. `reply` overrides the answers of a cluster in which that shard is already empty. */
  function drain(reply: (command: Command) => object | undefined) {
    const { set, done } = servers({ "db-1-1": "primary", "db-1-2": "secondary", "db-1-3": "secondary" });
    const shards = [{ _id: "db-1", draining: true }, { _id: "db-2" }];
    function answer(command: Command): object {
      if (command.removeShard) done.push("removeShard");
      const cursor = { firstBatch: command.find === "shards" ? shards : [] };
      return { ok: 1, state: "completed", n: 0, databases: [], cursor, ...reply(command) };
    }
    const guest = async (name: string) => {
      const real = await set.guest(name);
      const send = async (script: string, input = "") => {
        if (script.includes("/stat")) return `0 0 ${Date.now() * 4096} 0 0 0 0`;
        if (!script.includes("mongosh") || input.includes("replSetGetStatus")) return real.probe(script, input);
        return JSON.stringify((JSON.parse(input) as MongoshRequest).commands.map(answer));
      };
      return { ...real, probe: send, run: send };
    };
    const cluster = {
      ...set,
      guest,
      leaving: shard.map(member),
      spec: { ...set.spec, members: ["db-router-1", "db-2-1"].map(member) },
    };
    return {
      done,
      step: fast(() => drainShard(cluster, member("db-1-1"), { do: "drain", on: shard, argument: "db-1" })),
    };
  }
  const isMarked = (line: string) => line.includes('"left":true');

  it("marks the members and completes the removal only after the shard's DDL operations have ended", async () => {
    let polls = 0;
    const { done, step } = drain(({ count }) => {
      if (count !== "system.sharding_ddl_coordinators") return undefined;
      ok(!done.some((line) => isMarked(line) || line === "removeShard"));
      return { n: ++polls < 3 ? 1 : 0 };
    });
    await step;
    deepEqual([polls, done.filter(isMarked).length, done.at(-1)], [3, 3, "removeShard"]);
  });

  it("times out if no chunk moves, however busy the disk is, and leaves the members able to restart", async () => {
    const stuck = { cursor: { firstBatch: [{ _id: "shop.orders", chunks: 4, jumbo: 0 }] } };
    const { done, step } = drain(({ aggregate }) => (aggregate === "chunks" ? stuck : undefined));
    await rejects(step, /4 chunks remain.*with no progress for 1800 s/);
    deepEqual(done.filter(isMarked), []);
  });
});
