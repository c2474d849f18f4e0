import { optionsFile } from "./configuration";
import { settingOf, valueOf, type Options } from "../options";

/** What a server starts with: the limits of its machine, then its options, which may have others. */
export const startFile = "/run/datastores/server.conf";

/**
 * Settings that follow from a machine's memory. `share` gives a part of its KiB, or the least.
 *
 * While a replica reads its primary's data, the primary keeps all writes for it. By default it gives up at 64 MiB, and
 * a replica that reads for minutes begins anew, for ever. So it may keep an eighth of the memory, and more of the last
 * writes for one that was away for a moment; and the pauses of a full sync, which grow with the memory, are no end of
 * it. And who empties a server by one word holds up nobody.
 */
const limits = (share: (part: number, least: number) => string): Record<string, string> => ({
  "client-output-buffer-limit": `replica ${share(8, 256 * 1024)}kb 0 0`,
  "repl-backlog-size": `${share(256, 10 * 1024)}kb`,
  // Seconds: two for each GiB.
  "repl-timeout": share(2 ** 19, 60),
  "lazyfree-lazy-user-flush": "yes",
});

/**
 * The limits that a running server is given, on a machine with so many bytes of memory, as the server says: those that
 * the user has not set.
 */
export function limitsOf(
  memory: string | undefined,
  { configuration }: Pick<Options, "configuration">,
): Record<string, string> {
  if (memory === undefined) return {};
  const given = new Map(Object.entries(configuration).map(([name, value]) => [settingOf(name), valueOf(value)]));
  const isFree = (name: string) =>
    !given.has(name) || (name === "client-output-buffer-limit" && !/replica|slave/i.test(given.get(name)!));
  const all = limits((part, least) => String(Math.max(least, Math.floor(Number(memory) / 1024 / part))));
  return Object.fromEntries(Object.entries(all).filter(([name]) => isFree(name)));
}

/**
 * Shell commands that write the file with which a server starts. At each start, for the machine may have another flavor
 * since. The server runs as another user, and the unit's files are for nobody else.
 */
export function writeStartFile({ persistence }: Pick<Options, "persistence">): string {
  const settings = {
    ...limits((part, least) => `$((kib / ${part} > ${least} ? kib / ${part} : ${least}))`),
    // Without a setting `save` it would end with nothing written.
    ...(persistence === "snapshots" && { "shutdown-on-sigterm": "save" }),
  };
  const lines = [...Object.entries(settings).map(([name, value]) => `${name} ${value}`), `include ${optionsFile}`];
  const echoes = lines.map((line) => `echo ${line}; `).join("");
  return [
    "read -r name kib unit </proc/meminfo",
    `{ ${echoes}} >${startFile}`,
    `chmod 755 ${startFile.replace(/\/[^/]+$/, "")}`,
    `chmod 644 ${startFile}`,
  ].join("; ");
}
