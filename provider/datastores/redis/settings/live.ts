import { reason } from "../../../errors";
import type { Guest } from "../../../guest/guest";
import { sh } from "../../../guest/shell";
import { tell, type Command, type Redis } from "../cluster/client";
import { afterRestart, optionsFile, runningFile, settingLine, settings } from "./configuration";

/** Settings that are lists: a file may have more than one blank between their words, and `CONFIG SET` may not. */
const lists = ["save", "client-output-buffer-limit", "oom-score-adj-values", "latency-tracking-info-percentiles"];

/**
 * How a server refuses a setting that only its file may have, and one that it takes only when it starts (Redis 7.0 and
 * 8.0, Valkey 8.1).
 */
const refusals = [
  /Unknown option or number of arguments for CONFIG SET - '([^']+)'/,
  /argument '([^']+)'\) - can't set immutable config/,
];

/**
 * Gives a running server these commands and all settings that it takes while it runs: which these are it says itself.
 * Of a setting that it would take only from its file, and has for reasons of the past alone, nothing else comes. One
 * that it takes only when it starts lets the next look see that it is to be started anew, if that setting has changed.
 */
export async function tellSettings(
  { authority, spec: { options } }: Pick<Redis, "authority" | "spec">,
  guest: Guest,
  commands: Command[],
): Promise<void> {
  const { live } = settings(options);
  const left = new Map(
    Object.entries(live).map(([key, value]) => [key, lists.includes(key) ? value.replace(/\s+/g, " ") : value]),
  );
  const tellAll = () =>
    tell(guest, authority, [...commands, ["CONFIG", "SET", ...[...left].flat()]]).then(
      () => undefined,
      (error: unknown) => error,
    );
  for (let failure = await tellAll(); failure !== undefined; failure = await tellAll()) {
    const [unknown, immutable] = refusals.map((pattern) => pattern.exec(reason(failure))?.[1]);
    const key = unknown ?? immutable;
    if (key === undefined || !left.delete(key)) throw failure;
    if (immutable !== undefined && !(await guest.probe(sh`cat ${optionsFile}`)).includes(settingLine(key, live[key]!)))
      await guest.write(runningFile, afterRestart(await guest.probe(sh`cat ${runningFile} 2>/dev/null || true`)));
  }
}
