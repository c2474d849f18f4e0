import { deepEqual, equal, match, ok, rejects } from "node:assert/strict";
import { setTimeout as sleep } from "node:timers/promises";
import type { Datastore } from "../../../provider/datastores/datastore";
import type { RunContext } from "../../../provider/member/runContext";
import { defaultStatusModel, readyHostStatus, unreachableStatus } from "../../../provider/member/model";
import type { UnobservedMemberStatus, CommonHostStatus } from "../../../provider/member/status";
import { backupSupport } from "../../../provider/datastores/galera/backup/support";
import { hostRequirements } from "../../../provider/datastores/galera/requirements";
import { optionsSchema, type Options } from "../../../provider/datastores/galera/options";
import { StepFailed } from "../../../provider/errors";
import { approvalRequiredUnlessResuming, approvalNeverRequired } from "../../../provider/planning/approval";
import { sequentialSteps, parallelSteps, type Step } from "../../../provider/planning/step";
import { observeAllMembers, reconcileCluster } from "../../../provider/run/reconcile";
import { cluster } from "../../support/cluster";
import { parseSteps } from "../../support/steps";

type Action = "prepare" | "clean" | "join" | "leave";
type Word = "new" | "prepared" | "in" | "gone" | `unreachable: ${string}`;
type Status =
  | UnobservedMemberStatus
  | ({ is: "down"; data: boolean } & CommonHostStatus)
  | ({ is: "up"; current: boolean; word: Word } & CommonHostStatus);

const sightOf = (word: Word): Status => {
  const why = /^unreachable: (.*)/.exec(word)?.[1];
  return why === undefined ? { is: "up", current: true, ...readyHostStatus, word } : unreachableStatus(why);
};
function wordOf(status: Status) {
  if (status.is === "down") return "prepared";
  return status.is === "up" ? status.word : `${status.is}: ${status.why}`;
}
const wordsOf = (observed: Record<string, Status>) =>
  Object.fromEntries(Object.entries(observed).map(([name, status]) => [name, wordOf(status)]));

/**
 * Returns an in-memory datastore that logs its actions. Members are prepared in parallel and join one at a time.
 * Members that are no longer desired leave.
 */
function memory(start: Record<string, Word>) {
  const observed = structuredClone(start);
  const log: string[] = [];
  const act =
    (what: Action, then: Word) =>
    async (_: RunContext<Options>, { name }: { name: string }) => {
      log.push(`${what} ${name}`);
      await sleep(1);
      await it.beforeEnd(what, name);
      observed[name] = then;
      log.push(`${what} ${name} done`);
    };
  const it = {
    options: {
      schema: optionsSchema,
      passwordArgument: "rootPassword",
      immutable: [],
      withPendingChange: (status) => status,
    },
    requirements: hostRequirements,
    tuning: { profile: () => undefined },
    model: {
      ...defaultStatusModel,
      newServer: sightOf("new"),
      healthy: () => sightOf("in"),
      settle: (assumed) => Object.fromEntries(assumed),
      volatileFields: () => [],
    },
    disruption: { maxUnavailable: () => ({ most: 1, because: "" }) },
    backup: backupSupport,
    cli: { dataDirectory: "/data", report: async () => ({ role: "in", state: "in" }), command: async () => "" },
    beforeEnd: (async () => undefined) as (step: Action, name: string) => Promise<void>,
    observe: async (_, { name }) => {
      log.push(`look at ${name}`);
      if (observed[name] === undefined) throw new Error("no route");
      return sightOf(observed[name]);
    },
    plan: ({ members, forget = [] }, seenNow) => {
      const statuses = wordsOf(seenNow);
      const [wanted, leaving] = [true, false].map((is) =>
        Object.keys(statuses).filter((name) => members.includes(name) === is && !forget.includes(name)),
      ) as [string[], string[]];
      return [
        ...parallelSteps<Action>(
          "clean",
          wanted.filter((name) => statuses[name]!.startsWith("unreachable")),
        ),
        ...parallelSteps<Action>(
          "prepare",
          wanted.filter((name) => statuses[name] === "new"),
        ),
        ...sequentialSteps<Action>(
          "join",
          wanted.filter((name) => statuses[name] !== "in"),
        ),
        ...sequentialSteps<Action>(
          "leave",
          leaving.filter((name) => statuses[name] !== "gone"),
        ),
      ];
    },
    addOns: {} as never,
    actions: {
      handlers: {
        prepare: act("prepare", "prepared"),
        clean: act("clean", "new"),
        join: act("join", "in"),
        leave: act("leave", "gone"),
      },
      approval: {
        prepare: approvalNeverRequired,
        join: approvalNeverRequired,
        clean: approvalRequiredUnlessResuming,
        leave: approvalRequiredUnlessResuming,
      },
    },
  } satisfies Datastore<Options, Status, Action> & { beforeEnd: object };
  return { it, log, seen: observed };
}

