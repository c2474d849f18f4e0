import { deepEqual, equal, match, ok, rejects } from "node:assert/strict";
import { waitUntil } from "../../provider/waiting";
import { fast } from "../support/clock";

describe("eventually", () => {
  const now = Date.now;
  afterEach(() => {
    Date.now = now;
  });
  /** Returns a check that gives these answers in order, and advances the clock by `seconds` on each call. */
  const answers = (list: (true | string)[], seconds = 0) => {
    let count = 0;
    const start = now();
    Date.now = () => start + count * seconds * 1000;
    return { check: async () => list[Math.min(count++, list.length - 1)]!, looks: () => count };
  };

  it("ends when the check holds", async () => {
    const { check, looks } = answers(["no", "no", true]);
    await waitUntil("peace", { seconds: 60, every: 1 }, check);
    equal(looks(), 3);
  });

  it("requires `steady` consecutive successes", async () => {
    const { check, looks } = answers([true, true, "flapped", true, true, true, "never asked"]);
    await waitUntil("peace", { seconds: 60, every: 1, steady: 3 }, check);
    equal(looks(), 6);
  });

  it("fails at the deadline with the description, the duration and the last result", async () => {
    const { check, looks } = answers(["first", "second", "third", "fourth"], 10);
    await rejects(waitUntil("peace", { seconds: 30, every: 1 }, check), {
      name: "TimedOut",
      message: "waited 30 s for peace; last seen: third",
    });
    equal(looks(), 3);
  });

  it("times out on a flapping check", async () => {
    const { check } = answers([true, "flapped", true, "flapped", true, "flapped"], 10);
    await rejects(waitUntil("peace", { seconds: 30, every: 1, steady: 2 }, check), { name: "TimedOut" });
  });

  it("logs the description and the last result about every ten seconds", async () => {
    const said: string[] = [];
    const { check } = answers([...Array.from({ length: 9 }, (_, index) => `look ${index + 1}`), true], 4);
    await waitUntil("peace", { seconds: 600, every: 1, log: (line) => said.push(line) }, check);
    deepEqual(said, [
      "waiting for peace: look 3 (12 s)",
      "waiting for peace: look 6 (24 s)",
      "waiting for peace: look 9 (36 s)",
    ]);
  });

  it("keeps waiting while there is progress", async () => {
    const { check, looks } = answers([...Array.from({ length: 50 }, () => "no"), true], 20);
    let received = 0;
    await waitUntil("peace", { seconds: 60, every: 1, progress: async () => ({ "MiB received": received++ }) }, check);
    equal(looks(), 51);
  });

  it("times out when progress stalls, and reports how far it got", async () => {
    const { check } = answers(["no"], 20);
    const course = [1, 2, 3, 4, 5];
    await rejects(
      waitUntil(
        "peace",
        { seconds: 60, every: 1, progress: async () => ({ "MiB received": course.shift() ?? 5 }) },
        check,
      ),
      {
        name: "TimedOut",
        message: /^waited \d{3} s for peace; last seen: no, 5 MiB received, with no progress for 60 s$/,
      },
    );
  });

  it("times out if the work keeps restarting without getting further", async () => {
    const { check } = answers(["no"], 20);
    let looks = 0;
    await rejects(
      waitUntil("peace", { seconds: 100, every: 1, progress: async () => ({ "MiB received": looks++ % 4 }) }, check),
      { name: "TimedOut", message: /3 MiB received, with no progress for 100 s$/ },
    );
  });

  it("polls five times a second at first, then once a second, and quickly again to confirm `steady`", async () => {
    const looks: number[] = [];
    await fast(async () => {
      const began = Date.now();
      await waitUntil("peace", { seconds: 60, steady: 3 }, async () => {
        looks.push(Date.now() - began);
        return Date.now() - began >= 20_000 || "war";
      });
    });
    const pauses = looks.slice(1).map((time, index) => time - looks[index]!);
    deepEqual([pauses[0], pauses.at(-3), pauses.at(-1)], [200, 1000, 200]);
    ok(looks.length < 45, `${looks.length} looks`);
  });

  it("fails immediately if the check throws", async () => {
    let looks = 0;
    await rejects(
      waitUntil("peace", { seconds: 60, every: 1 }, async () => {
        looks += 1;
        throw new Error("war");
      }),
      (error: Error) => {
        match(error.message, /^war$/);
        return true;
      },
    );
    equal(looks, 1);
  });
});
