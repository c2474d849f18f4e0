import { deepEqual, notDeepEqual, ok, throws } from "node:assert/strict";
import { galera } from "../../../../provider/datastores/galera";
import { model as previewModel } from "../../../../provider/datastores/galera/model";
import { plan } from "../../../../provider/datastores/galera/plan";
import { describeSteps as lines } from "../../../../provider/planning/step";
import type { Desired } from "../../../../provider/planning/spec";
import { answerOf, goldens } from "../../../support/plans";
import { all, named, sight, type Seen } from "./model";
import { predictionsOf } from "../../../support/predictions";

const { toStored: kept, assume: recall, afterServerReplaced: underNew } = predictionsOf(previewModel);

/**
 * The words of `seen:` are of db-1, db-2, … in turn, or of the member that one names: `db-7=synced`. Who is seen and
 * not wanted leaves.
 */
const statuses = (words: string[]): Seen =>
  Object.fromEntries(
    words.map((word, index) => {
      const [, name = `db-${index + 1}`, text = ""] = /^(?:(db-\d+)=)?(.+)$/.exec(word) ?? [];
      return [name, sight(text, words.length)];
    }),
  );

const answer = (spec: Desired, observed: Seen): string[] => answerOf(galera, spec, observed);

/** Plans, and expects the same steps for Percona wherever no version matters. The others stand in `*-with-percona.plan`. */
function planForBoth(spec: Desired, observed: Seen) {
  const steps = plan(spec, observed);
  if (!Object.values(observed).some((each) => "version" in each || "writtenBy" in each))
    deepEqual(plan({ ...spec, vendor: "percona" }, observed), steps);
  return steps;
}

describe("galera plan", () => {
  goldens(`${__dirname}/plans`, { ...galera, plan: planForBoth }, ({ want: spec = [], seen: observed = [] }) => ({
    members: spec,
    seen: statuses(observed),
  }));

  it("what a preview takes for a new server is what the planner knows as such", () => {
    deepEqual(lines(plan({ members: ["db-1"] }, { "db-1": galera.model.newServer })).slice(0, 4), [
      "install db-1",
      "mount db-1",
      "configure db-1",
      "bootstrap db-1",
    ]);
    deepEqual(galera.model.newServer, sight("blank", 1));
  });

  it("a cluster that is down is never left at that, though the position of one that is to leave is unknown", () => {
    for (const lacks of ["uninstalled", "unmounted", "unconfigured"])
      notDeepEqual(
        answer({ members: named(3) }, { ...all(named(3), "whole:95"), "db-4": sight(`whole:-1,${lacks}`, 4) }),
        [],
        lacks,
      );
  });

  it("a member that is to leave is prepared only where the cluster starts from it", () => {
    const beside = (leaver: string) =>
      answer({ members: named(3) }, { ...all(named(3), "whole:81"), "db-4": sight(leaver, 4) });
    ok(beside("whole:95,uninstalled").includes("install db-4"));
    ok(!beside("whole:80,uninstalled").includes("install db-4"));
  });

  it("a member that nobody looked at is no reason to act", () => {
    const observed = all(named(3), "synced");
    delete observed["db-2"];
    throws(() => plan({ members: named(3) }, observed), {
      name: "Refused",
      message: /db-2 is unreachable \(not observed\)/,
    });
  });
});

describe("galera: a server that is made again over its volume", () => {
  const made = (word: string) => underNew(sight(word, 3));

  it("holds what its member held, unprepared, and where that ran its position is unknown", () => {
    deepEqual(made("whole@B:95,left"), sight("whole@B:95,left,uninstalled,unmounted,unconfigured", 3));
    deepEqual(made("synced@B"), sight("whole@B:-1,uninstalled,unmounted,unconfigured", 3));
    deepEqual(made("ready"), galera.model.newServer);
    deepEqual(made("foreign"), sight("foreign", 3));
  });

  it("is as new where nobody knows what its member held", () => {
    for (const word of ["starting", "unreachable", "split@0"]) deepEqual(made(word), galera.model.newServer, word);
  });
});

