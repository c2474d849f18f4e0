import type { Step } from "../../provider/planning/step";

/**
 * Returns whether a database that was down started when its server booted. A resize reboots the server, and the model
 * cannot predict whether the database then starts by itself.
 */
export const cameWithBoot = (
  before: Record<string, { is: string }>,
  { do: act, argument: what, on }: Step,
  observed: Record<string, { is: string }>,
): boolean =>
  act === "resize" &&
  what === "idle" &&
  on.some((name) => before[name]?.is === "down" && observed[name]?.is !== "down");
