import { deepEqual, equal, match } from "node:assert/strict";
import { vertica } from "../../../../provider/datastores/vertica";
import { nextMajorVersion } from "../../../../provider/datastores/vertica/upgradePaths";
import { optionsSchema } from "../../../../provider/datastores/vertica/options";
import { checkRebalanceSpace } from "../../../../provider/datastores/vertica/rules";
import { answerOf, goldens } from "../../../support/plans";
import { asking, happened } from "./happened";
import { blank, named, running, safetyOf, type Seen } from "./model";
import { predictionsOf } from "../../../support/predictions";

describe("vertica plan", () => {
  goldens(`${__dirname}/plans`, vertica, ({ want: spec = [], without = [], seen: observed = [], then = [] }) => {
    const members = named(Number(spec[0]) + without.length).filter((name) => !without.includes(name));
    const there = observed[0] === "nothing" ? {} : running(named(Number(observed[0])));
    const before: Seen = { ...Object.fromEntries(members.map((name) => [name, { ...blank }])), ...there };
    return { members, seen: then.reduce(happened, asking(before, safetyOf(members.length))) };
  });
});

const least = { version: "24.4.0-0", deb: "/vertica.deb", kSafety: 1 };

describe("vertica: a preview", () => {
  const members = named(3);
  function previewed(change: object, passwords?: string): string[] {
    const [was, wanted] = [optionsSchema.parse(least), optionsSchema.parse({ ...least, ...change })];
    const observed = Object.entries(predictionsOf(vertica.model).assume(members, {})).map(
      ([name, status]) =>
        [
          name,
          vertica.options.withPendingChange(status, { members: false, options: { was, wanted }, passwords }),
        ] as const,
    );
    return answerOf(vertica, { members, version: wanted.version }, Object.fromEntries(observed));
  }

  it("is empty if nothing changes", () => deepEqual(previewed({}), []));

  it("names the changed parameters and the restarts that they may need", () =>
    deepEqual(previewed({ memberConfiguration: { "db-2": { LockTimeout: 5 } } }).slice(0, 2), [
      "tune db-1 (LockTimeout)",
      "restart db-1 (only if a parameter needs a restart)",
    ]));

  it("has no restart for a new licence or password", () => {
    deepEqual(previewed({ license: "a key" }), ["tune db-1", "verify db-1 db-2 db-3"]);
    deepEqual(previewed({}, "new password"), ["secure db-1 (new password)", "verify db-1 db-2 db-3"]);
  });

  it("announces an outage for a new release", () => match(previewed({ version: "25.1.0-0" })[1]!, /^hold .*\(outage:/));

  it("assumes that a tool that was running at the last observation has finished", () =>
    deepEqual(
      predictionsOf(vertica.model).toStored(happened(running(members), "db-1=busy")),
      predictionsOf(vertica.model).toStored(running(members)),
    ));
});

describe("vertica's options", () => {
  const wrong = (change: object) => JSON.stringify(optionsSchema.safeParse({ ...least, ...change }).error?.issues);

  it("refuse Eon mode by name", () => match(wrong({ configuration: { DepotOperationsForQuery: "ALL" } }), /Eon mode/));
  it("refuse a parameter that the package manages", () =>
    ["EncryptSpreadComm", "ServerTLSConfig", "internodetlsconfig"].forEach((name) =>
      match(wrong({ configuration: { [name]: "" } }), /cannot be set, because this package manages TLS/),
    ));
  it("refuse a parameter name that contains SQL", () =>
    match(wrong({ configuration: { "a = 1; DROP": 1 } }), /must be the name of a configuration parameter/));
  it("refuse a version that is not a full release number", () =>
    match(wrong({ version: "24.4" }), /such as \\"24\.4\.0-0/));
  it("refuse a package location that is not an absolute path or a URL", () =>
    match(wrong({ deb: "vertica.deb" }), /path of a \.deb/));
});

describe("vertica's major versions", () => {
  it("follow a quarterly sequence", () =>
    deepEqual(["12.0", "24.3", "24.4"].map(nextMajorVersion), ["23.3", "24.4", "25.1"]));
});

describe("the free space that a Vertica rebalance needs", () => {
  const gib = 2 ** 30;
  const withFree = (free: number) =>
    checkRebalanceSpace({
      total: 600 * gib,
      largest: 150 * gib,
      members: Object.fromEntries(
        named(3).map((name, at) => [name, { held: 120 * gib, free: (at ? 999 : free) * gib }]),
      ),
    });

  it("is the data that a member gains, plus twice its share of the largest table", () => {
    equal(withFree(180), undefined);
    match(withFree(179)!.message, /Seen: db-1 needs 180\.00 GiB but has 179\.00 GiB free\. Way/);
  });
});
