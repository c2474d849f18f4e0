import { deepEqual, equal, rejects } from "node:assert/strict";
import { runOneMemberAtATime, memoizePerStep } from "../../../provider/member/stepCoordination";

const step = () => ({ do: "restart", on: ["a", "b", "c"] });

describe("coordination between the members of a step", () => {
  it("memoizes a result per step and per key", async () => {
    let asked = 0;
    const ask = () => Promise.resolve(++asked);
    const [one, another] = [step(), step()];
    const questions = [
      [one, "who"],
      [one, "who"],
      [one, "how"],
      [another, "who"],
    ] as const;
    deepEqual(await Promise.all(questions.map(([of, question]) => memoizePerStep(of, question, ask))), [1, 1, 2, 3]);
  });

  it("runs the members one at a time", async () => {
    const [told, one]: [string[], ReturnType<typeof step>] = [[], step()];
    await Promise.all(
      one.on.map((name) =>
        runOneMemberAtATime(one, name, async () => {
          told.push(`${name} begins`);
          await new Promise((resolve) => setTimeout(resolve, 5));
          told.push(`${name} ends`);
        }),
      ),
    );
    deepEqual(
      told,
      one.on.flatMap((name) => [`${name} begins`, `${name} ends`]),
    );
  });

  it("skips the remaining members after a failure, and fails each of them", async () => {
    const one = step();
    let begun = 0;
    const turns = one.on.map((name) =>
      runOneMemberAtATime(one, name, () => {
        begun++;
        return Promise.reject(new Error("it does not start"));
      }),
    );
    await Promise.all([
      rejects(turns[0]!, /it does not start/),
      rejects(turns[1]!, /^Error: cannot continue with b, because another member failed to rejoin/),
      rejects(turns[2]!, /^Error: cannot continue with c, because another member failed to rejoin/),
    ]);
    equal(begun, 1);
  });
});
