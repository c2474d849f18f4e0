import { equal, match, throws } from "node:assert/strict";
import { estimateRatio, formatRatio } from "../../bench/ratio";

describe("a benchmark's ratio", () => {
  const result = (...ratios: number[]) => formatRatio("time", estimateRatio(ratios), 1);

  it("is undecided when the pairs vary more than they differ from the limit", () =>
    equal(
      result(94.7 / 96.9, 86.5 / 103.9, 112.7 / 90.1),
      "- time: **1.01** (95% interval 0.60 to 1.67). Aim: at most 1, **undecided**.",
    ));

  it("meets or misses the limit only with its whole interval", () => {
    match(result(0.9, 0.91, 0.92), /, met\.$/);
    match(result(1.1, 1.11, 1.12), /\*\*not met\*\*/);
  });

  it("needs two pairs", () => throws(() => estimateRatio([1]), /fewer than two pairs/));
});
