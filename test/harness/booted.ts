import type { Step } from "../../provider/planning/step";

/**
 * Whether a server that was down came up with its machine: one that gets another flavor boots, and nothing tells before
 * whether its database starts by itself then.
 */
export const cameWithBoot = (
  before: Record<string, { is: string }>,
  { do: act, argument: what, on }: Step,
  observed: Record<string, { is: string }>,
): boolean =>
  act === "resize" &&
  what === "idle" &&
  on.some((name) => before[name]?.is === "down" && observed[name]?.is !== "down");
