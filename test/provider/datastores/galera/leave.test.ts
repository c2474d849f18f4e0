import { deepEqual, doesNotMatch, equal, match, ok, rejects } from "node:assert/strict";
import { setTimeout as sleep } from "node:timers/promises";
import { handlersByAction } from "../../../../provider/datastores/galera/actions/handlers";
import { fast } from "../../../support/clock";
import { member } from "../../../support/cluster";
import { guests, running, synced, type View } from "./servers";

describe("galera steps that remove members", () => {
  describe("a leave", () => {
    const marks = { "db-3": { hasHadData: true, left: false } };
    const [stopped, disabled, marked] = [
      "systemctl stop --no-block mariadb",
      "systemctl disable --quiet mariadb",
      'db-3 marked {"hasHadData":true,"left":true}',
    ];

    it("waits for agreement, disables and stops the server, waits for the others, and marks the volume", () =>
      fast(async () => {
        const { three, ran, asked, at } = guests(running("db-1", "db-2", "db-3"), { leaving: ["db-3"], marks });
        await handlersByAction.leave(three, member("db-3"));
        ok(at(disabled) <= at(stopped) && at(stopped) < at(marked), ran.join("\n"));
        deepEqual(asked[0]!.slice(-9), ["db-1", "db-2", "db-3", "db-1", "db-2", "db-3", "db-1", "db-2", "db-3"]);
        deepEqual(asked.at(-2), ["db-1", "db-2", "db-1", "db-2", "db-1", "db-2"]);
        equal(ran.at(-1), marked);
      }));

    it("does not begin while the cluster has an unmanaged node", () =>
      fast(async () => {
        const views: Record<string, View> = { "db-1": synced(4), "db-2": synced(4), "db-3": synced(4) };
        const { three, ran } = guests(views, { leaving: ["db-3"], marks });
        const left = handlersByAction.leave(three, member("db-3"));
        await sleep(700);
        deepEqual(ran, []);
        Object.assign(views, running("db-1", "db-2", "db-3"));
        await left;
      }));

    it("neither finishes nor marks the volume while the others still count the member", () =>
      fast(async () => {
        const views = running("db-1", "db-2", "db-3");
        const { three, ran, at } = guests(views, { leaving: ["db-3"], marks });
        let ended = false;
        const left = handlersByAction.leave(three, member("db-3")).then(() => {
          ended = true;
        });
        while (!ran.at(-1)?.includes(stopped)) await sleep(10);
        Object.assign(views, { "db-1": synced(3), "db-2": synced(3) });
        await sleep(700);
        deepEqual([ended, at("marked")], [false, -1]);
        Object.assign(views, { "db-1": synced(2), "db-2": synced(2) });
        await left;
      }));

    it("disables a member that is down, and waits only for the others", () =>
      fast(async () => {
        const { three, ran, asked } = guests(running("db-1", "db-2"), { leaving: ["db-3"], marks });
        await handlersByAction.leave(three, member("db-3"));
        ok(ran[0]!.includes(disabled) && ran.at(-1) === marked, ran.join("\n"));
        deepEqual(asked.at(-2), ["db-1", "db-2", "db-1", "db-2", "db-1", "db-2"]);
      }));

    for (const [what, views] of [
      ["alone in the cluster", { "db-3": synced(1) }],
      ["outside the cluster", { "db-3": synced(1, { primary: false }) }],
      ["one of two", { "db-1": synced(2), "db-3": synced(2) }],
      ["down like all others", {}],
    ] as [string, Record<string, View>][])
      it(`keeps a member that is ${what} while a remaining member is missing, because it may have the newest rows`, () =>
        fast(async () => {
          const { three, ran } = guests(views, { leaving: ["db-3"], marks });
          await rejects(handlersByAction.leave(three, member("db-3")), {
            name: "TimedOut",
            message:
              /waited 300 s for db-1, db-2(, db-3)? to be Synced in one cluster; last seen: .*db-2 is not responding yet/,
          });
          deepEqual(
            ran.filter((line) => !line.includes(" says ")),
            [],
          );
        }));

    it("does not wait for the member's state transfer, which may take hours", () =>
      fast(async () => {
        const views: Record<string, View | undefined> = {
          "db-1": synced(3),
          "db-2": synced(3, { state: "Donor/Desynced" }),
        };
        const { three, ran, at } = guests(views, { leaving: ["db-3"], marks });
        const left = handlersByAction.leave(three, member("db-3"));
        while (!ran.at(-1)?.includes(stopped)) await sleep(10);
        ok(at(disabled) <= at(stopped));
        Object.assign(views, { "db-1": synced(2), "db-2": synced(2) });
        await left;
      }));

    it("does not mark a foreign volume", () =>
      fast(async () => {
        const { three, at } = guests(running("db-1", "db-2", "db-3"), {
          leaving: ["db-3"],
          disk: "TYPE=ext4\nUUID=c0ffee\nmounted=no\n",
        });
        await handlersByAction.leave(three, member("db-3"));
        deepEqual([at("marked"), at(stopped) >= 0], [-1, true]);
      }));
  });

  it("a stop leaves the server enabled for the next boot", () =>
    fast(async () => {
      const { three, ran } = guests({ "db-2": synced(0, { primary: false }) });
      await handlersByAction.stop(three, member("db-2"));
      deepEqual(ran, ["db-2 runs systemctl stop --no-block mariadb"]);
    }));

  it("a stop kills a server that hangs because it was stopped while starting", () =>
    fast(async () => {
      const { three, ran } = guests({ "db-2": synced(3) }, { stops: Infinity, started: false });
      await handlersByAction.stop(three, member("db-2"));
      deepEqual(
        ran.filter((line) => line.includes(" runs ")),
        ["db-2 runs systemctl stop --no-block mariadb", "db-2 runs systemctl kill --signal=KILL mariadb"],
      );
      match(
        ran.join("\n"),
        /db-2 says killing MariaDB, because it was asked to stop while starting and has hung for 30 s/,
      );
      await handlersByAction.stop(three, member("db-2"));
      equal(ran.filter((line) => line.includes("systemctl kill")).length, 1);
    }));

  it("a repeated stop kills a server that hung during an interrupted stop", () =>
    fast(async () => {
      const { three, ran } = guests({ "db-2": synced(3) }, { stops: Infinity, started: false });
      await (await three.guest("db-2")).run("systemctl stop --no-block mariadb");
      await handlersByAction.stop(three, member("db-2"));
      equal(ran.filter((line) => line.includes("systemctl kill")).length, 1);
    }));

  it("a stop waits for a server that is flushing its data, and logs progress", () =>
    fast(async () => {
      const { three, ran } = guests({ "db-2": synced(3) }, { stops: 600 });
      await handlersByAction.stop(three, member("db-2"));
      deepEqual(
        ran.filter((line) => line.includes(" runs ")),
        ["db-2 runs systemctl stop --no-block mariadb"],
      );
      match(ran.join("\n"), /waiting for MariaDB on db-2 to stop: the server is deactivating \(10 s\)/);
    }));

  describe("a clean", () => {
    const clean = async () => {
      const of = guests({}, { marks: { "db-2": { hasHadData: true, left: true } } });
      await handlersByAction.clean(of.three, member("db-2"));
      return of;
    };

    it("moves the data aside, logs its location, and resets the marker", () =>
      fast(async () => {
        const { ran, at } = await clean();
        match(
          ran[at("mv -T")]!,
          /^db-2 runs \[ ! -e \/var\/lib\/datastore\/mysql \] \|\| { mv -T \/var\/lib\/datastore\/mysql \/var\/lib\/datastore\/mysql\.left-\d{14}; echo moved; }$/,
        );
        match(
          ran[at("says")]!,
          /the data that db-2 had when it left the cluster is kept in \/var\/lib\/datastore\/mysql\.left-\d{14}$/,
        );
        equal(ran.filter((line) => line.includes("marked")).at(-1), 'db-2 marked {"hasHadData":false,"left":false}');
        doesNotMatch(ran.join("\n"), /\brm\b/);
      }));

    it("never leaves an empty volume marked as initialized, or old data that may start, if interrupted", () =>
      fast(async () => {
        const { ran, at } = await clean();
        deepEqual(ran.slice(0, at("mv -T")), ['db-2 marked {"hasHadData":false,"left":true}']);
      }));
  });
});
