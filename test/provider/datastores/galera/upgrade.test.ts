import { deepEqual, equal, match, ok, rejects } from "node:assert/strict";
import { setTimeout as sleep } from "node:timers/promises";
import execa from "execa";
import { handlersByAction } from "../../../../provider/datastores/galera/actions/handlers";
import { writeUpgradeInfoScript } from "../../../../provider/datastores/galera/upgrade/tables";
import { recordDataVersionScript } from "../../../../provider/guest/guard";
import type { Step } from "../../../../provider/planning/step";
import type { Action } from "../../../../provider/datastores/galera/plan";
import { fast } from "../../../support/clock";
import { member } from "../../../support/cluster";
import { guests, running, synced, type View } from "./servers";

const versions = { "db-1": "10.11", "db-2": "10.11", "db-3": "10.11" };
const stop = "db-2 runs systemctl stop --no-block mariadb";

describe("galera: a rebuild for another major version", () => {
  /** Rebuilds db-2, and returns the commands that ran and the outcome. */
  const rebuilt = async (
    views: Record<string, View | undefined>,
    more: Parameters<typeof guests>[1] = {},
    step: Step<Action> = { do: "rebuild", on: ["db-2"] },
  ) => {
    const { three, ran } = guests(views, { versions, version: "11.8", ...more });
    const done = handlersByAction.rebuild(
      { ...three, rebuild: async ({ name }) => void ran.push(`Nova rebuilds ${name}`) },
      member("db-2"),
      step,
    );
    return {
      ran,
      ended: await done.then(
        () => "done",
        (error: Error) => error.message,
      ),
    };
  };
  const keep = (cached: number) =>
    Object.fromEntries(Object.keys(versions).map((name) => [name, synced(3, { cached })]));

  it("proceeds if the others can cache the missed writes, and records the data's version first", () =>
    fast(async () => {
      const { ran, ended } = await rebuilt(keep(1));
      deepEqual(ended, "done");
      const places = [
        "db-2 writes /usr/local/lib/datastores/take",
        stop,
        `db-2 runs ${recordDataVersionScript}`,
        "Nova rebuilds db-2",
      ].map((what) => ran.findIndex((line) => line.startsWith(what)));
      ok(
        places.every((place, index) => place > (places[index - 1] ?? -1)),
        ran.join("\n"),
      );
      ok(ran[places[2]!]!.endsWith(writeUpgradeInfoScript));
    }));

  it("stops no member if the others cache no writes, and gives the remedy", () =>
    fast(async () => {
      const { ran, ended } = await rebuilt(keep(50));
      match(
        ended,
        /^refused: cannot upgrade a member to a new major version unless the others can cache the writes it will miss\. Seen: the other members have no cached writes\. Way forward: make a few writes to the database, because a member cannot catch up from an empty cache\. Then run `pulumi up` again\. To cancel the upgrade, revert `version` and `image`/,
      );
      ok(!ran.some((line) => line.includes("systemctl stop") || line.startsWith("Nova")), ran.join("\n"));
    }));

  it("stops no member if the caches hold less than 15 minutes of writes", () =>
    fast(async () => {
      const busy = Object.fromEntries(Object.keys(versions).map((name) => [name, synced(3, { busy: 2 ** 40 })]));
      const { ran, ended } = await rebuilt(busy);
      match(
        ended,
        /Seen: their caches hold 0 s of writes at the current rate, but the member may be down for 900 s\..*revert `version` and `image`, set `gcacheSize` to at least \d+M, and run `pulumi up`, which restarts the members one at a time/,
      );
      ok(!ran.some((line) => line.includes("systemctl stop") || line.startsWith("Nova")), ran.join("\n"));
    }));

  it("allows time to copy system-versioned tables, and names a sufficient cache size", () =>
    fast(async () => {
      const views = () => Object.fromEntries(Object.keys(versions).map((name) => [name, synced(3, { busy: 1 })]));
      const gib = 2 ** 30;
      deepEqual((await rebuilt(views(), { versioned: gib })).ended, "done");
      const { ran, ended } = await rebuilt(views(), { versioned: 2 ** 20 * gib });
      match(
        ended,
        /the member may be down for 107375083 s, including 107374183 s to copy its system-versioned tables\..*`gcacheSize` to at least \d+M/,
      );
      ok(!ran.some((line) => line.includes("systemctl stop") || line.startsWith("Nova")), ran.join("\n"));
      deepEqual((await rebuilt(views(), { versioned: 2 ** 20 * gib, version: "11.4" })).ended, "done");
    }));

  it("skips the cache check if the version does not change", () =>
    fast(async () => deepEqual((await rebuilt(keep(50), { version: "10.11" })).ended, "done")));

  it("refuses a stopped member whose missed writes are not cached, unless another member already has the new version", () =>
    fast(async () => {
      const idle: Step<Action> = { do: "rebuild", on: ["db-2"], argument: "idle" };
      const uuid = "6a1f6d3e-0b1c-11f0-9d2a-2f5d7c2b9a10";
      const views = (cached: number) => ({ "db-1": synced(2, { cached }), "db-3": synced(2, { cached }) });
      const files = `tablespace=yes\nuuid=${uuid}\nseqno=20\n`;
      match(
        (await rebuilt(views(30), { files }, idle)).ended,
        /^refused: cannot upgrade a member to a new major version unless the others have cached the writes it missed\./,
      );
      deepEqual((await rebuilt(views(20), { files }, idle)).ended, "done");
      deepEqual((await rebuilt(views(30), { files, versions: { ...versions, "db-1": "11.8" } }, idle)).ended, "done");
    }));
});

