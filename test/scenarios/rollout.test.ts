import { deepEqual, equal, match, ok } from "node:assert/strict";
import fc from "fast-check";
import { plan as planGalera } from "../../provider/datastores/galera/plan";
import { planClusterChanges as planRedis } from "../../provider/datastores/redis/plan";
import { hasJoinedCluster, shardOf, type Status } from "../../provider/datastores/redis/status";
import { check, diff, update } from "../../provider/lifecycle";
import { describeSteps as lines, type Step } from "../../provider/planning/step";
import {
  omitDeferredServerChanges,
  membersWaitingForCanary,
  takesMemberOutOfService,
  hideChangesWaitingForCanary,
} from "../../provider/planning/rollout";
import { fast } from "../support/clock";
import { under } from "../support/cluster";
import {
  after as afterGalera,
  all,
  named as namedGalera,
  sight,
  type Seen as SeenGalera,
} from "../provider/datastores/galera/model";
import {
  after as afterRedis,
  named as namedRedis,
  outage,
  running,
  type Seen as SeenRedis,
} from "../provider/datastores/redis/model";
import { known, news, of } from "../support/document";
import { Fleet } from "../support/fleet";

const members = known.members.map(({ name }) => name);
const canary = {
  ...known,
  rollout: { canary: true },
  options: { vendor: "mariadb", configuration: { max_connections: 500, performance_schema: "ON" } },
};
const stored = (observed: SeenGalera, document: object = known) => ({
  ...known,
  ...document,
  stateVersion: 1 as const,
  status: "ready" as const,
  known: known.members,
  seen: observed,
  unreached: [] as string[],
  pins: {},
});

