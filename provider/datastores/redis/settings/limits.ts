import { configDirectory, configFile } from "./configuration";
import { canonicalSettingName, normalizeSettingValue, type Options } from "../options";
import { tuningFile } from "./tuning";

/**
 * The configuration file that is passed to the server at startup. It sets the replication limits that depend on the
 * host's memory, and the derived settings. It then includes the main configuration file, which may override them.
 */
export const startupConfigFile = "/run/datastores/server.conf";

/**
 * Returns the replication limits that this package sets by default, and one related setting. `share(divisor, minimum)`
 * must return `max(host memory in KiB / divisor, minimum)`, as a number or as a shell expression.
 *
 * - A primary buffers all writes while a replica loads a full sync. With Redis's default limit of 64 MiB, a sync that
 *   takes minutes restarts forever. The limit is therefore raised to an eighth of the memory.
 * - A larger backlog lets a replica resume after a short disconnection.
 * - The replication timeout grows with the memory, because the pauses in a full sync do too.
 * - Lazy flushing keeps FLUSHALL from blocking other clients.
 */
const limitSettings = (share: (divisor: number, minimum: number) => string): Record<string, string> => ({
  "client-output-buffer-limit": `replica ${share(8, 256 * 1024)}kb 0 0`,
  "repl-backlog-size": `${share(256, 10 * 1024)}kb`,
  // Two seconds per GiB.
  "repl-timeout": share(2 ** 19, 60),
  "lazyfree-lazy-user-flush": "yes",
});

/**
 * Returns the replication limits for a running server, sized from the host's memory. Settings that the user has set in
 * `configuration` are left out. `memory` is in bytes, as `INFO` reports it.
 */
export function replicationLimitsForMemory(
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
 * Returns shell commands that write `startupConfigFile`. The commands run at each start, because a resize may have
 * changed the host's memory.
 */
export function writeStartupConfigScript({ persistence, tuning }: Pick<Options, "persistence" | "tuning">): string {
  const settings = {
    ...limitSettings((divisor, minimum) => `$((kib / ${divisor} > ${minimum} ? kib / ${divisor} : ${minimum}))`),
    // Without a `save` setting, the server would otherwise exit without writing a snapshot.
    ...(persistence === "snapshots" && { "shutdown-on-sigterm": "save" }),
  };
  const commands = [
    ...Object.entries(settings).map(([name, value]) => `echo ${name} ${value}`),
    tuning && `cat ${tuningFile}`,
    `echo include ${configFile}`,
    `find ${configDirectory} -name '*.users' | sed 's/^/include /'`,
  ].filter(Boolean);
  return [
    "read -r name kib unit </proc/meminfo",
    `{ ${commands.join("; ")}; } >${startupConfigFile}`,
    // The unit creates private files, but the server runs as another user and must read this one.
    `chmod 755 ${startupConfigFile.replace(/\/[^/]+$/, "")}`,
    `chmod 644 ${startupConfigFile}`,
  ].join("; ");
}
