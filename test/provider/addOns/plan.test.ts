import { deepEqual, doesNotMatch, equal, match } from "node:assert/strict";
import { addOnHistoryAfter } from "../../../provider/document/addOns";
import { pickJournaledArguments } from "../../../provider/document/journal";
import { describeSteps } from "../../../provider/planning/step";
import { planClusterCreation } from "../../../provider/preview/storedPlan";
import { news } from "../../support/document";
import { failuresOf, galera, linesOf, redis } from "./clusters";

const endpoint = { endpoint: {}, endpointAddress: "192.0.2.200" };
const agent = (script: string, members?: string[]) => ({ modules: { agent: { script, members } } });
const all = { ...endpoint, metrics: true, ...agent("true") };
const withImage = (image: string) => ({ servers: { ...news.servers, image } });

describe("the preview of the features on members", () => {
  it("adds and removes them without a restart, and modules on one member at a time", () => {
    const modules = (verb: string) => [1, 2, 3].map((number) => `${verb}-modules db-${number}`);
    deepEqual(linesOf(galera(), galera(all)), [
      ...modules("apply"),
      "configure-endpoint db-1 db-2 db-3",
      "configure-metrics db-1 db-2 db-3",
      "verify-endpoint db-1 db-2 db-3",
    ]);
    deepEqual(linesOf(galera(all), galera()), [
      ...modules("remove"),
      "remove-endpoint db-1 db-2 db-3",
      "remove-metrics db-1 db-2 db-3",
    ]);
    deepEqual(linesOf(galera(all), galera(all)), []);
  });

  it("changes a module only on the members that have it", () => {
    deepEqual(linesOf(galera(agent("a", ["db-2"])), galera(agent("b", ["db-2"]))), ["apply-modules db-2"]);
    deepEqual(linesOf(galera(agent("a", ["db-1", "db-2"])), galera(agent("a", ["db-2", "db-3"]))), [
      "remove-modules db-1",
      "apply-modules db-3",
    ]);
  });

  it("changes a module on the canary alone", () =>
    deepEqual(linesOf(galera(agent("a")), galera({ ...agent("b"), rollout: { canary: true } })), [
      "apply-modules db-3",
      "canary: the next run changes db-1 db-2",
    ]));

  it("gives a rebuilt member the endpoint before the next member goes down", () => {
    const lines = linesOf(galera({ ...endpoint, ...withImage("old") }), galera({ ...endpoint, ...withImage("new") }));
    const order = lines.flatMap((line) => /^(rebuild|\w+-endpoint) db-\d/.exec(line)?.[1] ?? []);
    deepEqual(order, Array(3).fill(["rebuild", "configure-endpoint", "verify-endpoint"]).flat());
  });

  it("removes what a killed run may have added, when the change is reverted", () => {
    const unfinished = [{ revision: 2, arguments: pickJournaledArguments(galera(all)) }];
    match(linesOf(galera({ revision: 1 }), galera({ unfinished })).join("; "), /remove-endpoint .*remove-metrics/);
    const runs = unfinished.map((entry) => entry.arguments);
    deepEqual(addOnHistoryAfter(undefined, runs).usedAddOns, ["endpoint", "endpointAddress", "metrics", "modules"]);
  });

  it("tells all members about new ones", () =>
    equal(linesOf(galera(endpoint), galera(endpoint, 5)).at(-2), "configure-endpoint db-1 db-2 db-3 db-4 db-5"));

  it("applies a company's CA before it opens the backup store", () =>
    match(
      describeSteps(planClusterCreation(galera({ ...agent("true"), backup: {} }))).join("; "),
      /verify .*apply-modules db-3; open-store/,
    ));
});

describe("the preview of a system upgrade", () => {
  const trigger = { systemUpgradeTrigger: "2027-01" };

  it("reboots one member at a time", () =>
    match(linesOf(galera(), galera(trigger)).join("; "), /^(upgrade-system db-\d \(with a reboot\); ){3}verify/));

  it("does nothing when the trigger stays or is removed", () =>
    deepEqual([linesOf(galera(trigger), galera(trigger)), linesOf(galera(trigger), galera())], [[], []]));

  it("shares the reboot of a resize", () => {
    const lines = linesOf(galera(), galera({ ...trigger, servers: { ...news.servers, flavor: "large" } })).join("; ");
    match(lines, /^(resize db-\d \(large, with a system upgrade\); ){3}verify/);
  });

  it("upgrades a new server before it gets the database, and no other", () => {
    const lines = linesOf(galera(trigger), galera(trigger, 5));
    deepEqual(lines.slice(0, 2), ["upgrade-system db-4 db-5", "install db-4 db-5"]);
    doesNotMatch(lines.slice(1).join(), /upgrade-system/);
  });

  it("makes a Redis primary fail over first", () => {
    const members = ["1-1", "1-2", "2-1", "2-2", "3-1", "3-2"].map((name) => ({
      name: `db-${name}`,
      address: name,
      server: name,
      volume: name,
    }));
    match(
      linesOf(redis({ members }), redis({ members, ...trigger })).join("; "),
      /upgrade-system db-1-2 .*promote db-1-2.*upgrade-system db-1-1/,
    );
  });
});

describe("the argument modules", () => {
  const withFile = (path: string) => galera({ modules: { a: { files: { [path]: { content: "" } } } } });
  const owned = [
    "/var/lib/datastore/x",
    "/etc/datastores/backup/settings.json",
    "/etc/mysql/conf.d/a.cnf",
    "/etc/fstab",
    "/home/debian/.ssh/authorized_keys",
    "/etc/systemd/system/mariadb.service.d/datastore.conf",
  ];

  it("refuses the paths that the package owns", () => {
    for (const path of owned) match(failuresOf(withFile(path)), /because this package manages that path/, path);
  });

  it("refuses a path that is relative or could hide another", () => {
    for (const path of ["etc/a", "/etc/x/../fstab", "//etc/fstab", "/etc/"])
      match(failuresOf(withFile(path)), /must have absolute paths/, path);
  });

  it("accepts other paths", () => equal(failuresOf(withFile("/usr/local/share/ca-certificates/company.crt")), ""));

  it("refuses one path in two modules of a member, and a package name that apt would take for a removal", () => {
    const module = (...members: string[]) => ({ files: { "/etc/a": { content: "" } }, members });
    match(failuresOf(galera({ modules: { a: module("db-1"), b: module("db-1") } })), /another module has it/);
    equal(failuresOf(galera({ modules: { a: module("db-1"), b: module("db-2") } })), "");
    match(failuresOf(galera({ modules: { a: { packages: ["mariadb-server-"] } } })), /the name of a Debian package/);
  });
});
