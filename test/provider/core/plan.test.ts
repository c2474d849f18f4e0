import { deepEqual } from "node:assert/strict";
import { buildDesiredState } from "../../../provider/core/desired";
import { planCluster } from "../../../provider/core/plan";
import { galera } from "../../../provider/datastores/galera";
import { describeSteps as lines } from "../../../provider/planning/step";
import { all } from "../datastores/galera/model";

const names = ["db-1", "db-2", "db-3"];
const members = names.map((name) => ({ name, address: "", server: "", volume: "" }));
const options = galera.options.schema.parse({ vendor: "mariadb" });
const withCanary = buildDesiredState({ members, options, rollout: { canary: true } });
const outdated = all(names, "synced,old");

function restarts(...args: Parameters<typeof planCluster<typeof options, (typeof outdated)[string], string>>) {
  const { steps, deferred } = planCluster(...args);
  return { restarted: lines(steps.filter((step) => step.do === "restart")).sort(), deferred };
}

describe("planCluster", () => {
  it("restarts every member without a canary", () =>
    deepEqual(restarts(galera, buildDesiredState({ members, options }), outdated), {
      restarted: names.map((name) => `restart ${name}`),
      deferred: [],
    }));

  it("restarts only the last member with a canary", () =>
    deepEqual(restarts(galera, withCanary, outdated), { restarted: ["restart db-3"], deferred: ["db-1", "db-2"] }));

  const afterCanary = { ...outdated, "db-3": all(names, "synced")["db-3"]! };

  it("keeps the other members deferred for the rest of the run, and when it is resumed", () => {
    for (const rollout of [{ deferred: ["db-1", "db-2"] }, { resuming: true }])
      deepEqual(restarts(galera, withCanary, afterCanary, rollout), { restarted: [], deferred: ["db-1", "db-2"] });
  });

  it("restarts the other members in the next run", () =>
    deepEqual(restarts(galera, withCanary, afterCanary), {
      restarted: ["restart db-1", "restart db-2"],
      deferred: [],
    }));

  it("upgrades only the last member with a canary, on the same image too", () => {
    const onOlderVersion = Object.fromEntries(
      Object.entries(all(names, "synced")).map(([name, status]) => [name, { ...status, version: "8.0" }]),
    );
    const { steps } = planCluster(galera, { ...withCanary, vendor: "percona", version: "8.4" }, onOlderVersion);
    deepEqual(
      steps.filter((step) => step.do === "shutdown").flatMap(({ on }) => on),
      ["db-3"],
    );
  });

  it("passes the options to the planner", () => {
    const received: unknown[] = [];
    planCluster({ plan: (desired) => (received.push(desired.options), []) }, withCanary, outdated);
    deepEqual(received, [options]);
  });
});
