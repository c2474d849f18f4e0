import type { Needs } from "../../guest/machine";
import { busPort, families, port, vendorOf } from "./settings/configuration";
import type { Options } from "./options";

/** MiB beside the keys, for connections and replication. */
const beside = 128;

/**
 * While a server writes its data anew, or makes a snapshot, the memory that is written to meanwhile is there twice: in
 * the worst case all of it (Redis: Administration, "up to 2 times the memory normally used"). Without that room the
 * kernel ends the server.
 */
function memoryOf({ maxMemory }: Pick<Options, "maxMemory">): Needs["memory"] {
  if (maxMemory === undefined) return { mib: beside, by: `${beside} MiB beside the keys` };
  const mib = Math.ceil(sizeOf(maxMemory)! / 2 ** 20);
  return {
    mib: mib + beside,
    by: `maxMemory = ${maxMemory} and ${beside} MiB beside it`,
    room: {
      mib: Math.max(2 * mib, mib + beside),
      by: `maxMemory = ${maxMemory} and as much again, for what changes while a server writes its data anew,`,
    },
  };
}

/** What a running server is to be told of `maxMemory` where its machine has no such room; nothing refuses it. */
export function tooLittle(options: Pick<Options, "maxMemory">, total: string | undefined): string | undefined {
  const { room } = memoryOf(options);
  const there = Math.floor(Number(total ?? Infinity) / 2 ** 20);
  // A machine keeps some of its memory for itself.
  if (room === undefined || room.mib * 0.9 <= there) return undefined;
  return `warning: ${room.by} are ${room.mib} MiB, and the machine has ${there} MiB: the kernel may end the server while clients write much. Lower \`maxMemory\`, or take a larger \`flavor\``;
}

/** What a member needs of its machine. */
export function needs(options: Options): Needs {
  const { server } = vendorOf(options);
  const clients = Number(options.configuration.maxclients ?? 10_000);
  return {
    server: options.vendor === "redis" ? "Redis" : "Valkey",
    release: options.vendor === "redis" && options.version !== "8.0" ? "12" : "13",
    unit: `${server}.service`,
    processes: [server],
    packages: families,
    rivals: options.vendor === "redis" ? ["valkey-server*"] : ["redis-server*"],
    ports: { clients: [port], members: [port, busPort] },
    memory: memoryOf(options),
    files: { wanted: clients + 32, by: "maxclients", packaged: 65_535 },
    space: 100,
  };
}

/** Bytes, as Redis reads them: `1k` is a thousand of them, `1kb` 1024. */
export function sizeOf(value: string | undefined): number | undefined {
  if (value === undefined) return undefined;
  const [, digits = "", unit = ""] = /^(\d+)([kmg]b?)?$/i.exec(value)!;
  const factor = { "": 1, k: 1e3, kb: 1024, m: 1e6, mb: 1024 ** 2, g: 1e9, gb: 1024 ** 3 }[unit.toLowerCase()]!;
  return Number(digits) * factor;
}