describe("a rollout with a canary", () => {
  let fleet: Fleet;
  beforeEach(() => {
    fleet = new Fleet({});
  });
  afterEach(() => fleet.end());

  const said = async (olds: object, news: object) => {
    fleet.printed.length = 0;
    const answer = await diff("orders", olds as never, news as never);
    return { answer, printed: fleet.printed.map((line) => line.replace("[orders] ", "")) };
  };

  it("changes one member, lists the deferred ones, and changes those in the next run", async () => {
    const before = stored(all(members, "synced"));
    deepEqual((await said(before, canary)).printed, [
      "configure orders-3 (performance_schema at a restart)",
      "restart orders-3",
      "verify orders-1 orders-2 orders-3",
      "canary: the next run changes orders-1 orders-2",
    ]);

    fleet.seen = { ...all(members, "synced,unconfigured,old"), "orders-1": sight("synced,unconfigured,old,writer", 3) };
    const { outs } = await update("orders", before as never, canary as never);
    deepEqual(
      fleet.done.filter((line) => !line.startsWith("verify")),
      ["configure orders-3", "restart orders-3"],
    );
    ok(
      fleet.printed.some((line) =>
        line.endsWith("the canary is healthy; the next `pulumi up` updates orders-1, orders-2"),
      ),
      fleet.printed.join("\n"),
    );
    equal(outs!.status, "ready");

    const next = await said(outs!, canary);
    deepEqual(next, {
      answer: { changes: true },
      printed: [
        "configure orders-1 orders-2",
        "restart orders-1",
        "restart orders-2",
        "verify orders-1 orders-2 orders-3",
      ],
    });
    fleet.done.length = 0;
    const { outs: then } = await update("orders", outs as never, canary as never);
    deepEqual(
      fleet.done.filter((line) => line.startsWith("restart")),
      ["restart orders-2", "restart orders-1"],
    );
    deepEqual(await said(then!, canary), { answer: {}, printed: [] });
  });

  it("defers no certificate change, because all members must trust the next signer", async () => {
    const { printed } = await said(stored(all(members, "synced")), {
      ...canary,
      options: known.options,
      authorities: ["1", "2"],
    });
    deepEqual(printed, [
      "configure orders-1 orders-2 orders-3 (trusts authorities 1, 2)",
      "verify orders-1 orders-2 orders-3",
    ]);
  });

  it("is skipped while a member is down, and that member rejoins", async () => {
    const sick = stored({ ...all(members, "synced/2,unconfigured,old"), "orders-1": sight("whole:9", 3) }, canary);
    const { printed } = await said(sick, { ...canary, options: known.options });
    deepEqual(
      printed.filter((line) => /^(join|restart|canary)/.test(line)),
      [
        "join orders-1",
        "restart orders-2",
        "restart orders-3",
        "canary: skipped, because members are joining, leaving or unhealthy",
      ],
    );
  });

  it("defers no password change, even together with a settings change", () => {
    for (const change of [{ secured: false }, { secured: false, configured: false }]) {
      const names = namedRedis(3, 0);
      const observed = running(3, 0);
      for (const each of Object.values(observed)) Object.assign(each, change);
      const back = membersWaitingForCanary(names, observed);
      deepEqual(back, "configured" in change ? ["db-1-1", "db-2-1"] : []);
      deepEqual(
        lines(planRedis({ members: names }, hideChangesWaitingForCanary(back, observed as Record<string, never>))),
        [
          ...("configured" in change ? ["configure db-3-1"] : []),
          `secure ${names.join(" ")}`,
          `verify ${names.join(" ")}`,
        ],
      );
    }
  });

  it("upgrades only the canary, as previewed", () => {
    const [image, version] = ["debian-13", "11.8"];
    const pending = { resize: {}, rebuild: Object.fromEntries(members.map((name) => [name, image])) };
    const observed = all(members, "synced,is=10.11");
    const back = membersWaitingForCanary(members, observed, pending);
    deepEqual(back, ["orders-1", "orders-2"]);
    const planned = (observed: SeenGalera) =>
      lines(
        planGalera(
          { members, version, pending: omitDeferredServerChanges(back, pending) },
          hideChangesWaitingForCanary(back, observed),
        ),
      );
    deepEqual(
      planned(observed).map((line) => line.split(" ").slice(0, 2).join(" ")),
      ["rebuild", "install", "mount", "configure", "join", "upgrade"]
        .map((act) => `${act} orders-3`)
        .concat("verify orders-1"),
    );
    deepEqual(planned(under(version, observed)), planned(observed));
  });

  it("pauses between restarts for `pauseSeconds`", () =>
    fast(async () => {
      fleet.seen = all(members, "synced,unconfigured,old");
      const began = Date.now();
      await update(
        "orders",
        stored(all(members, "synced")) as never,
        { ...canary, rollout: { pauseSeconds: 60 } } as never,
      );
      ok(Date.now() - began >= 120_000);
      equal(fleet.printed.filter((line) => line.includes("pausing for 60 s (rollout.pauseSeconds)")).length, 2);
    }));

  it("does not pause before restarting an unresponsive member", () =>
    fast(async () => {
      fleet.seen = all(members, "silent,unconfigured");
      await update(
        "orders",
        stored(all(members, "silent"), canary) as never,
        { ...known, rollout: { pauseSeconds: 3600 } } as never,
      );
      ok(
        fleet.done.includes("restart orders-2") && !fleet.printed.some((line) => line.includes("pausing for")),
        fleet.printed.join("\n"),
      );
    }));

  it("defers no member if nothing changes or members are joining", () => {
    const galera = (words: string[]) => {
      const observed = Object.fromEntries(words.map((word, index) => [`db-${index + 1}`, sight(word, words.length)]));
      return membersWaitingForCanary(Object.keys(observed), observed);
    };
    deepEqual(galera(["synced", "synced", "synced"]), []);
    deepEqual(galera(["synced/2,old", "synced/2,old", "blank"]), []);
    deepEqual(galera(["synced,old", "synced,old", "synced"]), []);
    deepEqual(galera(["synced,old", "synced,old", "synced,old"]), ["db-1", "db-2"]);
    deepEqual(galera(["synced,unconfigured", "synced,unconfigured", "synced,unconfigured"]), ["db-1", "db-2"]);
  });

  it("changes one Galera or Redis member first and the rest in the second run, whatever their roles", () =>
    fc.assert(
      fc.property(
        fc.integer({ min: 2, max: 5 }),
        fc.nat(4),
        fc.record({ shards: fc.integer({ min: 3, max: 4 }), replicas: fc.integer({ min: 0, max: 2 }) }),
        fc.array(fc.nat(5), { minLength: 5, maxLength: 5 }),
        fc.boolean(),
        (count, writer, { shards, replicas }, dealt, live) => {
          const walk = <Seen extends SeenGalera | SeenRedis>(
            names: string[],
            start: Seen,
            plan: (observed: Seen) => ReturnType<typeof planGalera>,
            after: (observed: Seen, step: ReturnType<typeof planGalera>[number]) => Seen,
          ) => {
            const run = (observed: Seen): [Seen, string[]] => {
              const back = membersWaitingForCanary(names, observed);
              const steps = plan(hideChangesWaitingForCanary(back, observed as Record<string, never>) as Seen).filter(
                ({ on }) => on.length > 0,
              );
              return [
                steps.reduce((now, step) => after(now, step), observed),
                [
                  ...new Set(
                    steps.filter((step) => ["configure", "restart"].includes(step.do)).flatMap(({ on }) => on),
                  ),
                ],
              ];
            };
            const [then, first] = run(start);
            const [end, second] = run(then);
            equal(first.length, 1);
            deepEqual([...first, ...second].sort(), [...names].sort());
            deepEqual(lines(plan(end)), []);
          };
          const old = live ? "" : ",old";
          const galera = Object.fromEntries(
            namedGalera(count).map((name, index) => [
              name,
              sight(`synced,unconfigured${old}${index === writer ? ",writer" : ""}`, count),
            ]),
          );
          walk(
            namedGalera(count),
            galera,
            (observed) => planGalera({ members: namedGalera(count) }, observed),
            afterGalera,
          );
          const names = namedRedis(shards, replicas);
          const redis = running(shards, replicas, (shard) => dealt[shard]!);
          for (const each of Object.values(redis)) Object.assign(each, { configured: false, current: live });
          walk(
            names,
            redis,
            (observed) => planRedis({ members: names }, observed) as never,
            (observed, step) => afterRedis(observed, step, names),
          );
        },
      ),
      { numRuns: 300 },
    ));
});

