import { deepEqual, equal, match, rejects } from "node:assert/strict";
import { recoveryPausedFlagFile } from "../../provider/datastores/galera/recovery/pause";
import { pickJournaledArguments } from "../../provider/document/journal";
import { check, diff, read, update } from "../../provider/lifecycle";
import { all, sight } from "../provider/datastores/galera/model";
import { known, news, of } from "../support/document";
import { Fleet } from "../support/fleet";

const members = known.members.map(({ name }) => name);
const stored = (observed: object, document: object = known) => ({
  ...known,
  ...document,
  stateVersion: 1 as const,
  status: "ready" as const,
  known: known.members,
  seen: observed,
  unreached: [] as string[],
  pins: {},
});
const maintained = { ...known, maintenance: true };
const sick = { ...all(members, "synced/2"), "orders-3": sight("whole:9", 3) };

describe("a cluster in maintenance", () => {
  let fleet: Fleet;
  beforeEach(() => {
    fleet = new Fleet(structuredClone(sick));
  });
  afterEach(() => fleet.end());

  it("performs no step when maintenance begins, and says what is left", async () => {
    deepEqual(await diff("orders", stored(sick) as never, maintained as never), {});
    deepEqual(fleet.printed, [
      "[orders] deferred to the next run: join orders-3",
      "[orders] deferred to the next run: verify orders-1 orders-2 orders-3",
    ]);
    const { outs } = await update("orders", stored(sick) as never, maintained as never);
    deepEqual([fleet.done, outs!.maintenance], [[], true]);
  });

  describe("pauses automatic recovery", () => {
    const paused = async (olds: object, news: object = maintained) => {
      const marked: string[] = [];
      fleet.act = (member, command) => (command.includes(`touch ${recoveryPausedFlagFile}`) && marked.push(member), "");
      await update("orders", stored(sick, olds) as never, news as never);
      return marked;
    };

    it("on every member that it reaches when maintenance begins", async () => {
      fleet.unreachable.add("orders-2");
      deepEqual(await paused(known), ["orders-1", "orders-3"]);
      match(fleet.printed.join("\n"), /warning: cannot pause automatic recovery on orders-2/);
    });

    it("once, and connects to no member after that", async () => {
      deepEqual(await paused(maintained, { ...maintained, deletionProtection: false }), []);
      deepEqual(fleet.dialled, []);
    });

    it("again if a run that ended the maintenance was killed and reverted", async () => {
      const unfinished = [{ revision: 1, arguments: pickJournaledArguments(known) }];
      deepEqual(await paused(maintained, { ...maintained, revision: 2, unfinished }), members);
    });

    it("or warns that it could not, and does so when maintenance begins again", async () => {
      members.forEach((name) => fleet.unreachable.add(name));
      deepEqual(await paused(known), []);
      match(fleet.printed.at(-1)!, /automatic recovery is still on/);
      fleet.unreachable.clear();
      deepEqual(await paused({ ...known, maintenance: false }), members);
    });
  });

  it("stays as it is though a member is down: the next run finds no difference", async () => {
    deepEqual(await diff("orders", stored(sick, maintained) as never, maintained as never), {});
    deepEqual(fleet.dialled, []);
  });

  it("refuses changes that touch a guest by name, and accepts the others", async () => {
    for (const [change, says] of [
      [{ members: of(1, 2, 3, 4, 5).members }, "members"],
      [{ options: { vendor: "mariadb", configuration: { max_connections: 501 } } }, "configuration"],
      [{ servers: { ...known.servers, volumeSize: 20 } }, "servers"],
      [{ replace: ["orders-2"] }, "replace"],
    ] as const)
      await rejects(diff("orders", stored(all(members, "synced")) as never, { ...maintained, ...change } as never), {
        message: `orders: cannot change ${says} while the cluster is in maintenance. Set maintenance to false together with this change, or revert the change`,
      });
    deepEqual(
      await diff(
        "orders",
        stored(all(members, "synced"), maintained) as never,
        { ...maintained, deletionProtection: false } as never,
      ),
      {},
    );
  });

  it("is repaired by the run that ends the maintenance", async () => {
    deepEqual(await diff("orders", stored(sick, maintained) as never, { ...known, maintenance: false } as never), {});
    await update("orders", stored(sick, maintained) as never, { ...known, maintenance: false } as never);
    equal(fleet.done[0], "join orders-3");
  });

  it("is observed only passively by a refresh", async () => {
    await read("orders", stored(sick, maintained) as never);
    deepEqual([...fleet.glanced].sort(), members);
  });

  it("must already exist", async () => {
    const { failures } = await check(undefined, { ...news, maintenance: true });
    match(failures![0]!.reason, /cannot be set on a new cluster\. Omit it until the cluster exists/);
  });
});
