import { equal, match, notEqual } from "node:assert/strict";
import { recoveryApprovalToken, recoveryNotApprovedError } from "../../../../provider/datastores/vertica/epoch";

const logOf = (epoch: string, time: string) =>
  `Last good epoch: ${epoch} ended at '2026-03-04 ${time}+00'\nLast good catalog version: 0xc\nK-safety: 1\n`;

describe("the refusal to start Vertica from its last good epoch", () => {
  it("names that epoch and its time, and the member that has later commits", () => {
    const logs = { "w-1": logOf("0x2a", "10:00:09"), "w-2": logOf("0x1f", "10:00:00"), "w-3": "" };
    match(
      recoveryNotApprovedError({ epoch: 31, logs }).message,
      /w-1, w-2, w-3 is 31, which ended at 2026-03-04 10:00:00\+00; w-1 has epoch 42, which ended at 2026-03-04 10:00:09\+00\b(?!;)/,
    );
  });

  it("does not report the end time of a different epoch", () => {
    match(
      recoveryNotApprovedError({ epoch: 32, logs: { "w-1": logOf("0x1f", "10:00:00") } }).message,
      /is 32, whose end time is not in any Epoch\.log; w-1 has epoch 31/,
    );
  });

  it("prints evidence that is valid only for that epoch and those members", () => {
    const observed = { epoch: 31, logs: { "w-1": "", "w-2": "" } };
    match(
      recoveryNotApprovedError(observed).message,
      new RegExp(`from: "w-1", evidence: "${recoveryApprovalToken(observed)}"`),
    );
    equal(recoveryApprovalToken({ epoch: 31, logs: { "w-2": "", "w-1": "" } }), recoveryApprovalToken(observed));
    notEqual(recoveryApprovalToken({ ...observed, epoch: 30 }), recoveryApprovalToken(observed));
    notEqual(recoveryApprovalToken({ ...observed, logs: { "w-1": "" } }), recoveryApprovalToken(observed));
  });
});
