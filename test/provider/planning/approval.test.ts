import { deepEqual, equal } from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { datastoreByName } from "../../../provider/datastores";
import { unapprovedSteps } from "../../../provider/planning/approval";
import { describeSteps as lines, type Step } from "../../../provider/planning/step";
import { parseSteps as steps } from "../../support/steps";

const unapproved = (plan: Step[], listed: Step[], { datastore = "galera", resuming = false } = {}) =>
  lines(unapprovedSteps(plan, { steps: listed, resuming }, datastoreByName(datastore).actions.approval));

describe("approval of steps", () => {
  const listed = steps("install db-1 db-2", "bootstrap db-1", "join db-2");

  it("accepts the listed steps, fewer steps, and steps that need no approval", () => {
    deepEqual(unapproved(listed, listed), []);
    deepEqual(unapproved(steps("stop db-2", "join db-2", "verify db-1 db-2"), listed), []);
    deepEqual(unapproved([], []), []);
  });

  it("names only the members for which a step was not listed", () => {
    deepEqual(unapproved(steps("bootstrap db-2"), listed), ["bootstrap db-2"]);
    deepEqual(unapproved(steps("clean db-1 db-2"), steps("clean db-1", "join db-2")), ["clean db-2"]);
    deepEqual(unapproved(steps("bootstrap db-1"), steps("bootstrap db-10")), ["bootstrap db-1"]);
  });

  it("treats a step without members as that step on any member", () => {
    deepEqual(unapproved(steps("recover db-2"), steps("stop db-1", "recover")), []);
    deepEqual(unapproved(steps("stop db-1", "recover"), steps("recover db-2")), []);
    deepEqual(unapproved(steps("stop db-1", "recover"), steps("bootstrap db-1", "stop db-1")), ["recover"]);
    deepEqual(unapproved(steps("leave db-2"), steps("recover")), ["leave db-2"]);
  });

  it("ignores the note beside a step", () => {
    const restart = (on: string[], words: string): Step => ({ do: "restart", on, note: words });
    deepEqual(unapproved(steps("restart db-2"), [restart(["db-1"], "after db-2 is back")]), ["restart db-2"]);
    deepEqual(unapproved(steps("restart db-2"), [restart([], "if needed")]), []);
  });

  it("lets a resize or rebuild approve a restart of the same member, but not the reverse", () => {
    deepEqual(unapproved(steps("restart db-1 db-2 db-3"), steps("resize db-1", "rebuild db-2")), ["restart db-3"]);
    deepEqual(unapproved(steps("resize db-1"), steps("restart db-1")), ["resize db-1"]);
  });

  it("needs no approval to resize a server whose database is down", () =>
    deepEqual(unapproved([{ do: "resize", on: ["db-1"], argument: "idle" }], []), []));

  for (const datastore of ["cassandra", "mongodb"])
    it(`approves ${datastore}'s remove by the removed member, not by the member that runs it`, () => {
      const remove = (what: string, on: string): Step[] => [{ do: "remove", on: [on], argument: what }];
      deepEqual(unapproved(remove("db-4", "db-1"), [], { datastore }), ["remove db-4"]);
      deepEqual(unapproved(remove("db-4", "db-1"), remove("db-5", "db-1"), { datastore }), ["remove db-4"]);
      deepEqual(unapproved(remove("db-4", "db-1"), remove("db-4", "db-2"), { datastore }), []);
      deepEqual(unapproved(remove("db-4", "db-1"), steps("leave db-4"), { datastore }), []);
    });

  for (const datastore of ["mongodb", "vertica"])
    it(`refuses an unlisted drain of ${datastore}`, () => {
      deepEqual(unapproved(steps("drain db-4"), [], { datastore }), ["drain db-4"]);
      deepEqual(unapproved(steps("drain db-4"), steps("verify", "leave"), { datastore }), []);
    });

  it("lets a resumed run perform disruptive steps, but no unlisted irreversible step", () => {
    const plan = steps("bootstrap db-2", "restart db-1", "drain db-4", "recover db-1", "commit db-1");
    const options = { datastore: "mongodb", resuming: true };
    deepEqual(unapproved(plan, [], options), ["bootstrap db-2", "recover db-1", "commit db-1"]);
    deepEqual(unapproved(plan, steps("bootstrap db-1"), options), ["recover db-1", "commit db-1"]);
  });

  for (const datastore of ["galera", "redis", "cassandra", "mongodb", "vertica"])
    it(`is documented in docs/checks.md for every step of ${datastore}`, () => {
      const page = readFileSync(join(__dirname, "../../../docs/checks.md"), "utf8");
      const labels = { always: "always", unlessResuming: "unless the run resumes", never: "never" };
      for (const [step, { required }] of Object.entries(datastoreByName(datastore).actions.approval)) {
        const row = page.split("\n").find((line) => line.startsWith(`| ${labels[required]}`))!;
        equal(row.split("|")[2]!.includes(`\`${step}\``), true, `${step} is missing from: ${row}`);
      }
    });
});
