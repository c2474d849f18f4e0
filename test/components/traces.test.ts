import { deepEqual, equal, throws } from "node:assert/strict";
import { withShortStackTraces } from "../../components/stackTraces";

describe("stack traces, while resources are registered", () => {
  const linesOf = ({ stack = "" }: Error) => stack.split("\n").filter((line) => line.startsWith("    at ")).length;
  const before = Error.stackTraceLimit;
  const limits = (): number[] => [withShortStackTraces(() => linesOf(new Error())), Error.stackTraceLimit];
  afterEach(() => {
    Error.stackTraceLimit = before;
    delete process.env.PULUMI_DEBUG_PROMISE_LEAKS;
  });

  it("are shortened, and the limit is restored afterwards", () => deepEqual(limits(), [3, before]));

  it("keep an error's location, and the limit is restored after the error", () => {
    const broken = () => {
      throw new Error("broken");
    };
    throws(
      () => withShortStackTraces(broken),
      ({ stack }: Error) => /at broken .*traces\.test/.test(stack!),
    );
    equal(Error.stackTraceLimit, before);
  });

  it("keep a lower limit, and are not shortened while promise leaks are debugged", () => {
    Error.stackTraceLimit = 1;
    deepEqual(limits(), [1, 1]);
    Error.stackTraceLimit = 5;
    process.env.PULUMI_DEBUG_PROMISE_LEAKS = "true";
    deepEqual(limits(), [5, 5]);
  });
});
