import { deepEqual, equal, match, ok, rejects } from "node:assert/strict";
import { once } from "node:events";
import { readdirSync } from "node:fs";
import timers from "node:timers";
import { setTimeout as sleep } from "node:timers/promises";
import execa from "execa";
import { readLeaseHolder, acquireLeases } from "../../../provider/guest/lease";
import { Box, needsRoot } from "./box";

describe("lease", () => {
  before(needsRoot);
  let box: Box;
  let renew: () => void = () => undefined;
  const { setInterval, clearInterval } = timers;
  const now = Date.now;
  beforeEach(() => {
    box = new Box();
    // The test triggers renewals, instead of a 10 s timer.
    Object.assign(timers, {
      setInterval: (act: () => void) => {
        renew = act;
      },
      clearInterval: () => {
        renew = () => undefined;
      },
    });
  });
  afterEach(() => {
    Object.assign(timers, { setInterval, clearInterval });
    Date.now = now;
    box.end();
  });
  const until = async (holds: () => boolean) => {
    for (let waited = 0; waited < 500 && !holds(); waited++) await sleep(10);
  };

  it("lets its holder change a guest, and other runs only probe it", async () => {
    const [first, second] = [box.guest("run-1"), box.guest("run-2")];
    await rejects(first.run("true"), /this run no longer holds the lease/);
    await acquireLeases([first], "run-1", "shop/test: create 3 members");
    equal(await first.run("echo done"), "done\n");
    equal(await second.probe("echo seen"), "seen\n");
    await rejects(second.run("touch /run/changed"), /this run no longer holds the lease/);
    deepEqual(readdirSync(`${box.folder}/run`), ["datastores"]);
  });

  it("records the run, its title, its host and its start time", async () => {
    await acquireLeases([box.guest("run-1")], "run-1", "shop/test: create 3 members");
    const [run, until, title] = box.held;
    equal(run, "run-1");
    ok(Number(until) > 0);
    match(title!, /^shop\/test: create 3 members, on \S+, since \d{4}-\d\d-\d\dT/);
  });

  it("reports its holder to a reader until it expires", async () => {
    const guest = box.guest("run-2");
    equal(await readLeaseHolder(guest), "");
    deepEqual(readdirSync(`${box.folder}/run`), []);
    box.hold("run-1", 20);
    equal(await readLeaseHolder(guest), "shop/test: create 3 members, on laptop");
    box.hold("run-1", -1);
    equal(await readLeaseHolder(guest), "");
  });

  it("is free after its release, and may be released twice", async () => {
    const said: string[] = [];
    const held = await acquireLeases([box.guest("run-1", said)], "run-1", "first");
    await held.release();
    await held.release();
    renew();
    await sleep(300);
    deepEqual([box.held, said], [[], []]);
    await acquireLeases([box.guest("run-2")], "run-2", "second");
    equal(box.held[0], "run-2");
  });

  it("makes a second run log the holder and wait, and refuses it if the holder stays alive", async () => {
    const said: string[] = [];
    box.hold("run-1", 30);
    const taken = acquireLeases([box.guest("run-2", said)], "run-2", "second");
    const untilTold = setInterval(() => {
      if (said.length > 0) Date.now = () => now() + 60_000;
    }, 20);
    await rejects(taken, {
      name: "Refused",
      message:
        /cannot change a cluster while another run holds its lease.*db-1 is held by: shop\/test: create 3 members, on laptop.*Way forward: wait for that run to finish/,
    }).finally(() => clearInterval(untilTold));
    equal(said.length, 1);
    match(
      said[0]!,
      /held by another run \(shop\/test: create 3 members, on laptop\); its lease expires in (30|29) s unless renewed/,
    );
    equal(box.held[0], "run-1");
  });

  it("expires if its run has died", async () => {
    box.hold("run-1", 1);
    await acquireLeases([box.guest("run-2")], "run-2", "second");
    equal(box.held[0], "run-2");
  });

  it("is renewed while the run is alive", async () => {
    await acquireLeases([box.guest("run-1")], "run-1", "first");
    box.hold("run-1", 3);
    const [, before] = box.held;
    renew();
    await until(() => box.held[1] !== before);
    ok(Number(box.held[1]) > Number(before) + 20);
  });

  it("is neither renewed nor reacquired once lost, even after the other run has ended", async () => {
    const said: string[] = [];
    const guest = box.guest("run-1", said);
    await acquireLeases([guest], "run-1", "first");
    box.hold("run-2", 30);
    await rejects(guest.run("touch /run/changed"), /this run no longer holds the lease/);
    renew();
    await until(() => said.length > 0);
    equal(box.held[0], "run-2");
    box.letGo();
    renew();
    await until(() => said.length > 1);
    deepEqual(box.held, []);
    await rejects(guest.run("touch /run/changed"), /this run no longer holds the lease/);
    match(said[0]!, /lease not renewed: /);
  });

  it("is not removed by the release of a run that has lost it", async () => {
    const held = await acquireLeases([box.guest("run-1")], "run-1", "first");
    box.hold("run-2", 30);
    await held.release();
    equal(box.held[0], "run-2");
  });

  describe("of several guests", () => {
    const [asked, gone]: [string[], string[]] = [[], []];
    let held: Record<string, number>;
    beforeEach(() => {
      asked.length = gone.length = 0;
      held = {};
    });
    /** Returns a fake guest that another run holds for `held[name]` attempts. It fails if that is below -100. */
    const named = (name: string) => ({
      ...box.guest("run-1"),
      name,
      probe: async () => {
        asked.push(name);
        held[name] = (held[name] ?? 0) - 1;
        if (held[name] < -100) throw new Error(`${name} is gone`);
        return held[name] >= 0 ? "1 shop/test: create 3 members" : "";
      },
      run: async () => {
        gone.push(name);
        return "";
      },
    });
    const three = () => ["db-1", "db-2", "db-3"].map(named);

    it("is acquired in parallel", async () => {
      const taken = acquireLeases(three(), "run-1", "first");
      deepEqual(asked, ["db-1", "db-2", "db-3"]);
      await (await taken).release();
      deepEqual(
        [asked, gone],
        [
          ["db-1", "db-2", "db-3"],
          ["db-1", "db-2", "db-3"],
        ],
      );
    });

    it("is released and reacquired in order if another run holds one guest", async () => {
      held = { "db-2": 2 };
      await acquireLeases(three(), "run-1", "first");
      deepEqual(asked, ["db-1", "db-2", "db-3", "db-1", "db-2", "db-2", "db-3"]);
      deepEqual(gone, ["db-1", "db-3"]);
    });

    it("is renewed on acquired guests while another is slow to answer", async () => {
      let answer: (said: string) => void = () => undefined;
      const [first, second] = three() as [ReturnType<typeof named>, ReturnType<typeof named>];
      const taken = acquireLeases(
        [
          first,
          {
            ...second,
            probe: () =>
              new Promise<string>((resolve) => {
                answer = resolve;
              }),
          },
        ],
        "run-1",
        "first",
      );
      await sleep(10);
      renew();
      deepEqual(gone, ["db-1"]);
      answer("");
      await (await taken).release();
      deepEqual(gone, ["db-1", "db-1", "db-2"]);
    });

    it("is released if one guest fails", async () => {
      held = { "db-3": -200 };
      await rejects(acquireLeases(three(), "run-1", "first"), /db-3 is gone/);
      deepEqual(gone, ["db-1", "db-2"]);
    });
  });

  it("is taken by one run at a time", async () => {
    box.hold("run-0", 0);
    const busy = execa("flock", [`${box.folder}/run/datastores/lock`, "sh", "-c", "echo locked; sleep 0.7"]);
    await once(busy.stdout!, "data");
    const taken = acquireLeases([box.guest("run-1")], "run-1", "first");
    await Promise.race([taken, sleep(400)]);
    equal(box.held[0], "run-0");
    await Promise.all([taken, busy]);
    equal(box.held[0], "run-1");
  });

  it("does not interpret its title as shell code", async () => {
    await acquireLeases([box.guest("run-1")], "run-1", "$(touch /run/evil); `id` 'x' \"y\"");
    match(box.held[2]!, /^\$\(touch \/run\/evil\); `id` 'x' "y", on /);
    deepEqual(readdirSync(`${box.folder}/run`), ["datastores"]);
  });
});
