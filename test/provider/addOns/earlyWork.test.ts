import { deepEqual } from "node:assert/strict";
import { EarlyWorkSchedule } from "../../../provider/addOns/earlyWork";

/** Returns the steps before which any member begins, each with those members. */
function startsIn(...steps: string[]): string[] {
  const schedule = new EarlyWorkSchedule();
  return steps.flatMap((line) => {
    const [action, ...on] = line.split(" ");
    const due = schedule.dueBefore({ do: action!, on });
    return due.length === 0 ? [] : [`${action}: ${due.join(" ")}`];
  });
}

describe("the early work of a new cluster's members", () => {
  it("begins on one member at a time, and last on the member that started first", () =>
    deepEqual(startsIn("install a b c", "configure a b c", "bootstrap a", "secure a", "join b", "join c"), [
      "bootstrap: b",
      "join: c",
      "join: a",
    ]));

  it("begins after a start of all members at once", () =>
    deepEqual(startsIn("install a b", "start a b", "join a b", "verify a b"), ["join: a b"]));

  it("leaves out the members that an earlier run installed", () =>
    deepEqual(startsIn("install c", "mount c", "join b", "join c", "verify a b c"), ["join: c"]));
});
