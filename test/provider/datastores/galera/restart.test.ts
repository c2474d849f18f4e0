import { deepEqual, equal, match, ok, rejects } from "node:assert/strict";
import { setTimeout as sleep } from "node:timers/promises";
import { newAuthority } from "../../../../provider/security/certificates";
import { handlers } from "../../../../provider/datastores/galera/actions/handlers";
import { fast } from "../../../support/clock";
import { member } from "../../../support/cluster";
import { guests, running, synced, type View } from "./servers";

describe("a restart of a galera member", () => {
  const [unit, stop, start] = [
    "mariadb.service.d/datastore.conf",
    "systemctl stop --no-block mariadb",
    "systemctl start --no-block mariadb",
  ];

  /** Once the member is told to start it is in the cluster again, as long as it may. */
  const comesBack = async (views: Record<string, View | undefined>, at: (what: string) => number) => {
    while (at(start) < 0) await sleep(10);
    Object.assign(views, running("db-1", "db-2", "db-3"));
  };

  it("waits for all, makes the unit as it is to be, stops, and joins", () =>
    fast(async () => {
      const views: Record<string, View | undefined> = running("db-1", "db-2", "db-3");
      const { three, ran, asked, at } = guests(views);
      await Promise.all([handlers.restart(three, member("db-2")), comesBack(views, at)]);
      const places = [unit, stop, start].map((what) => at(what));
      ok(
        places.every((place, index) => place > (places[index - 1] ?? -1)),
        ran.join("\n"),
      );
      ok(asked[0]!.filter((name) => name === "db-2").length >= 3);
      deepEqual(asked.at(-1)!.slice(-3), ["db-1", "db-2", "db-3"]);
    }));

  it("of one that lets nobody in gives it a way in for that start alone, and then brings accounts back on all", () =>
    fast(async () => {
      const [file, option] = [
        "/etc/mysql/datastore/accounts.sql",
        "/etc/mysql/mariadb.conf.d/99-datastore-accounts.cnf",
      ];
      const views: Record<string, View | undefined> = {};
      const locked = ["db-1", "db-2", "db-3"];
      const { three, ran, at } = guests(views, { locked, mute: locked });
      const restarted = handlers.restart(three, member("db-1"), { do: "restart", on: ["db-1"], argument: "locked" });
      while (at(start) < 0) await sleep(10);
      Object.assign(views, { "db-1": synced(3) });
      await restarted;
      const places = [
        `db-1 writes ${file}`,
        `db-1 writes ${option}`,
        stop,
        start,
        `db-1 runs rm -f ${option} ${file}`,
      ].map((what) => at(what));
      ok(
        places.every((place, index) => place > (places[index - 1] ?? -1)),
        ran.join("\n"),
      );
      ok(
        ran.every((line) => line.startsWith("db-1")),
        ran.join("\n"),
      );
      deepEqual(
        ran.filter((line) => line.includes("not-a-secret")),
        [],
      );
    }));

  it("of one that is down while the others let nobody in starts it as a boot does, with a way in", () =>
    fast(async () => {
      const views: Record<string, View | undefined> = {};
      const { three, ran, at } = guests(views, {
        locked: ["db-2", "db-3"],
        mute: ["db-2", "db-3"],
        down: ["db-1"],
        unit: "ActiveState=activating\nNRestarts=0",
      });
      const restarted = handlers.restart(three, member("db-1"), { do: "restart", on: ["db-1"], argument: "locked" });
      while (at(start) < 0) await sleep(10);
      Object.assign(views, { "db-1": synced(3) });
      await restarted;
      deepEqual([at(stop), at("MYSQLD_OPTS")], [-1, -1]);
      const places = ["99-datastore-accounts.cnf", start, "db-1 runs rm -f"].map((what) => at(what));
      ok(
        places.every((place, index) => place > (places[index - 1] ?? -1)),
        ran.join("\n"),
      );
    }));

  it("of one that lets root in by now stops nobody", () =>
    fast(async () => {
      const { three, ran } = guests(running("db-1", "db-2", "db-3"));
      await handlers.restart(three, member("db-1"), { do: "restart", on: ["db-1"], argument: "locked" });
      deepEqual(ran, []);
    }));

  it("of two side by side asks all once before, stops both, and has one come back after the other", () =>
    fast(async () => {
      const views: Record<string, View | undefined> = running("db-1", "db-2", "db-3");
      const { three, ran, at } = guests(views);
      const step = { do: "restart" as const, on: ["db-2", "db-3"] };
      const both = Promise.all(step.on.map((name) => handlers.restart(three, member(name), step)));
      while (at(start) < 0) await sleep(10);
      deepEqual(
        ran
          .filter((line) => line.includes(stop))
          .map((line) => line.split(" ")[0])
          .sort(),
        ["db-2", "db-3"],
      );
      await sleep(5000);
      const [first, ...none] = ran.filter((line) => line.includes(start)).map((line) => line.split(" ")[0]!);
      deepEqual(none, []);
      Object.assign(views, running("db-1", first!));
      while (ran.filter((line) => line.includes(start)).length < 2) await sleep(10);
      Object.assign(views, running("db-1", "db-2", "db-3"));
      await both;
    }));

  it("of two side by side leaves the second down where the first does not come back: it would have no donor of its own", () =>
    fast(async () => {
      const { three, ran } = guests(running("db-1", "db-2", "db-3"), {
        unit: "ActiveState=failed\nResult=exit-code\nNRestarts=0",
      });
      const step = { do: "restart" as const, on: ["db-2", "db-3"] };
      const ends = await Promise.allSettled(step.on.map((name) => handlers.restart(three, member(name), step)));
      const reasons = ends.map((end) => String((end as PromiseRejectedResult).reason)).sort();
      match(reasons[0]!, /MariaDB failed to start on db-[23]/);
      match(reasons[1]!, /cannot continue with db-[23], because a member before it failed to come back/);
      equal(ran.filter((line) => line.includes(start)).length, 1);
    }));

  it("says for how many writes the others have what it misses", () =>
    fast(async () => {
      const views: Record<string, View | undefined> = {
        "db-1": synced(3, { cached: 11 }),
        "db-2": synced(3),
        "db-3": synced(3, { cached: 21 }),
      };
      const { three, ran, at } = guests(views);
      await Promise.all([handlers.restart(three, member("db-2")), comesBack(views, at)]);
      ok(
        ran.includes(
          "db-2 says the other members cache the last 39 writes. Within that limit, this member needs no full state transfer",
        ),
        ran.join("\n"),
      );
    }));

  it("says that it gets all data anew where the others keep no writes", () =>
    fast(async () => {
      const views: Record<string, View | undefined> = {
        "db-1": synced(3, { cached: 50 }),
        "db-2": synced(3),
        "db-3": synced(3, { cached: 50 }),
      };
      const { three, ran, at } = guests(views);
      await Promise.all([handlers.restart(three, member("db-2")), comesBack(views, at)]);
      ok(
        ran.includes(
          "db-2 says the other members have no cached writes, so this member will need a full state transfer",
        ),
        ran.join("\n"),
      );
    }));

  it("says that it does not know what the others keep where one does not tell it, and restarts the member", () =>
    fast(async () => {
      const views: Record<string, View | undefined> = running("db-1", "db-2", "db-3");
      const { three, ran, at } = guests(views, { forgetful: ["db-3"] });
      await Promise.all([handlers.restart(three, member("db-2")), comesBack(views, at)]);
      const said = at(
        "db-2 says cannot check whether the other members cache the writes that this member will miss: db-3: `mariadb",
      );
      ok(said >= 0 && said < at(stop), ran.join("\n"));
    }));

  for (const [what, views] of Object.entries<Record<string, View>>({
    "one of the others receives its data": {
      ...running("db-1", "db-2", "db-3"),
      "db-3": synced(3, { state: "Joining: receiving State Transfer" }),
    },
    "one of the others gives its data": {
      ...running("db-1", "db-2", "db-3"),
      "db-1": synced(3, { state: "Donor/Desynced" }),
    },
    "one of the others is down": running("db-1", "db-2"),
    "the cluster has a stranger": { "db-1": synced(4), "db-2": synced(4), "db-3": synced(4) },
  }))
    it(`stops nothing while ${what}`, () =>
      fast(async () => {
        const { three, ran } = guests(views);
        await rejects(handlers.restart(three, member("db-2")), {
          name: "TimedOut",
          message: /waited 3[01]0 s for db-\d, db-\d, db-\d to be Synced in one cluster/,
        });
        deepEqual(
          ran.filter((line) => !line.includes(" says ")),
          [],
        );
      }));

  it("of one that was to answer nobody, answers, and takes its settings is none", () =>
    fast(async () => {
      const { three, ran } = guests({ "db-1": synced(3), "db-2": synced(3), "db-3": undefined }, { mute: ["db-3"] });
      await handlers.restart({ ...three, authority: await newAuthority("db") }, member("db-2"), {
        do: "restart",
        on: ["db-2"],
        argument: "silent",
      });
      ok(
        ran.includes("db-2 says the server responds again and has applied its settings; skipping the restart") &&
          !ran.some((line) => line.includes("systemctl stop")),
        ran.join("\n"),
      );
    }));

  it("of one that answers for moments, and in none of them takes its settings, is done like that of a silent one", () =>
    fast(async () => {
      const views: Record<string, View | undefined> = { "db-1": synced(3), "db-2": synced(3), "db-3": undefined };
      const { three, ran, at } = guests(views, { mute: ["db-3"], deaf: true });
      const restarted = handlers.restart({ ...three, authority: await newAuthority("db") }, member("db-2"), {
        do: "restart",
        on: ["db-2"],
        argument: "silent",
      });
      while (at(start) < 0) await sleep(10);
      Object.assign(views, { "db-1": synced(3), "db-2": synced(3) });
      await restarted;
      const refused = at(
        "db-2 says the server responds only intermittently and did not apply its settings: ERROR 1040 (HY000): Too many connections",
      );
      ok(refused >= 0 && refused < at(stop) && at(stop) < at(start), ran.join("\n"));
    }));

  it("of a silent member is done while all that answer are in the cluster, and waits for it alone among the silent", () =>
    fast(async () => {
      const views: Record<string, View | undefined> = { "db-1": synced(3), "db-2": undefined, "db-3": undefined };
      const { three, ran, at } = guests(views, { mute: ["db-2", "db-3"] });
      const restarted = handlers.restart(three, member("db-2"), { do: "restart", on: ["db-2"], argument: "silent" });
      while (at(start) < 0) await sleep(10);
      Object.assign(views, { "db-1": synced(3), "db-2": synced(3) });
      await restarted;
      ok(at(unit) < at(stop) && at(stop) < at(start), ran.join("\n"));
    }));

  it("of one of members that are all silent lets it find them, and bootstraps nothing", () =>
    fast(async () => {
      const views: Record<string, View | undefined> = {};
      const { three, ran, at } = guests(views, { mute: ["db-1", "db-2", "db-3"] });
      const restarted = handlers.restart(three, member("db-2"), { do: "restart", on: ["db-2"], argument: "silent" });
      while (at(start) < 0) await sleep(10);
      views["db-2"] = synced(3);
      await restarted;
      ok(at(stop) < at(start), ran.join("\n"));
      equal(at("galera_new_cluster"), -1);
    }));

  it("in which a silent member among silent ones gets another flavor starts it by the guest that has booted since", () =>
    fast(async () => {
      const views: Record<string, View | undefined> = {};
      const { three, ran, at } = guests(views, { mute: ["db-1", "db-2", "db-3"] });
      let boots = 0;
      const guest = async (name: string) => {
        const [now, born] = [await three.guest(name), boots];
        const run = async (command: string, stdin?: string) => {
          if (born < boots) throw new Error("the connection is closed");
          if (command.includes(start)) views[name] = synced(3);
          return now.run(command, stdin);
        };
        return { ...now, run };
      };
      const resize = async () => void boots++;
      await handlers.resize({ ...three, guest, resize }, member("db-2"), { do: "resize", on: ["db-2"] });
      deepEqual([boots, at(stop) < at(start)], [1, true], ran.join("\n"));
    }));

  it("of the only member starts the cluster again", () =>
    fast(async () => {
      const views: Record<string, View | undefined> = running("db-1");
      const {
        three: { spec, ...rest },
        ran,
        at,
      } = guests(views);
      const alone = { ...rest, spec: { ...spec, members: spec.members.slice(0, 1) } };
      const restarted = handlers.restart(alone, member("db-1"));
      while (at("galera_new_cluster") < 0) await sleep(10);
      views["db-1"] = synced(1);
      await restarted;
      ok(at(stop) < at("galera_new_cluster"));
      equal(at(start), -1);
      match(ran[at("galera_new_cluster")]!, /safe_to_bootstrap: 1/);
    }));
});
