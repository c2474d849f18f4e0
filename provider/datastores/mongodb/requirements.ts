import type { Needs } from "../../guest/machine";
import type { Options } from "./options";
import { roleOf, type Role } from "./roles";

/** Where clients and members reach a server: MongoDB's own numbers. */
export const ports: Record<Role, number> = { config: 27019, shard: 27018, router: 27017 };

/** What a member needs of its machine: a router keeps no data, so it does with less. */
export function needs({ vendor }: Pick<Options, "vendor">, member: string): Needs {
  const role = roleOf(member);
  const program = role === "router" ? "mongos" : "mongod";
  const own = vendor === "percona" ? "percona-server-mongodb" : "mongodb-org";
  return {
    server: "MongoDB",
    release: "12",
    // No package has a unit for routers: a step writes it.
    unit: `${program}.service`,
    processes: [program],
    packages: [own],
    rivals: vendor === "percona" ? ["mongodb-org*"] : ["percona-server-mongodb*"],
    ports: role === "router" ? { clients: [ports.router], members: [] } : { clients: [], members: [ports[role]] },
    // An idle 8.0 takes 190 MiB, a router 94; the cache of data is 256 MiB at least.
    memory:
      role === "router" ? { mib: 256, by: "a router" } : { mib: 768, by: "a cache of 256 MiB and MongoDB itself" },
    files: { wanted: 64_000, by: "files of collections and connections", packaged: 64_000 },
    space: 1024,
  };
}