const members = ["db-1", "db-2", "db-3"];
const guest = () => Promise.reject(new Error("no guest"));
const three = cluster(members, {}, guest);
/** Four members, of which the last is leaving. */
const four = cluster(members, {}, guest, ["db-4"]);
const looks = members.map((name) => `look at ${name}`);

describe("reconcile", () => {
  const said: string[] = [];
  const run = async (it: Datastore<Options, Status, Action>, forecast: string[] = [], on = three) =>
    wordsOf(
      await reconcileCluster(it, on, { steps: parseSteps(...forecast), resuming: false }, (line) => said.push(line)),
    );
  beforeEach(() => {
    said.length = 0;
  });

  it("observes, runs the steps in order, and observes again", async () => {
    const { it, log } = memory({ "db-1": "in", "db-2": "new", "db-3": "new" });
    deepEqual(await run(it), { "db-1": "in", "db-2": "in", "db-3": "in" });
    deepEqual(log, [
      ...looks,
      "prepare db-2",
      "prepare db-3",
      "prepare db-2 done",
      "prepare db-3 done",
      "join db-2",
      "join db-2 done",
      "join db-3",
      "join db-3 done",
      ...looks,
    ]);
  });

  it("runs a step on its members in parallel", async () => {
    const { it, log } = memory({ "db-1": "new", "db-2": "new", "db-3": "new" });
    let inside = 0;
    it.beforeEnd = async (step) => {
      if (step !== "prepare") return;
      inside += 1;
      for (let waited = 0; inside < 3 && waited < 100; waited++) await sleep(5);
      equal(inside, 3);
    };
    await run(it);
    deepEqual(log.slice(3, 6), ["prepare db-1", "prepare db-2", "prepare db-3"]);
  });

  it("does and logs nothing for an empty plan", async () => {
    const { it, log } = memory({ "db-1": "in", "db-2": "in", "db-3": "in" });
    deepEqual(await run(it), { "db-1": "in", "db-2": "in", "db-3": "in" });
    deepEqual(log, looks);
    deepEqual(said, []);
  });

  it("logs the plan, and each step with its position and duration", async () => {
    await run(memory({ "db-1": "in", "db-2": "in", "db-3": "new" }).it);
    deepEqual(
      said.map((line) => line.replace(/\d+\.\d s$/, "N s")),
      [
        "plan: prepare db-3; join db-3",
        "step 1/2 prepare db-3",
        "step 1/2 prepare db-3: done in N s",
        "step 2/2 join db-3",
        "step 2/2 join db-3: done in N s",
      ],
    );
  });

  it("stops at the first failed step, lets its other members finish, and reports every failure", async () => {
    const { it, log } = memory({ "db-1": "new", "db-2": "new", "db-3": "new" });
    it.beforeEnd = async (_, name) => {
      if (name !== "db-2") throw new Error(`no disk on ${name}`);
    };
    await rejects(run(it), (error: AggregateError) => {
      ok(error.errors.every((each) => each instanceof StepFailed));
      deepEqual(
        error.errors.map(({ message }: Error) => message),
        ["prepare db-1: no disk on db-1", "prepare db-3: no disk on db-3"],
      );
      return true;
    });
    deepEqual(log.slice(3), ["prepare db-1", "prepare db-2", "prepare db-3", "prepare db-2 done"]);
  });

  it("marks a member as unreachable if observing it fails, and still observes the others", async () => {
    const { it } = memory({ "db-1": "in", "db-3": "in" });
    deepEqual(wordsOf(await observeAllMembers<Options, Status, Action>(it, three)), {
      "db-1": "in",
      "db-2": "unreachable: no route",
      "db-3": "in",
    });
  });

  it("refuses an unapproved disruptive step before any change, and shows both plans", async () => {
    const { it, log } = memory({ "db-1": "in", "db-3": "new" });
    await rejects(run(it, ["clean db-1", "join db-2"]), ({ name, message }: Error) => {
      equal(name, "Refused");
      match(
        message,
        /did not list: clean db-2\. Seen: the preview listed \[clean db-1; join db-2\], but the members now need \[clean db-2; prepare db-3; join db-2; join db-3\]/,
      );
      match(message, /Way forward: run `pulumi refresh`/);
      return true;
    });
    deepEqual(log, looks);
  });

  it("runs an approved disruptive step, and unlisted steps that need no approval", async () => {
    const { it } = memory({ "db-1": "in", "db-3": "new" });
    it.actions.handlers.clean = async () => undefined;
    await run(it, ["clean db-2"]).catch(() => undefined);
    ok(said.includes("step 2/4 prepare db-3"), said.join());
  });

  it("observes a leaving member and removes it", async () => {
    const { it, log } = memory({ "db-1": "in", "db-2": "in", "db-3": "in", "db-4": "in" });
    deepEqual(await run(it, ["leave db-4"], four), { "db-1": "in", "db-2": "in", "db-3": "in", "db-4": "gone" });
    deepEqual(log, [...looks, "look at db-4", "leave db-4", "leave db-4 done", ...looks, "look at db-4"]);
  });

  it("does not remove a member that the preview did not list", async () => {
    const { it, log } = memory({ "db-1": "in", "db-2": "in", "db-3": "in", "db-4": "in" });
    await rejects(run(it, ["leave db-3"], four), /now need \[leave db-4\]/);
    deepEqual(log, [...looks, "look at db-4"]);
  });

  it("passes `forget` to the planner", async () => {
    const { it, log } = memory({ "db-1": "in", "db-2": "in", "db-3": "in" });
    await run(it, [], { ...four, spec: { ...four.spec, forget: ["db-4"] } });
    deepEqual(log, [...looks, "look at db-4"]);
  });

  describe("over several rounds", () => {
    const prepared = { "db-1": "prepared", "db-2": "prepared", "db-3": "prepared" } as const;

    it("replans from a new observation until nothing is left to do", async () => {
      const { it, log } = memory(prepared);
      deepEqual(await run({ ...it, plan: (spec, observed) => it.plan(spec, observed).slice(0, 1) }), {
        "db-1": "in",
        "db-2": "in",
        "db-3": "in",
      });
      deepEqual(log, members.flatMap((name) => [...looks, `join ${name}`, `join ${name} done`]).concat(looks));
      deepEqual(
        said.filter((line) => line.startsWith("plan")),
        members.map((name) => `plan: join ${name}`),
      );
    });

    it("runs the preflight checks once, in the first round that has new hosts", async () => {
      const { it, seen: observed } = memory(prepared);
      // From the second round on, the member that joins next shows a new host.
      const observe: typeof it.observe = async (cluster, member) =>
        observed["db-1"] === "in" && member.name === members.find((name) => observed[name] !== "in")
          ? defaultStatusModel.newServer
          : it.observe(cluster, member);
      await run({ ...it, observe, plan: (spec, observed) => it.plan(spec, observed).slice(0, 1) });
      deepEqual(
        said.filter((line) => /^(plan|warning)/.test(line)),
        [
          "plan: join db-1",
          "plan: join db-2",
          ...members.map((name) => `warning: cannot run the preflight checks on ${name}: no guest`),
          "plan: join db-3",
        ],
      );
    });

    it("refuses a later plan that has an unapproved disruptive step", async () => {
      const { it, log, seen: observed } = memory({ "db-1": "in", "db-2": "in", "db-3": "prepared" });
      it.beforeEnd = async () => {
        observed["db-1"] = "unreachable: cut";
      };
      await rejects(run(it), { name: "Refused", message: /now need \[clean db-1; join db-1\]/ });
      deepEqual(
        log.filter((line) => line.startsWith("clean")),
        [],
      );
    });

    it("gives up after three plans, and lists the remaining steps", async () => {
      const { it, log, seen: observed } = memory(prepared);
      it.beforeEnd = async () => {
        observed["db-1"] = "prepared";
      };
      it.actions.handlers.join = async () => {
        log.push("join");
      };
      await rejects(
        run(it),
        /^Error: the cluster did not converge after 3 plans\. Remaining steps: join db-1; join db-2; join db-3\. Run `pulumi up` again$/,
      );
      equal(log.filter((line) => line === "join").length, 9);
    });
  });

  it("logs a step without members, but does not run it", async () => {
    const { it, log } = memory({ "db-1": "in", "db-2": "in", "db-3": "prepared" });
    const thenClean = (steps: Step<Action>[]) => (steps.length > 0 ? [...steps, { do: "clean" as const, on: [] }] : []);
    await run({ ...it, plan: (spec, observed) => thenClean(it.plan(spec, observed)) }, ["clean"]);
    equal(said[0], "plan: join db-3; clean");
    deepEqual(
      log.filter((line) => line.includes("clean")),
      [],
    );
  });

  it("changes nothing if the planner refuses", async () => {
    const { it, log } = memory({ "db-1": "new", "db-2": "new", "db-3": "new" });
    await rejects(
      run({
        ...it,
        plan: () => {
          throw new Error("refused");
        },
      }),
      /^Error: refused$/,
    );
    deepEqual(log, looks);
  });
});
