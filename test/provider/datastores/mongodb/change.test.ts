import { deepEqual, equal, ok } from "node:assert/strict";
import { statusWithPendingChange } from "../../../../provider/datastores/mongodb/change";
import { hostRequirements } from "../../../../provider/datastores/mongodb/requirements";
import { optionsSchema as schema, type Options } from "../../../../provider/datastores/mongodb/options";
import { planClusterChanges } from "../../../../provider/datastores/mongodb/plan";
import { describeSteps as lines } from "../../../../provider/planning/step";
import { named, running } from "./model";
import type { Seen } from "./server";

const options = (some: object = {}): Options => schema.parse(some);
const members = named({ shards: 1, members: 1, config: 1, routers: 1 });

/** Returns the plan after a change of options or password. */
function planned(wanted: Options, more: object = {}): string[] {
  const change = { members: false, options: { was: options(), wanted }, ...more };
  const observed = Object.entries(running(members)).map(([name, status]) => [
    name,
    statusWithPendingChange(status, change),
  ]);
  return lines(planClusterChanges({ members }, Object.fromEntries(observed) as Seen)).slice(0, -1);
}

describe("mongodb: the preview of changed arguments", () => {
  it("is empty if nothing changes", () => deepEqual(planned(options()), []));

  it("restarts only the members of the role whose settings change", () =>
    deepEqual(planned(options({ configuration: { shard: { "net.maxIncomingConnections": 500 } } })), [
      "configure db-1-1 (shard.net.maxIncomingConnections at a restart)",
      "pause db-router-1 (the balancer)",
      "restart db-1-1",
      "resume db-router-1 (the balancer)",
    ]));

  it("restarts all members if `restartTrigger` or `upgradeTrigger` changes", () => {
    for (const trigger of ["restartTrigger", "upgradeTrigger"])
      equal(planned(options({ [trigger]: "1" })).filter((line) => line.startsWith("restart")).length, 3);
  });

  it("changes the password on each replica set", () =>
    deepEqual(planned(options(), { passwords: "another password" }), ["secure db-config-1 db-1-1 (another password)"]));

  it("leaves the status of an unreachable member unchanged", () => {
    const unseen = { is: "unreachable", why: "timed out" } as const;
    equal(statusWithPendingChange(unseen, { members: true }), unseen);
  });
});

describe("mongodb options", () => {
  const wrong = (given: object): string => schema.safeParse(given).error?.message ?? "";

  it("reject managed settings and invalid names", () => {
    ok(
      wrong({ configuration: { shard: { "net.port": 1 } } }).includes(
        "cannot be set, because members, clients and this package depend on",
      ),
    );
    ok(wrong({ configuration: { router: { cache: 1 } } }).includes("must be a dotted mongod.conf setting name"));
    ok(wrong({ configuration: { member: {} } }).includes("member"));
    ok(wrong({ vendor: "ferret" }).includes("must be"));
  });
});

describe("mongodb: host requirements", () => {
  const of = (name: string) => hostRequirements(options(), name);

  it("differ by role", () => {
    deepEqual(
      ["db-config-1", "db-1-1", "db-router-1"].map((name) => [of(name).unit, Object.values(of(name).ports).flat()]),
      [
        ["mongod.service", [27019]],
        ["mongod.service", [27018]],
        ["mongos.service", [27017]],
      ],
    );
    ok(of("db-router-1").memory.mib < of("db-1-1").memory.mib);
  });
});
