import { deepEqual, equal, match, ok, rejects } from "node:assert/strict";
import { handlersByAction } from "../../../../provider/datastores/galera/actions/handlers";
import { fast } from "../../../support/clock";
import { member } from "../../../support/cluster";
import { guests, running, synced } from "./servers";

describe("holding a galera member", () => {
  const mark = { hasHadData: true, left: false };
  const held = { ...mark, held: true as const };
  const [guard, marked, stopped] = ["/may-start", '"held":true', "systemctl stop --no-block mariadb"];
  const released = 'marked {"hasHadData":true,"left":false}';

  it("waits for all members, installs the guard, marks the volume, stops the server and waits for the others", () =>
    fast(async () => {
      const { three, ran, asked, at } = guests(running("db-1", "db-2", "db-3"), { marks: { "db-1": mark } });
      await handlersByAction.hold(three, member("db-1"));
      const places = [guard, marked, stopped].map((what) => at(what));
      ok(
        places.every((place, index) => place > (places[index - 1] ?? -1)),
        ran.join("\n"),
      );
      deepEqual(asked[0]!.slice(-9), ["db-1", "db-2", "db-3", "db-1", "db-2", "db-3", "db-1", "db-2", "db-3"]);
      deepEqual(asked.at(-1)!.slice(-6), ["db-2", "db-3", "db-2", "db-3", "db-2", "db-3"]);
    }));

  it("does not wait for members that are already held", () =>
    fast(async () => {
      for (const left of [["db-2", "db-3"], ["db-3"]]) {
        const marks = { "db-1": held, ...(left.length === 1 && { "db-2": held }), [left[0]!]: mark };
        const { three, at } = guests(running(...left), { marks });
        await handlersByAction.hold(three, member(left[0]!));
        ok(at(marked) >= 0 && at(marked) < at(stopped));
      }
    }));

  it("does not begin while a member that is not held is missing", () =>
    fast(async () => {
      const { three, ran } = guests({ "db-1": synced(2), "db-2": synced(2) }, { marks: { "db-1": mark } });
      await rejects(handlersByAction.hold(three, member("db-1")), {
        name: "TimedOut",
        message:
          /waited 300 s for db-1, db-2, db-3 to be Synced in one cluster; last seen: .*db-3 is not responding yet/,
      });
      deepEqual(
        ran.filter((line) => !line.includes(" says ")),
        [],
      );
    }));

  it("only marks a member that is down or outside the cluster, without waiting", () =>
    fast(async () => {
      for (const views of [{ "db-2": synced(1, { primary: false }) }, {}]) {
        const { three, ran, at } = guests(views, { marks: { "db-2": mark } });
        await handlersByAction.hold(three, member("db-2"));
        ok(at(marked) >= 0, ran.join("\n"));
        ok(!ran.some((line) => line.includes("systemctl start")));
      }
    }));

  it("neither marks nor stops a member whose volume is foreign or unmounted", () =>
    fast(async () => {
      for (const disk of [
        "TYPE=ext4\nUUID=c0ffee\nmounted=no\n",
        `TYPE=xfs\nUUID=c0ffee\nmounted=no\nfiles=2\nmarker=${JSON.stringify({ project: "shop", stack: "test", cluster: "db", member: "db-2", hasHadData: true, left: false })}\n---\n`,
      ]) {
        const { three, at } = guests({}, { disk });
        await rejects(handlersByAction.hold(three, member("db-2")), {
          name: "Refused",
          message: /cannot mark a member as stopped unless its own volume is mounted/,
        });
        deepEqual([at("marked"), at(stopped)], [-1, -1]);
      }
    }));

  for (const [step, views] of [
    ["join", running("db-1", "db-3")],
    ["recover", {}],
  ] as const)
    it(`is undone by a ${step} before the server starts`, () =>
      fast(async () => {
        const { three, ran, at } = guests(views, { marks: { "db-2": held } });
        const start = step === "join" ? "systemctl start" : "galera_new_cluster";
        const started = handlersByAction[step](three, member("db-2"));
        started.catch(() => undefined);
        while (at(start) < 0) await new Promise((resolve) => setTimeout(resolve, 10));
        match(ran[at("marked")]!, new RegExp(released));
        ok(at("marked") < at(start), ran.join("\n"));
        Object.assign(views, step === "join" ? running("db-1", "db-2", "db-3") : { "db-2": synced(1) });
        await started;
      }));

  it("is undone by a verify if the stop was reverted before the server stopped", () =>
    fast(async () => {
      const { three, ran } = guests(running("db-1", "db-2", "db-3"), { marks: { "db-2": held } });
      await handlersByAction.verify(three, member("db-2"));
      equal(ran.at(-1), `db-2 ${released}`);
    }));
});
