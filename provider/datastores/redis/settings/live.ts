import { errorMessage } from "../../../errors";
import type { Guest } from "../../../guest/guest";
import { sh } from "../../../guest/shell";
import { runWriteCommands, type Command, type RedisContext } from "../cluster/client";
import { markRestartPending, configFile, runningHeaderFile, settingLine, serverSettings } from "./configuration";

/**
 * The settings whose values are lists. A file may separate their items with several spaces, but `CONFIG SET` allows
 * only one.
 */
const listSettings = [
  "save",
  "client-output-buffer-limit",
  "oom-score-adj-values",
  "latency-tracking-info-percentiles",
];

/**
 * The `CONFIG SET` errors for a setting that is valid only in the file, and for an immutable setting (Redis 7.0 and
 * 8.0, Valkey 8.1).
 */
const rejectionPatterns = [
  /Unknown option or number of arguments for CONFIG SET - '([^']+)'/,
  /argument '([^']+)'\) - can't set immutable config/,
];

/**
 * Runs the given commands on a server and applies every setting that it accepts at runtime. Rejected settings are
 * dropped, and the rest is retried. A file-only setting exists just for backward compatibility, so it is ignored. If an
 * immutable setting has changed, the server is marked so that the next observation shows a pending restart.
 */
export async function applyLiveSettings(
  { authority, spec: { options } }: Pick<RedisContext, "authority" | "spec">,
  guest: Guest,
  commands: Command[],
): Promise<void> {
  const { live } = serverSettings(options);
  const remaining = new Map(
    Object.entries(live).map(([key, value]) => [key, listSettings.includes(key) ? value.replace(/\s+/g, " ") : value]),
  );
  const tryApply = () =>
    runWriteCommands(guest, authority, [...commands, ["CONFIG", "SET", ...[...remaining].flat()]]).then(
      () => undefined,
      (error: unknown) => error,
    );
  for (let failure = await tryApply(); failure !== undefined; failure = await tryApply()) {
    const [unknown, immutable] = rejectionPatterns.map((pattern) => pattern.exec(errorMessage(failure))?.[1]);
    const key = unknown ?? immutable;
    if (key === undefined || !remaining.delete(key)) throw failure;
    if (immutable !== undefined && !(await guest.probe(sh`cat ${configFile}`)).includes(settingLine(key, live[key]!)))
      await guest.write(
        runningHeaderFile,
        markRestartPending(await guest.probe(sh`cat ${runningHeaderFile} 2>/dev/null || true`)),
      );
  }
}
