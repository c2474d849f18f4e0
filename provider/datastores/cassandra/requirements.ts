import type { Needs } from "../../guest/machine";
import { memberPort, port, server } from "./configuration";
import { mibOf, type Options } from "./options";
import { unit } from "./unit";

/** MiB beside the heap: what files are read through, and the JVM itself. */
const beside = 512;
/** MiB of heap with which a member still starts. */
const least = 256;

/** What a member needs of its machine. */
export function needs({ heap }: Pick<Options, "heap">): Needs {
  const mib = heap === undefined ? least : mibOf(heap);
  return {
    server: "Cassandra",
    release: "12",
    unit,
    processes: ["CassandraDaemon"],
    packages: [server.name],
    rivals: ["dse*", "scylla*"],
    ports: { clients: [port], members: [memberPort, 7199] },
    memory: {
      mib: mib + beside,
      by:
        heap === undefined
          ? `a heap of ${least} MiB and ${beside} MiB beside it`
          : `heap = ${heap} and ${beside} MiB beside it`,
    },
    files: { wanted: 10_000, by: "files of tables and connections", packaged: 1_048_576 },
    space: 700,
  };
}
