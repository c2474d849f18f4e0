import { deepEqual, equal } from "node:assert/strict";
import { cassandra } from "../../../../provider/datastores/cassandra";
import type { Options } from "../../../../provider/datastores/cassandra/options";
import { describeSteps as lines } from "../../../../provider/planning/step";
import { named, running, type Seen } from "./model";

const options = (some: object = {}): Options =>
  cassandra.options.schema.parse({ racks: ["az1", "az2", "az3"], ...some });

describe("cassandra: the preview of changed arguments", () => {
  const members = named(3);
  /** Returns the plan after a change of options, members or password. */
  const planned = (was: Options, wanted: Options, more: object = {}): string[] => {
    const change = { members: false, options: { was, wanted }, ...more };
    const observed = Object.entries(running(members)).map(([name, status]) => [
      name,
      cassandra.options.withPendingChange(status, change),
    ]);
    return lines(cassandra.plan({ members }, Object.fromEntries(observed) as Seen));
  };
  const restarts = [...members.map((name) => `restart ${name}`), "verify db-1 db-2 db-3"];

  it("is empty if nothing changes", () => deepEqual(planned(options(), options()), []));

  it("restarts members for changed settings or heap, and names the settings", () => {
    const wanted = options({ configuration: { concurrent_reads: 64, commitlog_total_space: "2GiB" }, heap: "2G" });
    deepEqual(planned(options(), wanted), [
      "configure db-1 db-2 db-3 (commitlog_total_space at a restart, concurrent_reads at a restart, heap at a restart)",
      ...restarts,
    ]);
  });

  it("has no restart for a runtime setting whose value `nodetool` can apply", () => {
    const was = options({ configuration: { compaction_throughput: "16MiB/s" } });
    const configured = (words: string) => [`configure db-1 db-2 db-3 (${words})`];
    const verified = "verify db-1 db-2 db-3";
    const wanted = options({ configuration: { compaction_throughput: "32MiB/s", read_request_timeout: "8s" } });
    deepEqual(planned(was, wanted), [...configured("compaction_throughput live, read_request_timeout live"), verified]);
    deepEqual(planned(was, options()), [...configured("compaction_throughput live"), verified]);
    deepEqual(planned(was, options({ configuration: { compaction_throughput: "500KiB/s" } })), [
      ...configured("compaction_throughput at a restart"),
      ...restarts,
    ]);
  });

  it("restarts members if `restartTrigger` or `upgradeTrigger` changes", () => {
    for (const trigger of ["restartTrigger", "upgradeTrigger"])
      deepEqual(planned(options(), options({ [trigger]: "1" })), [
        `configure db-1 db-2 db-3 (${trigger} at a restart)`,
        ...restarts,
      ]);
  });

  it("has no restart if the members or the password change", () => {
    deepEqual(planned(options(), options(), { members: true }), ["configure db-1 db-2 db-3", "verify db-1 db-2 db-3"]);
    deepEqual(planned(options(), options(), { passwords: "another password" }), [
      "secure db-1 (another password)",
      "verify db-1 db-2 db-3",
    ]);
  });

  it("leaves the status of an unreachable member unchanged", () => {
    const unseen = { is: "unreachable", why: "timed out" } as const;
    equal(cassandra.options.withPendingChange(unseen, { members: true }), unseen);
  });
});
