import { errorMessage } from "../../../errors";
import type { Guest } from "../../../guest/guest";
import { sh } from "../../../guest/shell";
import { runWriteCommands, type Command, type RedisContext } from "../cluster/client";
import {
  withRestartPending,
  configFile,
  runningSettingsFile,
  formatSettingLine,
  serverSettings,
} from "./configuration";

/**
 * The settings whose values are space-separated lists. redis.conf allows several spaces between the items, but `CONFIG
 * SET` allows only one.
 */
const listSettings = [
  "save",
  "client-output-buffer-limit",
  "oom-score-adj-values",
  "latency-tracking-info-percentiles",
];

/**
 * Patterns for the two errors with which `CONFIG SET` rejects a setting (Redis 7.0 and 8.0, Valkey 8.1). The first
 * matches a setting that is valid only in redis.conf. The second matches an immutable setting.
 */
const rejectionPatterns = [
  /Unknown option or number of arguments for CONFIG SET - '([^']+)'/,
  /argument '([^']+)'\) - can't set immutable config/,
];

/**
 * Runs `commands` on a server, then applies the desired runtime settings with `CONFIG SET`. If the server rejects a
 * setting for one of these reasons, the call is retried without that setting:
 *
 * - The setting is valid only in redis.conf. Such settings exist just for backward compatibility, so it is ignored.
 * - The setting is immutable. If its value has changed, the server is marked as needing a restart.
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
    if (
      immutable !== undefined &&
      !(await guest.probe(sh`cat ${configFile}`)).includes(formatSettingLine(key, live[key]!))
    )
      await guest.write(
        runningSettingsFile,
        withRestartPending(await guest.probe(sh`cat ${runningSettingsFile} 2>/dev/null || true`)),
      );
  }
}
