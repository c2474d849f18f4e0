import type { MachineRequirements } from "../../guest/machine";
import { internodePort, clientPort, serverPackage } from "./configuration";
import { heapSizeInMib, type Options } from "./options";
import { systemdUnitName } from "./unit";

/** The memory needed in addition to the heap, for file buffers and the JVM itself. */
const offHeapMib = 512;
/** The smallest heap with which a member starts. */
const minHeapMib = 256;

/** Returns what Cassandra needs from a member's host, such as memory, disk space and free ports. */
export function hostRequirements({ heap }: Pick<Options, "heap">): MachineRequirements {
  const mib = heap === undefined ? minHeapMib : heapSizeInMib(heap);
  return {
    server: "Cassandra",
    release: "12",
    unit: systemdUnitName,
    processes: ["CassandraDaemon"],
    packages: [serverPackage.name],
    rivals: ["dse*", "scylla*"],
    ports: { clients: [clientPort], members: [internodePort, 7199] },
    memory: {
      mib: mib + offHeapMib,
      by:
        heap === undefined
          ? `a heap of ${minHeapMib} MiB and ${offHeapMib} MiB of off-heap memory`
          : `heap = ${heap} and ${offHeapMib} MiB of off-heap memory`,
    },
    files: { wanted: 10_000, by: "SSTables and connections", packaged: 1_048_576 },
    space: 700,
  };
}