describe("galera recall", () => {
  const recalled = (...words: (string | undefined)[]) =>
    recall(
      named(words.length),
      Object.fromEntries(words.map((word, index) => [`db-${index + 1}`, word ? sight(word, words.length) : undefined])),
    );
  const well = (observed: Seen) => plan({ members: Object.keys(observed) }, observed).length === 0;

  it("of members of whom nothing is known is a well cluster of them", () => {
    for (const count of [1, 3, 5]) ok(well(recall(named(count), {})));
  });

  it("takes those who were up, starting, or receiving for well, and for one cluster", () =>
    ok(well(recalled("synced@B/2", "starting", "joining@B/1", "joining@A/9", undefined))));

  it("keeps what does not pass by itself: who is down, and whose volume is somebody else's", () => {
    const observed = recalled("synced@B/2", "whole@B:95", "foreign", "blank", "whole@B:95,left");
    deepEqual(
      [observed["db-2"], observed["db-3"], observed["db-4"], observed["db-5"]],
      ["whole@B:95", "foreign", "blank", "whole@B:95,left"].map((word) => sight(word, 5)),
    );
    deepEqual(lines(plan({ members: ["db-1", "db-2"] }, recalled("synced@B/2", "whole@B:95"))), [
      "join db-2",
      "verify db-1 db-2",
    ]);
  });

  it("keeps what a well member lacks", () => {
    deepEqual(lines(plan({ members: named(2) }, recalled("synced,unconfigured", "synced"))), [
      "configure db-1",
      "verify db-1 db-2",
    ]);
    deepEqual(lines(plan({ members: named(2) }, recalled("synced,new", "synced"))), ["verify db-1 db-2"]);
    deepEqual(lines(plan({ members: named(2) }, recalled("synced,unsecured", "synced"))), [
      "secure db-1",
      "verify db-1 db-2",
    ]);
  });

  it("keeps that members know other accounts, and only then which", () => {
    const remembered = (...words: string[]) =>
      kept(Object.fromEntries(words.map((word, index) => [`db-${index + 1}`, sight(word, words.length)])));
    deepEqual(
      lines(plan({ members: named(2) }, recall(named(2), remembered("synced,knows=more", "synced,knows=few")))),
      ["secure db-1 (synchronizes accounts that differ between members)", "verify db-1 db-2"],
    );
    ok(!("accounts" in remembered("synced,knows=all", "synced,knows=all")["db-1"]!));
  });

  it("takes a member that never could be seen for new, or for one that has still to leave", () => {
    for (const words of [
      ["synced", "unreachable", "synced"],
      ["blank", "unreachable", "ready"],
    ])
      deepEqual(recalled(...words)["db-2"], galera.model.newServer);
    ok(well(recall(named(2), { "db-1": sight("synced", 2), "db-2": sight("unreachable", 2) }, ["db-2"])));
  });

  it("counts only those who are up", () => {
    const observed = recalled("synced/3", "synced/3", "whole:95");
    deepEqual(
      [observed["db-1"], observed["db-2"]].map((each) => each?.is === "up" && each.size),
      [2, 2],
    );
  });

  it("keeps that the cluster has members who are not known", () => {
    throws(
      () => plan({ members: named(3) }, recalled("synced/5", "synced/5", "synced/5")),
      /cannot change a cluster that includes unknown members.*an interrupted run may have added them/,
    );
  });

  it("keeps that a member outside holds newer data than the cluster, and only then how far that has come", () => {
    const remembered = (...words: string[]) => {
      const observed = kept(
        Object.fromEntries(words.map((word, index) => [`db-${index + 1}`, sight(word, words.length)])),
      );
      return recall(Object.keys(observed), observed);
    };
    for (const inside of ["synced:90/1", "donor:90/1"])
      throws(
        () => plan({ members: named(3) }, remembered("whole:95", inside, "whole:95")),
        /cannot join a member that has newer writes than the running cluster/,
        inside,
      );
    const observed = remembered("synced:95/2", "synced:95/2", "whole:90");
    deepEqual(lines(plan({ members: named(3) }, observed)), ["join db-3", "verify db-1 db-2 db-3"]);
    ok(observed["db-1"]!.is === "up" && !("committed" in observed["db-1"]!));
  });

  it("is of the names asked for", () => deepEqual(Object.keys(recall(named(2), all(named(3), "synced"))), named(2)));
});
