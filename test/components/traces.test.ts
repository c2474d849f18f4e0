import { deepEqual, equal, throws } from "node:assert/strict";
import { withShortTraces } from "../../components/stackTraces";

describe("stack traces, while resources are registered", () => {
  const linesOf = ({ stack = "" }: Error) => stack.split("\n").filter((line) => line.startsWith("    at ")).length;
  const before = Error.stackTraceLimit;
  const limits = (): number[] => [withShortTraces(() => linesOf(new Error())), Error.stackTraceLimit];
  afterEach(() => {
    Error.stackTraceLimit = before;
    delete process.env.PULUMI_DEBUG_PROMISE_LEAKS;
  });

  it("are short, and then as before", () => deepEqual(limits(), [3, before]));

  it("are as before also after an error, which names its place", () => {
    const broken = () => {
      throw new Error("broken");
    };
    throws(
      () => withShortTraces(broken),
      ({ stack }: Error) => /at broken .*traces\.test/.test(stack!),
    );
    equal(Error.stackTraceLimit, before);
  });

  it("stay shorter where the program has them so, and full where properties without a value are looked for", () => {
    Error.stackTraceLimit = 1;
    deepEqual(limits(), [1, 1]);
    Error.stackTraceLimit = 5;
    process.env.PULUMI_DEBUG_PROMISE_LEAKS = "true";
    deepEqual(limits(), [5, 5]);
  });
});
