import type { Needs } from "../../guest/machine";
import { port, unit } from "./places";

/** Returns a Vertica member's requirements for its host. */
export const needs = (): Needs => ({
  server: "Vertica",
  release: "12",
  unit,
  processes: ["vertica"],
  packages: ["vertica"],
  rivals: ["vertica-client*"],
  ports: { clients: [port], members: [5434, 4803] },
  memory: { mib: 1024, by: "the minimum for Vertica's installer" },
  // Nodes are started over SSH, with the limits that Vertica's installer sets.
  files: { wanted: 1024, by: "the unit that starts a node at boot", packaged: 1024 },
  space: 1024,
});
