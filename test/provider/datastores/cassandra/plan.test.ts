import { deepEqual, match } from "node:assert/strict";
import { cassandra } from "../../../../provider/datastores/cassandra";
import { memberStatusModel as previewModel } from "../../../../provider/datastores/cassandra/model";
import type { Status } from "../../../../provider/datastores/cassandra/status";
import { unreachableStatus } from "../../../../provider/member/model";
import type { DesiredClusterState } from "../../../../provider/planning/spec";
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

/** Expands a count such as `3` to db-1 to db-3. Other words are member names. */
const members = (words: string[]): string[] => (/^\d+$/.test(words[0]!) ? named(Number(words[0])) : words);

describe("cassandra plan", () => {
  goldens(`${__dirname}/plans`, cassandra, ({ want: spec = [], seen: observed = [], then = [] }) => {
    const wanted = members(spec);
    const there = observed[0] === "nothing" ? {} : running(members(observed));
    const before: Seen = { ...Object.fromEntries(wanted.map((name) => [name, structuredClone(blank)])), ...there };
    return { members: wanted, seen: then.reduce(happened, before) };
  });
});

const answer = (spec: DesiredClusterState, observed: Seen): string[] => answerOf(cassandra, spec, observed);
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

describe("cassandra: a preview from the stored status", () => {
  const recalled = (observed: Seen) => recall(Object.keys(observed), kept(observed));

  it("assumes that a cluster without a stored status is healthy", () => {
    for (const count of [1, 2, 3, 5]) nothingIsToDo(recall(named(count), {}));
  });

  it("uses the last observation of a cluster", () => {
    const observed = seenAs(3, "all=copies:3", "db-2=surplus", "db-3=down");
    deepEqual(recalled(observed), observed);
  });

  it("assumes that a starting or briefly unavailable member is up again", () => {
    const observed = seenAs(3, "db-2=down", "db-2=cut-in:start:0");
    nothingIsToDo(recalled(observed));
    nothingIsToDo(recalled(seenAs(3, "db-1=sees:db-2:DN")));
  });

  it("assumes that a member without a stored status belongs to the others' ring", () => {
    const { "db-3": _, ...others } = running(named(3));
    nothingIsToDo(recall(named(3), others));
  });

  it("remembers that a member is down or has pending work", () => {
    deepEqual(answer({ members: named(3) }, recalled(seenAs(3, "db-2=down"))), ["start db-2", "verify"]);
    deepEqual(answer({ members: named(3) }, recalled(seenAs(3, "db-2=surplus"))), [
      "tidy db-2",
      "verify db-1 db-2 db-3",
    ]);
    deepEqual(answer({ members: named(3) }, recalled(seenAs(3, "all=old")))[0], "restart db-1");
  });

  it("assumes that a member that was never reachable is new, or still has to leave", () => {
    const observed = seenAs(3, "db-3=unreachable");
    deepEqual(recall(named(3), observed)["db-3"], cassandra.model.newServer);
    deepEqual(answer({ members: named(2) }, recall(named(3), observed, ["db-3"])).slice(-2), [
      "leave db-3",
      "verify db-1 db-2",
    ]);
  });

  it("assumes that the other members see a member in `forget` as down", () => {
    const observed = seenAs(4);
    const there = recall(named(3), observed);
    deepEqual(answer({ members: named(3), forget: ["db-4"] }, { ...there, "db-4": unreachableStatus("gone") }), [
      "repair db-1 (the token ranges of db-4)",
      "remove db-1 (db-4 is permanently gone)",
      "verify db-1 db-2 db-3",
    ]);
  });

  it("remembers that a ring has unmanaged nodes", () =>
    match(
      answer({ members: named(3) }, recalled(seenAs(3, "all=sees:198.18.0.9:UN")))[0]!,
      /one ring, with no unmanaged nodes/,
    ));

  it("stores no volatile fields", () => {
    const observed = seenAs(3);
    deepEqual(kept(seenAs(3, "all=holds:10:30")), kept(observed));
  });

  it("assumes that a stopped cluster only has to be started", () =>
    deepEqual(answer({ members: named(5) }, stopped(named(5))), ["start db-1 db-2 db-3", "start db-4 db-5", "verify"]));
});

describe("cassandra: a recreated server", () => {
  it("keeps the data and markers on its volume", () => {
    const marks = { hasHadData: true, left: false, installed: false, mounted: false, configured: false };
    deepEqual(underNew(running(["db-1"])["db-1"]!), { is: "down", data: true, ...marks });
    deepEqual(underNew(seenAs(1, "db-1=surplus", "db-1=is:4.1")["db-1"]!), {
      ...{ is: "down", data: true, ...marks, writtenBy: "4.1" },
      ...{ surplus: true, files: "4.1" },
    });
    deepEqual(underNew(seenAs(4, "db-4=left")["db-4"]!), { is: "down", data: true, ...marks, left: true });
    deepEqual(underNew(cassandra.model.newServer), cassandra.model.newServer);
  });

  it("counts as new if the member was unreachable, and stays foreign if its volume was foreign", () => {
    const { "db-1": unseen, "db-2": foreign } = seenAs(2, "db-1=unreachable", "db-2=foreign");
    deepEqual(underNew(unseen!), cassandra.model.newServer);
    deepEqual(underNew(foreign!), foreign);
  });

  it("streams its data from the other members, which see it as down, if its volume is new", () => {
    const { "db-3": gone, ...others } = running(named(3));
    deepEqual(
      answer({ members: named(3) }, { ...bereft(others, { "db-3": gone! }), "db-3": cassandra.model.newServer }).slice(
        3,
      ),
      [
        "repair db-1 (the token ranges of db-3)",
        "join db-3 (streams all its data from the other members)",
        "verify db-1 db-2 db-3",
      ],
    );
  });

  it("joins as a new member if its volume is new and it was not in the ring yet", () => {
    const others = running(named(2));
    deepEqual(bereft(others, { "db-3": cassandra.model.newServer }), others);
  });
});