describe("galera: a join among members of several major versions", () => {
  const uuid = "6a1f6d3e-0b1c-11f0-9d2a-2f5d7c2b9a10";
  const among = (own: Record<string, string>, cached: number, last = 50) =>
    guests(
      { "db-1": synced(2, { cached, last }), "db-3": synced(2, { cached, last }) },
      { versions: { ...versions, ...own }, version: "11.8", files: `tablespace=yes\nuuid=${uuid}\nseqno=20\n` },
    );
  const donorsOf = async ({ three, ran, at }: ReturnType<typeof guests>) => {
    handlersByAction.join(three, member("db-2")).catch(() => undefined);
    while (at("systemctl start") < 0) await sleep(10);
    return /--wsrep-sst-donor=(\S+)/.exec(ran.join("\n"))![1];
  };

  it("takes an incremental transfer from a donor of any version", () =>
    fast(async () => deepEqual(await donorsOf(among({ "db-2": "11.8" }, 20)), "db-1,")));
  it("does not rely on the oldest part of the cache, which Galera does not serve", () =>
    fast(async () => {
      await rejects(handlersByAction.join(among({ "db-2": "11.8" }, 21).three, member("db-2")), { name: "Refused" });
      await rejects(handlersByAction.join(among({ "db-2": "11.8" }, 10, 10 + 11 * 128).three, member("db-2")), {
        name: "Refused",
      });
      equal(await donorsOf(among({ "db-2": "11.8" }, 10, 10 + 10 * 128)), "db-1,");
    }));
  it("takes a full state transfer only from a donor of the same version", () =>
    fast(async () => deepEqual(await donorsOf(among({ "db-2": "11.8", "db-3": "11.8" }, 30)), "db-3")));
  it("refuses a full state transfer from a different version", () =>
    fast(async () => {
      const { three, ran } = among({ "db-2": "11.8" }, 30);
      await rejects(handlersByAction.join(three, member("db-2")), {
        name: "Refused",
        message:
          /cannot do a full state transfer between different major versions.*db-2 has version 11\.8, the other members have 10\.11.*revert `version` and `image`/,
      });
      deepEqual(ran, []);
    }));
});

describe("galera: an upgrade of the system tables", () => {
  const upgraded = async (more: Parameters<typeof guests>[1]) => {
    const { three, ran } = guests(running("db-1", "db-2", "db-3"), {
      versions: { ...versions, "db-2": "11.8" },
      version: "11.8",
      ...more,
    });
    const ended = await handlersByAction.upgrade(three, member("db-2")).then(
      () => "done",
      (error: Error) => error.message,
    );
    return { ran, ended };
  };

  it("runs only on the member, in a unit that survives a dropped connection, and checks for skipped tables", () =>
    fast(async () => {
      const {
        ran: [first = "", ...rest],
        ended,
      } = await upgraded({ upgrade: "due" });
      match(
        first,
        /^db-2 runs [^]*--unit=datastores-upgrade [^]*mariadb-upgrade --skip-write-binlog --silent[^]*mariadb-check .*--check-upgrade/,
      );
      deepEqual([rest, ended], [[], "done"]);
    }));
  it("waits for an upgrade that an earlier run started, while its unit is `activating`", async () => {
    const states = ["activating", "activating", "inactive", "activating", "inactive"];
    const { three } = guests(running("db-1", "db-2", "db-3"));
    const guest = async (name: string) => {
      const each = await three.guest(name);
      const systemctl = () => `systemctl() { echo ${states.shift()}; return 3; }; pgrep() { return 1; }`;
      return {
        ...each,
        probe: async (command: string, stdin?: string) =>
          command.includes("is-active datastores-upgrade")
            ? (await execa("bash", ["-euo", "pipefail", "-c", `${systemctl()}\n${command}`])).stdout
            : each.probe(command, stdin),
      };
    };
    await handlersByAction.upgrade({ ...three, guest }, member("db-2"));
    deepEqual(states, []);
  });
  it("reports a failure with the server's error and the remedy", () =>
    fast(async () =>
      match(
        (await upgraded({ upgrade: "fails" })).ended,
        /^cannot upgrade the tables of db-2: still of the former version: shop\.history \| Error: The table 'history' is full\. Way forward: run `sudo systemctl stop mariadb` on db-2, then run `pulumi up`/,
      ),
    ));
});
