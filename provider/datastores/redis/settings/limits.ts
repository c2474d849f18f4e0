import { configFile } from "./configuration";
import { canonicalSettingName, normalizeSettingValue, type Options } from "../options";

/**
 * The file that the server starts with. It sets the memory-based limits, then includes the configuration file, which
 * may override them.
 */
export const startupConfigFile = "/run/datastores/server.conf";

/**
 * Returns the default settings that depend on the host's memory. `share` divides the memory in KiB by `divisor`, and
 * returns at least `minimum`.
 *
 * A primary buffers all writes while a replica loads a full sync. By default it disconnects the replica at 64 MiB, so a
 * sync that takes minutes restarts forever. These settings allow an eighth of the memory for that buffer, and a larger
 * backlog for short disconnections. The replication timeout grows with the memory, as the pauses in a full sync do.
 * Lazy flushing keeps FLUSHALL from blocking other clients.
 */
const limitSettings = (share: (divisor: number, minimum: number) => string): Record<string, string> => ({
  "client-output-buffer-limit": `replica ${share(8, 256 * 1024)}kb 0 0`,
  "repl-backlog-size": `${share(256, 10 * 1024)}kb`,
  // Two seconds per GiB.
  "repl-timeout": share(2 ** 19, 60),
  "lazyfree-lazy-user-flush": "yes",
});

/**
 * Returns the memory-based limits to apply to a running server, except those that the user has set. `memory` is the
 * host's memory in bytes, as the server reports it.
 */
export function memoryBasedLimits(
  memory: string | undefined,
  { configuration }: Pick<Options, "configuration">,
): Record<string, string> {
  if (memory === undefined) return {};
  const userSettings = new Map(
    Object.entries(configuration).map(([name, value]) => [canonicalSettingName(name), normalizeSettingValue(value)]),
  );
  const isUnset = (name: string) =>
    !userSettings.has(name) ||
    (name === "client-output-buffer-limit" && !/replica|slave/i.test(userSettings.get(name)!));
  const all = limitSettings((divisor, minimum) =>
    String(Math.max(minimum, Math.floor(Number(memory) / 1024 / divisor))),
  );
  return Object.fromEntries(Object.entries(all).filter(([name]) => isUnset(name)));
}

/**
 * Returns shell commands that write the server's startup file. They run at each start, because the host may have been
 * resized. They make the file readable, because the server runs as another user and the unit creates private files.
 */
export function writeStartupConfigScript({ persistence }: Pick<Options, "persistence">): string {
  const settings = {
    ...limitSettings((divisor, minimum) => `$((kib / ${divisor} > ${minimum} ? kib / ${divisor} : ${minimum}))`),
    // Without a `save` setting, the server would otherwise exit without writing a snapshot.
    ...(persistence === "snapshots" && { "shutdown-on-sigterm": "save" }),
  };
  const lines = [...Object.entries(settings).map(([name, value]) => `${name} ${value}`), `include ${configFile}`];
  const echoes = lines.map((line) => `echo ${line}; `).join("");
  return [
    "read -r name kib unit </proc/meminfo",
    `{ ${echoes}} >${startupConfigFile}`,
    `chmod 755 ${startupConfigFile.replace(/\/[^/]+$/, "")}`,
    `chmod 644 ${startupConfigFile}`,
  ].join("; ");
}
