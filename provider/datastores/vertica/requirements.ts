import type { Needs } from "../../guest/machine";
import { port, unit } from "./places";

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
