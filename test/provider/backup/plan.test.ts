import { deepEqual, equal, match, throws } from "node:assert/strict";
import { datastoreByName } from "../../../provider/datastores";
import { optionsWithDefaults } from "../../../provider/document/inputs";
import { planClusterCreation } from "../../../provider/preview/storedPlan";
import { describeSteps } from "../../../provider/planning/step";
import { member } from "../../support/cluster";
import { all } from "../datastores/galera/model";
import { backup, restoreFrom } from "./arguments";

const names = ["orders-1", "orders-2", "orders-3"];
const galera = datastoreByName("galera");
const options = optionsWithDefaults(galera.options.schema, { vendor: "mariadb" });
const newServers = Object.fromEntries(names.map((name) => [name, galera.model.newServer]));

function plan(observed: object, backups: object, added: Record<string, object> = {}, desired: object = {}): string {
  const statuses = Object.entries(observed).map(([name, status]) => [
    name,
    { ...status, ...added.all, ...added[name] },
  ]);
  return describeSteps(
    galera.plan({ members: names, options, backups, ...desired }, Object.fromEntries(statuses)),
  ).join("; ");
}

const progress = (begun: string[], done: string[], request = "a") => ({
  restore: { request, summary: "backup 1 of orders", begun, done },
});
const restoring = { restore: { request: "a" } };
const copied = ["download", "replay", "adopt"];

describe("the plan of backups", () => {
  const healthy = all(names, "synced");

  it("is empty while the agents are up to date", () => equal(plan(healthy, { scheduled: true }), ""));

  it("opens the store before it changes any agent", () =>
    equal(
      plan(healthy, { scheduled: true }, { "orders-2": { backups: "outdated" } }),
      "open-store orders-2; schedule-backups orders-2",
    ));

  it("installs the agent again after a rebuild", () => {
    const pending = { resize: {}, rebuild: { "orders-3": "debian-12.1" } };
    match(
      plan(healthy, { scheduled: true }, {}, { pending }),
      /rebuild orders-3.*verify .*; open-store orders-3; schedule-backups orders-3$/,
    );
  });

  it("removes unwanted agents", () =>
    equal(plan(healthy, {}, { all: { backups: "unwanted" } }), "unschedule-backups orders-1 orders-2 orders-3"));

  it("leaves the agents alone while the cluster is stopped", () =>
    match(
      plan(healthy, { scheduled: true }, { all: { backups: "outdated" } }, { state: "stopped" }),
      /^(hold [^;]+(; )?)+$/,
    ));
});

describe("the plan of a restore", () => {
  const creation = (datastore: string, members: string[], given: object) =>
    describeSteps(
      planClusterCreation({ datastore, members: members.map(member), options: given, backup, restoreFrom } as never),
    )
      .map((line) => line.split(" ")[0])
      .filter((action, index, actions) => action !== actions[index - 1])
      .join(" ");
  const end = "finish-restore open-store schedule-backups";

  it("has the steps of each datastore around its first start", () => {
    const shards = ["db-1-1", "db-2-1", "db-3-1"];
    deepEqual(
      [
        creation("galera", names, { vendor: "mariadb" }),
        creation("redis", shards, {}),
        creation("mongodb-replica-set", ["db-rs-1", "db-rs-2"], {}),
        creation("cassandra", ["db-1"], { racks: ["a"] }),
        creation("vertica", ["db-1"], { version: "24.4.0-0", deb: "https://example.com/v.deb", kSafety: 0 }),
      ],
      [
        `find-backup install mount configure download replay adopt bootstrap secure join verify ${end}`,
        `find-backup install mount configure download start bootstrap verify load ${end}`,
        `find-backup install mount configure download replay adopt bootstrap join verify ${end}`,
        `find-backup install mount configure download bootstrap secure verify create-schema load create-indexes ${end}`,
        `find-backup install mount configure download enrol bootstrap secure verify load ${end}`,
      ],
    );
  });

  it("resumes after the last step that any member records as finished", () => {
    const steps = plan(newServers, restoring, {
      all: progress(["download"], []),
      "orders-2": progress(["download"], ["download"]),
    });
    match(steps, /^install .*configure [^;]*; replay orders-1; adopt orders-1; bootstrap/);
  });

  it("only finishes once the cluster is running", () =>
    equal(
      plan(all(names, "synced"), restoring, { all: progress(copied, copied) }),
      "finish-restore orders-1 orders-2 orders-3",
    ));

  it("is empty after it has finished, even without restoreFrom", () =>
    equal(plan(all(names, "synced"), { restore: {} }, { all: progress(copied, [...copied, "finish-restore"]) }), ""));

  it("is refused if the members have other data", () =>
    throws(() => plan(all(names, "synced"), restoring), /cannot restore into a cluster that may already have data/));

  it("begins again for another target while only scratch files exist", () =>
    match(
      plan(newServers, restoring, { all: progress(["download", "replay"], ["download"], "b") }),
      /^find-backup .*download orders-1/,
    ));

  it("refuses another target, or none, once data may be in place", () => {
    const begun = { all: progress(copied, ["download", "replay"], "b") };
    for (const restore of [{ request: "a" }, {}])
      throws(() => plan(newServers, { restore }, begun), /while a restore is unfinished/);
  });

  it("lets a cluster start empty if its restore never began", () =>
    match(plan(newServers, { restore: {} }), /^install .*configure [^;]*; bootstrap/));
});
