import type { Needs } from "../../guest/machine";
import type { Severity } from "../../member/demands";
import { newcomersAmong } from "../../member/newcomers";
import { port, unit } from "./places";
import { holdsData, type Sight } from "./sight";

/** The members whose servers are new. */
export const newcomers = (members: string[], seen: Record<string, Sight>): Record<string, Severity> =>
  newcomersAmong(members, seen, { holdsData, serves: ({ is }) => is === "up" });

/** What a member needs of its machine. */
export const needs = (): Needs => ({
  server: "Vertica",
  release: "12",
  unit,
  processes: ["vertica"],
  packages: ["vertica"],
  rivals: ["vertica-client*"],
  ports: { clients: [port], members: [5434, 4803] },
  memory: { mib: 1024, by: "the least that Vertica's installer asks for" },
  // Nodes are started over SSH, with the limits that Vertica's installer sets.
  files: { wanted: 1024, by: "the unit that starts a node at a boot", packaged: 1024 },
  space: 1024,
});
