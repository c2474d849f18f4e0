import type { MachineRequirements } from "../../guest/machine";
import { clientPort, systemdUnit } from "./layout";

/** Returns what Vertica needs from a member's host, such as memory, disk space and free ports. */
export const hostRequirements = (): MachineRequirements => ({
  server: "Vertica",
  release: "12",
  unit: systemdUnit,
  processes: ["vertica"],
  packages: ["vertica"],
  rivals: ["vertica-client*"],
  ports: { clients: [clientPort], members: [5434, 4803] },
  memory: { mib: 1024, by: "the minimum for Vertica's installer" },
  // Nodes are started over SSH, with the limits that Vertica's installer sets.
  files: { wanted: 1024, by: "the unit that starts a node at boot", packaged: 1024 },
  space: 1024,
});
