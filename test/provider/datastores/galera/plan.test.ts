import { deepEqual, notDeepEqual, ok, throws } from "node:assert/strict";
import { galera } from "../../../../provider/datastores/galera";
import { model as previewModel } from "../../../../provider/datastores/galera/model";
import { plan } from "../../../../provider/datastores/galera/plan";
import { describeSteps as lines } from "../../../../provider/planning/step";
import type { DesiredClusterState } from "../../../../provider/planning/spec";
import { answerOf, goldens } from "../../../support/plans";
import { all, named, sight, type Seen } from "./model";
import { predictionsOf } from "../../../support/predictions";

const { toStored: kept, assume: recall, afterServerReplaced: underNew } = predictionsOf(previewModel);

/**
 * Parses the words of `seen:`. They describe db-1, db-2, … in order, unless one names its member: `db-7=synced`. A
 * member that is observed but not desired leaves.
 */
const statuses = (words: string[]): Seen =>
  Object.fromEntries(
    words.map((word, index) => {
      const [, name = `db-${index + 1}`, text = ""] = /^(?:(db-\d+)=)?(.+)$/.exec(word) ?? [];
      return [name, sight(text, words.length)];
    }),
  );

const answer = (spec: DesiredClusterState, observed: Seen): string[] => answerOf(galera, spec, observed);

/** Plans, and expects the same steps for Percona wherever no version matters. The others stand in `*-with-percona.plan`. */
function planForBoth(spec: DesiredClusterState, observed: Seen) {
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

  it("bootstraps from the status that a preview assumes for a new server", () => {
    deepEqual(lines(plan({ members: ["db-1"] }, { "db-1": galera.model.newServer })).slice(0, 4), [
      "install db-1",
      "mount db-1",
      "configure db-1",
      "bootstrap db-1",
    ]);
    deepEqual(galera.model.newServer, sight("blank", 1));
  });

  it("never returns an empty plan for a cluster that is down, even if a leaving member's position is unknown", () => {
    for (const lacks of ["uninstalled", "unmounted", "unconfigured"])
      notDeepEqual(
        answer({ members: named(3) }, { ...all(named(3), "whole:95"), "db-4": sight(`whole:-1,${lacks}`, 4) }),
        [],
        lacks,
      );
  });

  it("prepares a leaving member only if the cluster bootstraps from it", () => {
    const beside = (leaver: string) =>
      answer({ members: named(3) }, { ...all(named(3), "whole:81"), "db-4": sight(leaver, 4) });
    ok(beside("whole:95,uninstalled").includes("install db-4"));
    ok(!beside("whole:80,uninstalled").includes("install db-4"));
  });

  it("refuses to act if a member was not observed", () => {
    const observed = all(named(3), "synced");
    delete observed["db-2"];
    throws(() => plan({ members: named(3) }, observed), {
      name: "Refused",
      message: /db-2 is unreachable \(not observed\)/,
    });
  });
});

describe("galera: a replaced server with its existing volume", () => {
  const made = (word: string) => underNew(sight(word, 3));

  it("keeps its data and is unprepared, with an unknown position if it was running", () => {
    deepEqual(made("whole@B:95,left"), sight("whole@B:95,left,uninstalled,unmounted,unconfigured", 3));
    deepEqual(made("synced@B"), sight("whole@B:-1,uninstalled,unmounted,unconfigured", 3));
    deepEqual(made("ready"), galera.model.newServer);
    deepEqual(made("foreign"), sight("foreign", 3));
  });

  it("counts as new if its data is unknown", () => {
    for (const word of ["starting", "unreachable", "split@0"]) deepEqual(made(word), galera.model.newServer, word);
  });
});

describe("galera: the status that a preview assumes", () => {
  const recalled = (...words: (string | undefined)[]) =>
    recall(
      named(words.length),
      Object.fromEntries(words.map((word, index) => [`db-${index + 1}`, word ? sight(word, words.length) : undefined])),
    );
  const well = (observed: Seen) => plan({ members: Object.keys(observed) }, observed).length === 0;

  it("is a healthy cluster if nothing is known", () => {
    for (const count of [1, 3, 5]) ok(well(recall(named(count), {})));
  });

  it("treats members that were up, starting or joining as one healthy cluster", () =>
    ok(well(recalled("synced@B/2", "starting", "joining@B/1", "joining@A/9", undefined))));

  it("keeps lasting states: members that are down, and foreign volumes", () => {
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

  it("keeps a healthy member's pending steps", () => {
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

  it("keeps the accounts only if they differ between members", () => {
    const remembered = (...words: string[]) =>
      kept(Object.fromEntries(words.map((word, index) => [`db-${index + 1}`, sight(word, words.length)])));
    deepEqual(
      lines(plan({ members: named(2) }, recall(named(2), remembered("synced,knows=more", "synced,knows=few")))),
      ["secure db-1 (synchronizes accounts that differ between members)", "verify db-1 db-2"],
    );
    ok(!("accounts" in remembered("synced,knows=all", "synced,knows=all")["db-1"]!));
  });

  it("treats a member that was never reachable as new, or as still having to leave", () => {
    for (const words of [
      ["synced", "unreachable", "synced"],
      ["blank", "unreachable", "ready"],
    ])
      deepEqual(recalled(...words)["db-2"], galera.model.newServer);
    ok(well(recall(named(2), { "db-1": sight("synced", 2), "db-2": sight("unreachable", 2) }, ["db-2"])));
  });

  it("counts only running members in the cluster size", () => {
    const observed = recalled("synced/3", "synced/3", "whole:95");
    deepEqual(
      [observed["db-1"], observed["db-2"]].map((each) => each?.is === "up" && each.size),
      [2, 2],
    );
  });

  it("keeps the fact that the cluster has unknown members", () => {
    throws(
      () => plan({ members: named(3) }, recalled("synced/5", "synced/5", "synced/5")),
      /cannot change a cluster that includes unknown members.*an interrupted run may have added them/,
    );
  });

  it("keeps the cluster's seqno only if a member outside it has newer data", () => {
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

  it("covers only the requested members", () =>
    deepEqual(Object.keys(recall(named(2), all(named(3), "synced"))), named(2)));
});
