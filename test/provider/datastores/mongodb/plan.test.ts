import { deepEqual, match } from "node:assert/strict";
import { model as previewModel } from "../../../../provider/datastores/mongodb/model";
import { plan, type Action } from "../../../../provider/datastores/mongodb/plan";
import { unreachableStatus } from "../../../../provider/member/model";
import type { Desired } from "../../../../provider/planning/spec";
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

/** A golden shows each of them. */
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
  resume: true,
  drain: true,
  leave: true,
  commit: true,
  hold: true,
  verify: true,
};

/** `2x3`: two shards of three, three config servers and two routers. `config=1` and `routers=1` say otherwise. */
function members([size = "", ...others]: string[]): string[] {
  const [shards = 0, each = 0] = size.split("x").map(Number);
  const given = Object.fromEntries(others.map((word) => word.split("=")).map(([key, count]) => [key, Number(count)]));
  return named({ shards, members: each, ...given });
}

describe("mongodb plan", () => {
  goldens(
    `${__dirname}/plans`,
    { plan, actions: { handlers: steps } },
    ({ want: spec = [], without = [], seen: observed = [], then = [] }) => {
      const wanted = members(spec).filter((name) => !without.includes(name));
      const there = observed[0] === "nothing" ? {} : running(members(observed));
      const before: Seen = { ...Object.fromEntries(wanted.map((name) => [name, structuredClone(blank)])), ...there };
      return { members: wanted, seen: then.reduce(happened, before) };
    },
  );
});

const answer = (spec: Desired, observed: Seen): string[] => answerOf({ plan }, spec, observed);
const cluster = named({ shards: 2, members: 3 });
const seenAs = (...words: string[]): Seen => words.reduce(happened, running(cluster));
const recalled = (observed: Seen): Seen => recall(Object.keys(observed), kept(observed));

describe("mongodb: what a preview remembers", () => {
  it("of a cluster of which nothing is known is that it is well", () =>
    deepEqual(answer({ members: cluster }, recall(cluster, {})), []));

  it("of one that was seen is what was seen", () => {
    const observed = seenAs("db-1-2=old");
    deepEqual(recalled(observed), observed);
  });

  it("of a member that was starting is that it is back, and of a set without a primary that it has one", () => {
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

  it("of a member of which nothing is known beside others is that it is one of them", () => {
    const { "db-2-3": _, ...others } = running(cluster);
    deepEqual(answer({ members: cluster }, recall(cluster, others)), []);
  });

  it("of one that is down is just that", () =>
    deepEqual(answer({ members: cluster }, recalled(seenAs("db-1-2=down"))), ["start db-1-2", "verify"]));

  it("of one that never could be seen is that it is new", () =>
    deepEqual(recall(cluster, seenAs("db-2-3=unreachable"))["db-2-3"], unknownBlank));

  it("of members that are to be forgotten is that the others do not reach them", () => {
    const gone = ["db-2-2"];
    const there = cluster.filter((name) => !gone.includes(name));
    const observed = { ...recall(there, kept(seenAs())), "db-2-2": unreachableStatus("gone") };
    deepEqual(answer({ members: there, forget: gone }, observed).slice(0, 1), [
      "remove db-2-1 (db-2-2 is permanently lost)",
    ]);
  });

  it("of a member without a primary is how far its data are, so that a decision can be previewed", () => {
    const observed = seenAs("db-1-1=at:5:100", "db-1-2=blank", "db-1-3=blank");
    Object.assign(observed["db-1-1"]!, { hasNoPrimary: true });
    match(answer({ members: cluster }, recalled(observed))[0]!, /recovery: \{ from: "db-1-1", evidence: "\w{12}" \}/);
    deepEqual(answer({ members: cluster }, recalled(observed)), answer({ members: cluster }, observed));
  });

  it("is nothing that changes by itself", () =>
    deepEqual(kept(seenAs("all=holds:10:30", "all=at:1:1")), kept(seenAs())));

  it("of a cluster that was stopped is that it only has to be started", () =>
    deepEqual(answer({ members: cluster }, stopped(cluster)), [
      "start db-config-1 db-config-2 db-config-3",
      "start db-1-1 db-1-2 db-1-3 db-2-1 db-2-2 db-2-3",
      "start db-router-1 db-router-2",
      "verify",
    ]));
});

describe("mongodb: a server that is made again", () => {
  it("over its volume has its data, and all that its volume says", () => {
    const marks = { hasHadData: true, left: false, installed: false, mounted: false, configured: false };
    deepEqual(underNew(running(cluster)["db-1-1"]!), { is: "down", data: true, ...marks });
    deepEqual(underNew(unknownBlank), unknownBlank);
  });

  it("with a new volume gets its data from the others, of which one is primary", () => {
    const { "db-1-1": _, ...others } = running(cluster);
    deepEqual(answer({ members: cluster }, { ...bereft(others), "db-1-1": blank }).slice(3, 4), [
      "join db-1-1 (resyncs all data from the other members)",
    ]);
  });
});
