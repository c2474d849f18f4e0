import { deepEqual, match } from "node:assert/strict";
import { cassandra } from "../../../../provider/datastores/cassandra";
import { model as previewModel } from "../../../../provider/datastores/cassandra/model";
import type { Status } from "../../../../provider/datastores/cassandra/status";
import { unreachableStatus } from "../../../../provider/member/model";
import type { Desired } from "../../../../provider/planning/spec";
import { answerOf, goldens } from "../../../support/plans";
import { happened } from "./happened";
import { blank, named, running, type Seen } from "./model";
import { predictionsOf } from "../../../support/predictions";

const {
  afterLoss: bereft,
  toStored: kept,
  assume: recall,
  allStopped: stopped,
  afterServerReplaced: underNew,
} = predictionsOf(previewModel);

/** `3`: db-1 to db-3; else their names. */
const members = (words: string[]): string[] => (/^\d+$/.test(words[0]!) ? named(Number(words[0])) : words);

describe("cassandra plan", () => {
  goldens(`${__dirname}/plans`, cassandra, ({ want: spec = [], seen: observed = [], then = [] }) => {
    const wanted = members(spec);
    const there = observed[0] === "nothing" ? {} : running(members(observed));
    const before: Seen = { ...Object.fromEntries(wanted.map((name) => [name, structuredClone(blank)])), ...there };
    return { members: wanted, seen: then.reduce(happened, before) };
  });
});

const answer = (spec: Desired, observed: Seen): string[] => answerOf(cassandra, spec, observed);
const seenAs = (count: number, ...words: string[]): Seen => words.reduce(happened, running(named(count)));
const nothingIsToDo = (observed: Record<string, Status>) =>
  deepEqual(answer({ members: Object.keys(observed) }, observed), []);

describe("cassandra: a new server over the volume of a member that had left", () => {
  it("gets no upgrade of files that already have the cluster's version", () => {
    const observed = seenAs(4, "all=is:5.0", "db-4=left");
    const steps = answer({ members: named(4), version: "5.0" }, { ...observed, "db-4": underNew(observed["db-4"]!) });
    match(steps.join("; "), /install db-4.*join db-4/);
    deepEqual(
      steps.filter((step) => step.startsWith("upgrade")),
      [],
    );
  });
});

describe("cassandra: what a preview remembers", () => {
  const recalled = (observed: Seen) => recall(Object.keys(observed), kept(observed));

  it("of a cluster of which nothing is known is that it is well", () => {
    for (const count of [1, 2, 3, 5]) nothingIsToDo(recall(named(count), {}));
  });

  it("of one that was seen is what was seen", () => {
    const observed = seenAs(3, "all=copies:3", "db-2=surplus", "db-3=down");
    deepEqual(recalled(observed), observed);
  });

  it("of a member that was starting, or away for a moment, is that it is back", () => {
    const observed = seenAs(3, "db-2=down", "db-2=cut-in:start:0");
    nothingIsToDo(recalled(observed));
    nothingIsToDo(recalled(seenAs(3, "db-1=sees:db-2:DN")));
  });

  it("of a member of which nothing is known beside others is that it is one of them", () => {
    const { "db-3": _, ...others } = running(named(3));
    nothingIsToDo(recall(named(3), others));
  });

  it("of one that is down, and of what a member lacks, is just that", () => {
    deepEqual(answer({ members: named(3) }, recalled(seenAs(3, "db-2=down"))), ["start db-2", "verify"]);
    deepEqual(answer({ members: named(3) }, recalled(seenAs(3, "db-2=surplus"))), [
      "tidy db-2",
      "verify db-1 db-2 db-3",
    ]);
    deepEqual(answer({ members: named(3) }, recalled(seenAs(3, "all=old")))[0], "restart db-1");
  });

  it("of one that never could be seen is that it is new, or has still to leave", () => {
    const observed = seenAs(3, "db-3=unreachable");
    deepEqual(recall(named(3), observed)["db-3"], cassandra.model.newServer);
    deepEqual(answer({ members: named(2) }, recall(named(3), observed, ["db-3"])).slice(-2), [
      "leave db-3",
      "verify db-1 db-2",
    ]);
  });

  it("of members that are to be forgotten is that the others see them down", () => {
    const observed = seenAs(4);
    const there = recall(named(3), observed);
    deepEqual(answer({ members: named(3), forget: ["db-4"] }, { ...there, "db-4": unreachableStatus("gone") }), [
      "repair db-1",
      "repair db-2",
      "repair db-3",
      "remove db-1 (db-4 is permanently gone)",
      "verify db-1 db-2 db-3",
    ]);
  });

  it("of a ring with strangers is that it has them", () =>
    match(answer({ members: named(3) }, recalled(seenAs(3, "all=sees:198.18.0.9:UN")))[0]!, /one ring, with no unmanaged nodes/));

  it("is nothing that changes by itself", () => {
    const observed = seenAs(3);
    deepEqual(kept(seenAs(3, "all=holds:10:30")), kept(observed));
  });

  it("of a cluster that was stopped is that it only has to be started", () =>
    deepEqual(answer({ members: named(5) }, stopped(named(5))), ["start db-1 db-2 db-3", "start db-4 db-5", "verify"]));
});

describe("cassandra: a server that is made again", () => {
  it("over its volume has its rows, and all that its volume says", () => {
    const marks = { hasHadData: true, left: false, installed: false, mounted: false, configured: false };
    deepEqual(underNew(running(["db-1"])["db-1"]!), { is: "down", data: true, ...marks });
    deepEqual(underNew(seenAs(1, "db-1=surplus", "db-1=is:4.1")["db-1"]!), {
      ...{ is: "down", data: true, ...marks, writtenBy: "4.1" },
      ...{ surplus: true, files: "4.1" },
    });
    deepEqual(underNew(seenAs(4, "db-4=left")["db-4"]!), { is: "down", data: true, ...marks, left: true });
    deepEqual(underNew(cassandra.model.newServer), cassandra.model.newServer);
  });

  it("is as new where nobody knows what it held, and somebody else's where that was seen", () => {
    const { "db-1": unseen, "db-2": foreign } = seenAs(2, "db-1=unreachable", "db-2=foreign");
    deepEqual(underNew(unseen!), cassandra.model.newServer);
    deepEqual(underNew(foreign!), foreign);
  });

  it("with a new volume gets its rows from the others, which see it down", () => {
    const { "db-3": gone, ...others } = running(named(3));
    deepEqual(
      answer({ members: named(3) }, { ...bereft(others, { "db-3": gone! }), "db-3": cassandra.model.newServer }).slice(
        3,
      ),
      ["repair db-1", "repair db-2", "join db-3 (streams all its data from the other members)", "verify db-1 db-2 db-3"],
    );
  });

  it("with a new volume joins as a new one, where it was not in the ring yet", () => {
    const others = running(named(2));
    deepEqual(bereft(others, { "db-3": cassandra.model.newServer }), others);
  });
});
