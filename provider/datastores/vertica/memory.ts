import { defaultModel, lastingOf, prepared, type Model } from "../../member/memory";
import type { Sights } from "../../member/sight";
import { holdsData, type Sight, type Up } from "./sight";

/** The preview model of Vertica's members. */
export const model: Model<Sight> = {
  ...defaultModel,
  healthy: (_, members, last) => ({
    ...well(members),
    ...(last && "installed" in last && lastingOf(last, ["release"])),
  }),
  stopped: (_, members) => ({ is: "down", data: true, ...enrolledWith(members), held: true }),
  holdsData,
  // An administration tool that is running now has ended by the next run.
  volatileFields: () => ["busy"],
  settle,
};

/** What is known of the host of a member that lacks nothing. */
const enrolledWith = (names: string[]) => ({ ...prepared, enrolled: true as const, hosts: names, listed: names });

/** A member of a database on these that lacks nothing. */
const well = (names: string[]): Up => ({
  is: "up",
  nodes: Object.fromEntries(names.map((name) => [name, "UP"])),
  ephemeral: [],
  tuned: true,
  secured: true,
  current: true,
  ...enrolledWith(names),
});

/** Makes the running nodes report each other as up. */
function settle(sights: Sights<Sight>): Record<string, Sight> {
  const running = Object.fromEntries(sights.flatMap(([name, { is }]) => (is === "up" ? [[name, "UP"]] : [])));
  return Object.fromEntries(
    sights.map(([name, sight]) => [
      name,
      sight.is === "up" ? { ...sight, nodes: { ...sight.nodes, ...(running as Up["nodes"]) } } : sight,
    ]),
  );
}
