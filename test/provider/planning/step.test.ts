import { deepEqual, equal } from "node:assert/strict";
import {
  batchRollingUpdateSteps,
  describeSteps as lines,
  maxUnavailableForQuorum,
  sequentialSteps,
  parallelSteps,
} from "../../../provider/planning/step";
import { memberNamesOf } from "../../../provider/planning/spec";
import { member } from "../../support/cluster";

const steps = (...texts: string[]) =>
  texts.map((text) => {
    const [what = "", ...on] = text.split(" ");
    return { do: what, on };
  });

describe("plan", () => {
  it("has no step for an empty list of members", () => {
    deepEqual([...parallelSteps("install", []), ...sequentialSteps("join", [])], []);
  });

  it("prints one line per step", () => {
    deepEqual(lines([...parallelSteps("install", ["a", "b"]), ...sequentialSteps("join", ["a", "b"])]), [
      "install a b",
      "join a",
      "join b",
    ]);
  });

  it("runs each queue in order, and batches identical steps of different queues up to the limit", () => {
    const restart = (name: string) => steps(`restart ${name}`);
    const again = (name: string) => steps(`rebuild ${name}`, `install ${name}`, `join ${name}`);
    const told = (queues: ReturnType<typeof steps>[][], most: number) =>
      lines(batchRollingUpdateSteps(queues, most, ["join"]));
    deepEqual(told([[restart("a")], [restart("b")], [restart("c")]], 1), ["restart a", "restart b", "restart c"]);
    deepEqual(told([[restart("a")], [restart("b")], [restart("c")]], 2), ["restart a b", "restart c"]);
    deepEqual(told([[again("a")], [again("b")], [restart("c")]], 3), [
      "rebuild a b",
      "install a b",
      "join a",
      "join b",
      "restart c",
    ]);
    deepEqual(
      told(
        [
          [restart("a"), restart("b")],
          [restart("c"), again("d")],
        ],
        2,
      ),
      ["restart a c", "restart b", "rebuild d", "install d", "join d"],
    );
    deepEqual(told([], 2), []);
    deepEqual(
      told(
        ["large", "small", "small"].map((note, index) => [[{ do: "resize", on: ["abc"[index]!], note }]]),
        3,
      ),
      ["resize a (large)", "resize b c (small)"],
    );
  });

  it("allows as many unavailable members as leave a majority after one more failure, and at least one", () => {
    for (let count = 1; count <= 40; count++) {
      const { most } = maxUnavailableForQuorum(count);
      for (let away = 1; away <= count; away++)
        equal(away <= most, away === 1 || count - away - 1 > count / 2, `${away} of ${count}`);
    }
    deepEqual(
      [5, 6, 7, 8, 9, 11].map((count) => maxUnavailableForQuorum(count).most),
      [1, 1, 2, 2, 3, 4],
    );
  });

  it("names members in their order", () =>
    deepEqual(memberNamesOf({ members: [member("db-2"), member("db-1")] }), ["db-2", "db-1"]));
});