describe("a rollout with maxUnavailable", () => {
  let fleet: Fleet;
  beforeEach(() => {
    fleet = new Fleet({});
  });
  afterEach(() => fleet.end());

  const failuresOf = async (members: number, maxUnavailable: number) =>
    (
      await check(undefined, {
        ...of(...Array.from({ length: members }, (_, index) => index + 1)),
        rollout: { maxUnavailable },
      })
    ).failures!.map(({ reason }) => reason);

  it("is refused if one more failure would lose the majority, and the refusal gives the limit", async () => {
    deepEqual(await failuresOf(7, 2), []);
    deepEqual(await failuresOf(5, 2), [
      "rollout: maxUnavailable must be at most 1, but is 2: a majority of the 5 members must remain even if one more fails. A limit of 2 needs at least 7 members",
    ]);
    match((await failuresOf(7, 3))[0]!, /at most 2, but is 3: .*\. A limit of 3 needs at least 9 members$/);
    const redis = async (shards: number, replicas: number, maxUnavailable: number) =>
      (
        await check(undefined, {
          ...news,
          datastore: "redis",
          options: { vendor: "redis", persistence: "every-second", configuration: {} },
          members: namedRedis(shards, replicas).map((name) => ({ ...known.members[0]!, name })),
          rollout: { maxUnavailable },
        })
      ).failures!.map(({ reason }) => reason);
    deepEqual(await redis(3, 1, 3), []);
    deepEqual(await redis(3, 1, 4), [
      "rollout: maxUnavailable must be at most 3, but is 4: only one member of each shard may be unavailable",
    ]);
    deepEqual(await redis(6, 0, 2), [
      "rollout: maxUnavailable must be at most 1, but is 2: a majority of the 6 primaries without replicas must remain even if one more fails. A limit of 2 needs at least 7 primaries without replicas",
    ]);
  });

  type Walk<Seen extends Record<string, { is: string }>> = {
    names: string[];
    seen: Seen;
    pending: { resize: Record<string, string>; rebuild: Record<string, string> };
    plan(observed: Seen, pending: Walk<Seen>["pending"]): Step[];
    after(observed: Seen, step: Step): Seen;
    stopped(observed: Seen, on: string[]): Seen;
    bearable(observed: Seen, away: string[]): void;
  };
  /**
   * Runs the plan up to an interrupted step that stopped some members, then plans again and finishes. Returns the
   * largest number of members that were unavailable at once.
   */
  const walked = <Seen extends Record<string, { is: string }>>(
    { names, seen: observed, pending, plan, after, stopped, bearable }: Walk<Seen>,
    at: number,
    some: number,
  ): number => {
    const left = structuredClone(pending);
    let [now, most] = [observed, 0];
    const does = (step: Step) => {
      const away = [
        ...new Set([
          ...names.filter((name) => now[name]!.is !== "up"),
          ...(takesMemberOutOfService(step) ? step.on : []),
        ]),
      ];
      if (takesMemberOutOfService(step)) {
        bearable(now, away);
        most = Math.max(most, away.length);
      }
      if (step.do === "resize" || step.do === "rebuild") for (const name of step.on) delete left[step.do][name];
      now = after(now, step);
    };
    const steps = plan(now, left).filter(({ on }) => on.length > 0);
    const cut = at % (steps.length + 1);
    steps.slice(0, cut).forEach(does);
    const step = steps[cut];
    if (step && takesMemberOutOfService(step))
      now = stopped(
        now,
        step.on.filter((_, index) => some & (1 << index)),
      );
    for (let round = 0; round < 3; round++)
      plan(now, left)
        .filter(({ on }) => on.length > 0)
        .forEach(does);
    deepEqual(
      [left, lines(plan(now, left)), names.filter((name) => now[name]!.is !== "up")],
      [{ resize: {}, rebuild: {} }, [], []],
    );
    return most;
  };
  const given = (names: string[], bits: number, what: string) =>
    Object.fromEntries(names.filter((_, index) => bits & (1 << (index % 30))).map((name) => [name, what]));
  const changes = fc.record({ resize: fc.nat(), rebuild: fc.oneof(fc.constant(0), fc.nat()), old: fc.boolean() });

  it("keeps Galera within the limit and its quorum, joins one member at a time, and resumes after any interruption", () => {
    let parallelRuns = 0;
    fc.assert(
      fc.property(
        fc.integer({ min: 3, max: 11 }),
        fc.integer({ min: 1, max: 5 }),
        changes,
        fc.nat(),
        fc.nat(),
        (count, allowed, { resize, rebuild, old }, at, some) => {
          const names = namedGalera(count);
          parallelRuns += Number(
            walked<SeenGalera>(
              {
                names,
                seen: all(names, old ? "synced,old,unconfigured" : "synced"),
                pending: { resize: given(names, resize, "large"), rebuild: given(names, rebuild, "debian-13") },
                plan: (observed, pending) => planGalera({ members: names, pending, maxUnavailable: allowed }, observed),
                after: (observed, step) => {
                  if (step.do === "join") equal(step.on.length, 1);
                  return afterGalera(observed, step);
                },
                stopped: (observed, on) => afterGalera(observed, { do: "stop", on }),
                bearable: (_, away) => {
                  ok(away.length <= allowed, `${away.length} are away`);
                  if (away.length > 1) ok(count - away.length - 1 > count / 2, `${away.length} of ${count} are away`);
                },
              },
              at,
              some,
            ) > 1,
          );
        },
      ),
      { numRuns: 300 },
    );
    ok(parallelRuns > 40, `${parallelRuns} were side by side`);
  });

  it("stops at most one Redis member per shard and no primary with replicas, and resumes after any interruption", () => {
    let parallelRuns = 0;
    fc.assert(
      fc.property(
        fc.integer({ min: 3, max: 8 }),
        fc.integer({ min: 0, max: 2 }),
        fc.array(fc.nat(5), { minLength: 8, maxLength: 8 }),
        fc.integer({ min: 1, max: 8 }),
        changes,
        fc.nat(),
        fc.nat(),
        (shards, replicas, dealt, allowed, { resize, rebuild, old }, at, some) => {
          const names = namedRedis(shards, replicas);
          const observed = running(shards, replicas, (shard) => dealt[shard - 1]!);
          for (const each of Object.values(observed))
            if (old) Object.assign(each, { configured: false, current: false });
          parallelRuns += Number(
            walked<SeenRedis>(
              {
                names,
                seen: observed,
                pending: { resize: given(names, resize, "large"), rebuild: given(names, rebuild, "debian-13") },
                plan: (now, pending) => planRedis({ members: names, pending, maxUnavailable: allowed }, now),
                after: (now, step) => {
                  if (step.do === "promote") equal(step.on.length, 1);
                  return afterRedis(now, step, names);
                },
                stopped: (now, on) => outage(now, on),
                bearable: (now, away) => {
                  ok(away.length <= allowed);
                  equal(new Set(away.map(shardOf)).size, away.length, `${away.join()} are away`);
                  const primaries = Object.entries(now)
                    .filter(
                      ([, status]) => hasJoinedCluster(status) && (status as Status & { slots: string }).slots !== "",
                    )
                    .map(([name]) => name);
                  const gone = primaries.filter((name) => away.includes(name));
                  if (replicas > 0) deepEqual(gone, []);
                  else if (gone.length > 1)
                    ok(shards - gone.length - 1 > shards / 2, `${gone.length} of ${shards} primaries are away`);
                },
              },
              at,
              some,
            ) > 1,
          );
        },
      ),
      { numRuns: 150 },
    );
    ok(parallelRuns > 15, `${parallelRuns} were side by side`);
  });
});
