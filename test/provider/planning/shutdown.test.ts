import { deepEqual, equal, match, rejects } from "node:assert/strict";
import { check, diff, read, update } from "../../../provider/lifecycle";
import { all, sight } from "../datastores/galera/model";
import { known, news, of } from "../../support/document";
import { Fleet } from "../../support/fleet";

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
const stopped = { ...known, state: "stopped" };
const held = {
  "orders-1": sight("whole:9,held", 3),
  "orders-2": sight("whole:9,held", 3),
  "orders-3": sight("whole:9,held,safe", 3),
};
const holds = members.map((name) => `hold ${name} (stopped until \`state\` is running again)`);
const starts = ["recover orders-3", "join orders-1", "join orders-2", "verify orders-1 orders-2 orders-3"];

describe("stopping a cluster", () => {
  let fleet: Fleet;
  beforeEach(() => {
    fleet = new Fleet(structuredClone(all(members, "synced")));
  });
  afterEach(() => fleet.end());
  const printed = () => fleet.printed.splice(0).map((line) => line.replace("[orders] ", ""));

  it("runs the previewed steps, and leaves no diff before or after a refresh", async () => {
    deepEqual((await check(known, { ...news, state: "stopped" })).inputs.plan, { stop: holds });
    deepEqual(await diff("orders", stored(all(members, "synced")) as never, stopped as never), {});
    deepEqual(printed(), holds);
    const { outs } = await update("orders", stored(all(members, "synced")) as never, stopped as never);
    deepEqual(
      fleet.done,
      members.map((name) => `hold ${name}`),
    );
    const { props } = await read("orders", outs as never);
    for (const olds of [outs, props]) {
      printed();
      deepEqual([await diff("orders", olds as never, stopped as never), printed()], [{}, []]);
    }
  });

  it("is reversed by starting from the member that stopped last, as previewed", async () => {
    deepEqual((await check(stopped, news)).inputs.plan, { start: starts });
    deepEqual(await diff("orders", stored(held, stopped) as never, known as never), {});
    deepEqual(printed(), starts);
    fleet.seen = structuredClone(held);
    await update("orders", stored(held, stopped) as never, known as never);
    deepEqual(fleet.done.slice(0, 3), starts.slice(0, 3));
  });

  it("can be resumed or reverted after a failure", async () => {
    fleet.beforeStep = (step, name) => {
      if (step === "hold" && name === "orders-2") throw new Error("cut");
    };
    const failed = await update("orders", stored(all(members, "synced")) as never, stopped as never).then(
      () => undefined,
      (error: { properties: object }) => error.properties,
    );
    fleet.beforeStep = () => undefined;
    printed();
    deepEqual(await diff("orders", failed as never, stopped as never), { changes: true });
    deepEqual(printed().slice(1), holds.slice(1));
    deepEqual(await diff("orders", failed as never, known as never), { changes: true });
    deepEqual(printed().slice(1), ["join orders-1", "verify orders-1 orders-2 orders-3"]);
    await update("orders", failed as never, stopped as never);
    deepEqual(
      fleet.done,
      members.map((name) => `hold ${name}`),
    );
  });

  it("blocks changes that touch a guest, unless the same run starts the cluster", async () => {
    for (const [change, says] of [
      [{ members: of(1, 2, 3, 4, 5).members }, "members"],
      [{ options: { vendor: "mariadb", configuration: { max_connections: 501 } } }, "configuration"],
      [{ servers: { ...known.servers, flavor: "large" } }, "servers"],
      [{ authorities: ["1", "2"] }, "authorities"],
      [{ replace: ["orders-2"] }, "replace"],
      [{ rootPassword: "another-passw0rd" }, "rootPassword"],
    ] as const) {
      await rejects(diff("orders", stored(held, stopped) as never, { ...stopped, ...change } as never), {
        message: `orders: cannot change ${says} while the cluster is stopped. Set state to running together with this change, or revert the change`,
      });
      await rejects(diff("orders", stored(all(members, "synced")) as never, { ...stopped, ...change } as never), {
        message: `orders: cannot change ${says} while the cluster is being stopped. Apply this change first in a separate run, or revert the change`,
      });
    }
    deepEqual(
      await diff(
        "orders",
        stored(held, stopped) as never,
        { ...stopped, deletionProtection: false, rollout: { canary: true } } as never,
      ),
      {},
    );
    printed();
    deepEqual(
      await diff(
        "orders",
        stored(held, stopped) as never,
        { ...known, options: { vendor: "mariadb", configuration: { max_connections: 501 } } } as never,
      ),
      {},
    );
    deepEqual(printed(), ["configure orders-1 orders-2 orders-3 (max_connections live)", ...starts]);
  });

  it("is refused in the preview while a member is down", async () => {
    await rejects(
      diff(
        "orders",
        stored({ ...all(members, "synced/2"), "orders-3": sight("whole:9", 3) }) as never,
        stopped as never,
      ),
      /refused: cannot stop a running cluster unless all members have joined it\. Seen: .*orders-3 is down/,
    );
  });

  it("does not stop a member that the preview did not list", async () => {
    fleet.seen = { ...all(members, "synced/2"), "orders-2": sight("whole:9,held", 3) };
    await rejects(
      update("orders", stored(held, stopped) as never, stopped as never),
      /cannot run steps that the preview did not list/,
    );
    deepEqual(fleet.done, []);
  });

  it("is refused for a new cluster, which accepts an explicit running state", async () => {
    const { failures } = await check(undefined, { ...news, state: "stopped" });
    match(failures![0]!.reason, /cannot be set on a new cluster\. Omit it until the cluster exists/);
    equal((await check(undefined, { ...news, state: "running" })).failures!.length, 0);
  });
});
