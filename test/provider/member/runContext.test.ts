import { deepEqual } from "node:assert/strict";
import { handlerThatRunsOncePerStep } from "../../../provider/member/runContext";
import { cluster, member } from "../../support/cluster";

describe("oncePerStepHandler", () => {
  it("runs the action once for all members of the step, including leaving ones", async () => {
    const db = {
      ...cluster(["db-1", "db-2"], {}, () => Promise.reject(new Error("nobody"))),
      leaving: [member("db-3")],
    };
    const calls: string[][] = [];
    const step = handlerThatRunsOncePerStep(async (_, members) => void calls.push(members.map(({ name }) => name)));
    const on = ["db-3", "db-2"];
    await Promise.all(on.map((name) => step(db, member(name), { on })));
    deepEqual(calls, [["db-2", "db-3"]]);
  });
});
