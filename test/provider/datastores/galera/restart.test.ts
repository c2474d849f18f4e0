import { deepEqual, equal, match, ok, rejects } from "node:assert/strict";
import { setTimeout as sleep } from "node:timers/promises";
import { newAuthority } from "../../../../provider/security/certificates";
import { handlersByAction } from "../../../../provider/datastores/galera/actions/handlers";
import { fast } from "../../../support/clock";
import { member } from "../../../support/cluster";
import { guests, running, synced, type View } from "./servers";

describe("a restart of a galera member", () => {
  const [unit, stop, start] = [
    "mariadb.service.d/datastore.conf",
    "systemctl stop --no-block mariadb",
    "systemctl start --no-block mariadb",
  ];

  /** Simulates that the member rejoins the cluster as soon as it is started. */
  const comesBack = async (views: Record<string, View | undefined>, at: (what: string) => number) => {
    while (at(start) < 0) await sleep(10);
    Object.assign(views, running("db-1", "db-2", "db-3"));
  };

  it("waits for all members, updates the unit, stops the member, and rejoins it", () =>
    fast(async () => {
      const views: Record<string, View | undefined> = running("db-1", "db-2", "db-3");
      const { three, ran, asked, at } = guests(views);
      await Promise.all([handlersByAction.restart(three, member("db-2")), comesBack(views, at)]);
      const places = [unit, stop, start].map((what) => at(what));
      ok(
        places.every((place, index) => place > (places[index - 1] ?? -1)),
        ran.join("\n"),
      );
      ok(asked[0]!.filter((name) => name === "db-2").length >= 3);
      deepEqual(asked.at(-1)!.slice(-3), ["db-1", "db-2", "db-3"]);
    }));

  it("resets root's login for one start if the member rejects logins", () =>
    fast(async () => {
      const [file, option] = [
        "/etc/mysql/datastore/accounts.sql",
        "/etc/mysql/mariadb.conf.d/99-datastore-accounts.cnf",
      ];
      const views: Record<string, View | undefined> = {};
      const locked = ["db-1", "db-2", "db-3"];
      const { three, ran, at } = guests(views, { locked, mute: locked });
      const restarted = handlersByAction.restart(three, member("db-1"), {
        do: "restart",
        on: ["db-1"],
        argument: "locked",
      });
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

  it("starts a stopped member as a boot does, with root's login reset, if the others reject logins", () =>
    fast(async () => {
      const views: Record<string, View | undefined> = {};
      const { three, ran, at } = guests(views, {
        locked: ["db-2", "db-3"],
        mute: ["db-2", "db-3"],
        down: ["db-1"],
        unit: "ActiveState=activating\nNRestarts=0",
      });
      const restarted = handlersByAction.restart(three, member("db-1"), {
        do: "restart",
        on: ["db-1"],
        argument: "locked",
      });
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

  it("stops nothing if the member accepts root's login again", () =>
    fast(async () => {
      const { three, ran } = guests(running("db-1", "db-2", "db-3"));
      await handlersByAction.restart(three, member("db-1"), { do: "restart", on: ["db-1"], argument: "locked" });
      deepEqual(ran, []);
    }));

  it("stops both members of a batch, and rejoins them one at a time", () =>
    fast(async () => {
      const views: Record<string, View | undefined> = running("db-1", "db-2", "db-3");
      const { three, ran, at } = guests(views);
      const step = { do: "restart" as const, on: ["db-2", "db-3"] };
      const both = Promise.all(step.on.map((name) => handlersByAction.restart(three, member(name), step)));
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

  it("leaves the second member of a batch down if the first fails to rejoin", () =>
    fast(async () => {
      const { three, ran } = guests(running("db-1", "db-2", "db-3"), {
        unit: "ActiveState=failed\nResult=exit-code\nNRestarts=0",
      });
      const step = { do: "restart" as const, on: ["db-2", "db-3"] };
      const ends = await Promise.allSettled(step.on.map((name) => handlersByAction.restart(three, member(name), step)));
      const reasons = ends.map((end) => String((end as PromiseRejectedResult).reason)).sort();
      match(reasons[0]!, /MariaDB failed to start on db-[23]/);
      match(reasons[1]!, /cannot continue with db-[23], because another member failed to rejoin the cluster/);
      equal(ran.filter((line) => line.includes(start)).length, 1);
    }));

  it("logs how many writes the other members cache", () =>
    fast(async () => {
      const views: Record<string, View | undefined> = {
        "db-1": synced(3, { cached: 11 }),
        "db-2": synced(3),
        "db-3": synced(3, { cached: 21 }),
      };
      const { three, ran, at } = guests(views);
      await Promise.all([handlersByAction.restart(three, member("db-2")), comesBack(views, at)]);
      ok(
        ran.includes(
          "db-2 says the other members cache the last 39 writes. Within that limit, this member needs no full state transfer",
        ),
        ran.join("\n"),
      );
    }));

  it("logs that a full state transfer is needed if the other members cache no writes", () =>
    fast(async () => {
      const views: Record<string, View | undefined> = {
        "db-1": synced(3, { cached: 50 }),
        "db-2": synced(3),
        "db-3": synced(3, { cached: 50 }),
      };
      const { three, ran, at } = guests(views);
      await Promise.all([handlersByAction.restart(three, member("db-2")), comesBack(views, at)]);
      ok(
        ran.includes(
          "db-2 says the other members have no cached writes, so this member will need a full state transfer",
        ),
        ran.join("\n"),
      );
    }));

  it("logs that the cache check failed if a member does not respond, and still restarts", () =>
    fast(async () => {
      const views: Record<string, View | undefined> = running("db-1", "db-2", "db-3");
      const { three, ran, at } = guests(views, { forgetful: ["db-3"] });
      await Promise.all([handlersByAction.restart(three, member("db-2")), comesBack(views, at)]);
      const said = at(
        "db-2 says cannot check whether the other members cache the writes that this member will miss: db-3: `env SSL_CERT_FILE=/dev/null mariadb",
      );
      ok(said >= 0 && said < at(stop), ran.join("\n"));
    }));

  for (const [what, views] of Object.entries<Record<string, View>>({
    "another member is receiving a state transfer": {
      ...running("db-1", "db-2", "db-3"),
      "db-3": synced(3, { state: "Joining: receiving State Transfer" }),
    },
    "another member is a donor": {
      ...running("db-1", "db-2", "db-3"),
      "db-1": synced(3, { state: "Donor/Desynced" }),
    },
    "another member is down": running("db-1", "db-2"),
    "the cluster has an unmanaged node": { "db-1": synced(4), "db-2": synced(4), "db-3": synced(4) },
  }))
    it(`stops nothing while ${what}`, () =>
      fast(async () => {
        const { three, ran } = guests(views);
        await rejects(handlersByAction.restart(three, member("db-2")), {
          name: "TimedOut",
          message: /waited 3[01]0 s for db-\d, db-\d, db-\d to be Synced in one cluster/,
        });
        deepEqual(
          ran.filter((line) => !line.includes(" says ")),
          [],
        );
      }));

  it("is skipped if an unresponsive member responds again and applies its settings", () =>
    fast(async () => {
      const { three, ran } = guests({ "db-1": synced(3), "db-2": synced(3), "db-3": undefined }, { mute: ["db-3"] });
      await handlersByAction.restart({ ...three, authority: await newAuthority("db") }, member("db-2"), {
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

  it("proceeds if the member responds only intermittently and does not apply its settings", () =>
    fast(async () => {
      const views: Record<string, View | undefined> = { "db-1": synced(3), "db-2": synced(3), "db-3": undefined };
      const { three, ran, at } = guests(views, { mute: ["db-3"], deaf: true });
      const restarted = handlersByAction.restart({ ...three, authority: await newAuthority("db") }, member("db-2"), {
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

  it("proceeds for an unresponsive member without waiting for other unresponsive members", () =>
    fast(async () => {
      const views: Record<string, View | undefined> = { "db-1": synced(3), "db-2": undefined, "db-3": undefined };
      const { three, ran, at } = guests(views, { mute: ["db-2", "db-3"] });
      const restarted = handlersByAction.restart(three, member("db-2"), {
        do: "restart",
        on: ["db-2"],
        argument: "silent",
      });
      while (at(start) < 0) await sleep(10);
      Object.assign(views, { "db-1": synced(3), "db-2": synced(3) });
      await restarted;
      ok(at(unit) < at(stop) && at(stop) < at(start), ran.join("\n"));
    }));

  it("bootstraps nothing if all members are unresponsive", () =>
    fast(async () => {
      const views: Record<string, View | undefined> = {};
      const { three, ran, at } = guests(views, { mute: ["db-1", "db-2", "db-3"] });
      const restarted = handlersByAction.restart(three, member("db-2"), {
        do: "restart",
        on: ["db-2"],
        argument: "silent",
      });
      while (at(start) < 0) await sleep(10);
      views["db-2"] = synced(3);
      await restarted;
      ok(at(stop) < at(start), ran.join("\n"));
      equal(at("galera_new_cluster"), -1);
    }));

  it("starts the member over a new connection after a resize while all members are unresponsive", () =>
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
      await handlersByAction.resize({ ...three, guest, resize }, member("db-2"), { do: "resize", on: ["db-2"] });
      deepEqual([boots, at(stop) < at(start)], [1, true], ran.join("\n"));
    }));

  it("bootstraps the cluster again if it has only one member", () =>
    fast(async () => {
      const views: Record<string, View | undefined> = running("db-1");
      const {
        three: { spec, ...rest },
        ran,
        at,
      } = guests(views);
      const alone = { ...rest, spec: { ...spec, members: spec.members.slice(0, 1) } };
      const restarted = handlersByAction.restart(alone, member("db-1"));
      while (at("galera_new_cluster") < 0) await sleep(10);
      views["db-1"] = synced(1);
      await restarted;
      ok(at(stop) < at("galera_new_cluster"));
      equal(at(start), -1);
      match(ran[at("galera_new_cluster")]!, /safe_to_bootstrap: 1/);
    }));
});
