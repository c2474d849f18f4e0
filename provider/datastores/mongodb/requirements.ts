import type { MachineRequirements } from "../../guest/machine";
import type { Options } from "./options";
import { roleOf, type Role } from "./roles";

/** The port on which each role listens. These are MongoDB's defaults. */
export const portsByRole: Record<Role, number> = { config: 27019, shard: 27018, router: 27017, replica: 27017 };

/** Returns a member's requirements for its host. A router stores no data, so it needs less memory. */
export function hostRequirements({ vendor }: Pick<Options, "vendor">, member: string): MachineRequirements {
  const role = roleOf(member);
  const program = role === "router" ? "mongos" : "mongod";
  const packageName = vendor === "percona" ? "percona-server-mongodb" : "mongodb-org";
  return {
    server: "MongoDB",
    release: "12",
    // No package ships a unit for routers, so the `install` step writes one.
    unit: `${program}.service`,
    processes: [program],
    packages: [packageName],
    rivals: vendor === "percona" ? ["mongodb-org*"] : ["percona-server-mongodb*"],
    ports:
      role === "router" || role === "replica"
        ? { clients: [portsByRole[role]], members: [] }
        : { clients: [], members: [portsByRole[role]] },
    // An idle mongod 8.0 uses 190 MiB and a router 94 MiB. The storage engine's cache takes at least 256 MiB.
    memory:
      role === "router" ? { mib: 256, by: "a router" } : { mib: 768, by: "a cache of 256 MiB and MongoDB itself" },
    files: { wanted: 64_000, by: "collection files and connections", packaged: 64_000 },
    processor: { amd64: { flag: "avx", title: "AVX" }, arm64: { flag: "atomics", title: "ARMv8.2" } },
    space: 1024,
  };
}
