import { deepEqual, match } from "node:assert/strict";
import { memberStatusModel as previewModel } from "../../../../provider/datastores/mongodb/model";
import { planClusterChanges, type Action } from "../../../../provider/datastores/mongodb/plan";
import { unreachableStatus } from "../../../../provider/member/model";
import type { DesiredClusterState } from "../../../../provider/planning/spec";
import { answerOf, goldens } from "../../../support/plans";
import { happened } from "./happened";
import { named, running } from "./model";
import { blank, type Seen } from "./server";
import { predictionsOf } from "../../../support/predictions";

const {
  afterLoss: bereft,
  newServer: unknownBlank,
  toStored: kept,
  assume: recall,
  allStopped: stopped,
  afterServerReplaced: underNew,
} = predictionsOf(previewModel);

/** All actions. Each must appear in a golden plan. */
const steps: Record<Action, true> = {
  install: true,
  mount: true,
  configure: true,
  start: true,
  secure: true,
  clean: true,
  bootstrap: true,
  initiate: true,
  recover: true,
  remove: true,
  join: true,
  add: true,
  pause: true,
  restart: true,
  resize: true,
  rebuild: true,
  shutdown: true,
  reset: true,
  resume: true,
  drain: true,
  leave: true,
  commit: true,
  hold: true,
  verify: true,
};

/**
 * Expands `2x3` to two shards of three members, three config servers and two routers. `config=1` and `routers=1`
 * override the defaults. `0x3` is a plain replica set of three.
 */
function members([size = "", ...others]: string[]): string[] {
  const [shards = 0, each = 0] = size.split("x").map(Number);
  const given = Object.fromEntries(others.map((word) => word.split("=")).map(([key, count]) => [key, Number(count)]));
  return named({ shards, members: each, ...given });
}

describe("mongodb plan", () => {
  goldens(
    `${__dirname}/plans`,
    { plan: planClusterChanges, actions: { handlers: steps } },
    ({ want: spec = [], without = [], seen: observed = [], then = [] }) => {
      const wanted = members(spec).filter((name) => !without.includes(name));
      const there = observed[0] === "nothing" ? {} : running(members(observed));
      const before: Seen = { ...Object.fromEntries(wanted.map((name) => [name, structuredClone(blank)])), ...there };
      return { members: wanted, seen: then.reduce(happened, before) };
    },
  );
});

const answer = (spec: DesiredClusterState, observed: Seen): string[] =>
  answerOf({ plan: planClusterChanges }, spec, observed);
const cluster = named({ shards: 2, members: 3 });
const seenAs = (...words: string[]): Seen => words.reduce(happened, running(cluster));
const recalled = (observed: Seen): Seen => recall(Object.keys(observed), kept(observed));

describe("mongodb: a preview from the stored status", () => {
  it("assumes that a cluster without a stored status is healthy", () =>
    deepEqual(answer({ members: cluster }, recall(cluster, {})), []));

  it("uses the last observation of a cluster", () => {
    const observed = seenAs("db-1-2=old");
    deepEqual(recalled(observed), observed);
  });

  it("assumes that a starting member is up, and that an election has finished", () => {
    const starting = seenAs("db-1-1=down", "db-1-1=cut-in:start:0");
    deepEqual(answer({ members: cluster }, recalled(starting)), []);
    deepEqual(answer({ members: cluster }, recalled(seenAs("db-1=elects"))), []);
  });

  it("lists the commit of an upgrade although all config servers were starting", () => {
    const observed = seenAs("all=is:7.0", "db-config=is:8.0:7.0", "db-config=down", "db-config=cut-in:start:0");
    const outdated = cluster.filter((name) => !name.includes("config"));
    const pending = { resize: {}, rebuild: Object.fromEntries(outdated.map((name) => [name, "debian-13"])) };
    match(answer({ members: cluster, version: "8.0", pending }, recalled(observed)).join("; "), /commit db-router-1/);
  });

  it("assumes that a member without a stored status belongs to the others' replica set", () => {
    const { "db-2-3": _, ...others } = running(cluster);
    deepEqual(answer({ members: cluster }, recall(cluster, others)), []);
  });

  it("remembers that a member is down", () =>
    deepEqual(answer({ members: cluster }, recalled(seenAs("db-1-2=down"))), ["start db-1-2", "verify"]));

  it("assumes that a member that was never reachable is new", () =>
    deepEqual(recall(cluster, seenAs("db-2-3=unreachable"))["db-2-3"], unknownBlank));

  it("assumes that the other members cannot reach a member in `forget`", () => {
    const gone = ["db-2-2"];
    const there = cluster.filter((name) => !gone.includes(name));
    const observed = { ...recall(there, kept(seenAs())), "db-2-2": unreachableStatus("gone") };
    deepEqual(answer({ members: there, forget: gone }, observed).slice(0, 1), [
      "remove db-2-1 (db-2-2 is permanently lost)",
    ]);
  });

  it("remembers the optime of a member without a primary, so that a recovery can be previewed", () => {
    const observed = seenAs("db-1-1=at:5:100", "db-1-2=blank", "db-1-3=blank");
    Object.assign(observed["db-1-1"]!, { hasNoPrimary: true });
    match(answer({ members: cluster }, recalled(observed))[0]!, /recovery: \{ from: "db-1-1", evidence: "\w{12}" \}/);
    deepEqual(answer({ members: cluster }, recalled(observed)), answer({ members: cluster }, observed));
  });

  it("stores no volatile fields", () => deepEqual(kept(seenAs("all=holds:10:30", "all=at:1:1")), kept(seenAs())));

  it("assumes that a stopped cluster only has to be started", () =>
    deepEqual(answer({ members: cluster }, stopped(cluster)), [
      "start db-config-1 db-config-2 db-config-3",
      "start db-1-1 db-1-2 db-1-3 db-2-1 db-2-2 db-2-3",
      "start db-router-1 db-router-2",
      "verify",
    ]));
});

describe("mongodb: a recreated server", () => {
  it("keeps the data and markers on its volume", () => {
    const marks = { hasHadData: true, left: false, installed: false, mounted: false, configured: false };
    deepEqual(underNew(running(cluster)["db-1-1"]!), { is: "down", data: true, ...marks });
    deepEqual(underNew(unknownBlank), unknownBlank);
  });

  it("resyncs from the other members, one of which becomes primary, if its volume is new", () => {
    const { "db-1-1": _, ...others } = running(cluster);
    deepEqual(answer({ members: cluster }, { ...bereft(others), "db-1-1": blank }).slice(3, 4), [
      "join db-1-1 (resyncs all data from the other members)",
    ]);
  });
});
