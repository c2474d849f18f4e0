import type { MachineRequirements } from "../../guest/machine";
import { clusterBusPort, packageNamePrefixes, port, vendorPackagesAndUser } from "./settings/configuration";
import type { Options } from "./options";

/** The MiB that a server needs for connections and replication, in addition to its keys. */
const overheadMib = 128;

/**
 * Returns the minimum and the recommended memory of a member's host. The recommendation is twice `maxMemory`.
 *
 * During an AOF rewrite or a snapshot, copy-on-write duplicates every modified page, which can double the memory in use
 * (Redis: Administration, "up to 2 times the memory normally used"). Without that headroom the kernel kills the server.
 */
function memoryRequirement({ maxMemory }: Pick<Options, "maxMemory">): MachineRequirements["memory"] {
  if (maxMemory === undefined) return { mib: overheadMib, by: "connections and replication buffers" };
  const mib = Math.ceil(parseMemorySize(maxMemory)! / 2 ** 20);
  return {
    mib: mib + overheadMib,
    by: `maxMemory = ${maxMemory} and ${overheadMib} MiB of overhead`,
    room: {
      mib: Math.max(2 * mib, mib + overheadMib),
      by: `maxMemory = ${maxMemory} and the same amount for copy-on-write during saves`,
    },
  };
}

/**
 * Returns a warning if the host has too little memory for `maxMemory`. The warning does not prevent the setting from
 * being applied. `total` is the host's memory in bytes.
 */
export function lowMemoryWarning(options: Pick<Options, "maxMemory">, total: string | undefined): string | undefined {
  const { room } = memoryRequirement(options);
  const hostMib = Math.floor(Number(total ?? Infinity) / 2 ** 20);
  // The kernel reserves part of the host's memory, so allow 10 % less.
  if (room === undefined || room.mib * 0.9 <= hostMib) return undefined;
  return `warning: ${room.by} need ${room.mib} MiB, but the host has ${hostMib} MiB. The kernel may kill the server under heavy writes. Lower \`maxMemory\`, or use a larger \`flavor\``;
}

/** Returns the requirements that the preflight checks apply to a member's host. */
export function hostRequirements(options: Options): MachineRequirements {
  const { server } = vendorPackagesAndUser(options);
  const clients = Number(options.configuration.maxclients ?? 10_000);
  return {
    server: options.vendor === "redis" ? "Redis" : "Valkey",
    release: options.vendor === "redis" && options.version !== "8.0" ? "12" : "13",
    unit: `${server}.service`,
    processes: [server],
    packages: packageNamePrefixes,
    rivals: options.vendor === "redis" ? ["valkey-server*"] : ["redis-server*"],
    ports: { clients: [port], members: [port, clusterBusPort] },
    memory: memoryRequirement(options),
    files: { wanted: clients + 32, by: "maxclients", packaged: 65_535 },
    space: 100,
  };
}

/** Parses a size into bytes as Redis does: `1k` is 1000 bytes and `1kb` is 1024. */
export function parseMemorySize(value: string | undefined): number | undefined {
  if (value === undefined) return undefined;
  const [, digits = "", unit = ""] = /^(\d+)([kmg]b?)?$/i.exec(value)!;
  const factor = { "": 1, k: 1e3, kb: 1024, m: 1e6, mb: 1024 ** 2, g: 1e9, gb: 1024 ** 3 }[unit.toLowerCase()]!;
  return Number(digits) * factor;
}
