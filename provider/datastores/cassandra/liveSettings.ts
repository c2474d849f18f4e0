/** A setting that `nodetool` can change on a running server. */
interface LiveSetting {
  /** For each unit allowed in cassandra.yaml, the factor that converts it to the unit that `nodetool` expects. */
  units: Record<string, number>;
  /** The default value in Cassandra 5.0. */
  defaultValue: string;
  args: string[];
}

const megabytes = { "MiB/s": 1 };
const kilobytes = { KiB: 1, MiB: 1024 };
const milliseconds = { ms: 1, s: 1000, m: 60_000, h: 3_600_000, d: 86_400_000 };

const timeoutSetting = (kind: string, byDefault: string): LiveSetting => ({
  units: milliseconds,
  defaultValue: byDefault,
  args: ["settimeout", kind],
});

const liveSettings: Record<string, LiveSetting> = {
  compaction_throughput: { units: megabytes, defaultValue: "64MiB/s", args: ["setcompactionthroughput"] },
  stream_throughput_outbound: { units: megabytes, defaultValue: "24MiB/s", args: ["setstreamthroughput", "--mib"] },
  hinted_handoff_throttle: { units: kilobytes, defaultValue: "1024KiB", args: ["sethintedhandoffthrottlekb"] },
  max_hint_window: { units: milliseconds, defaultValue: "3h", args: ["setmaxhintwindow"] },
  read_request_timeout: timeoutSetting("read", "5s"),
  range_request_timeout: timeoutSetting("range", "10s"),
  write_request_timeout: timeoutSetting("write", "2s"),
  counter_write_request_timeout: timeoutSetting("counterwrite", "5s"),
  cas_contention_timeout: timeoutSetting("cascontention", "1800ms"),
  truncate_request_timeout: timeoutSetting("truncate", "60s"),
};

/**
 * Returns the `nodetool` arguments that apply a setting to a running server. An unset `value` restores the default.
 * Returns undefined if the setting can only be applied by a restart.
 */
export function nodetoolArgsForSetting(key: string, value: unknown): string[] | undefined {
  const setting = liveSettings[key];
  const [, count, unit = ""] = /^(\d+)([A-Za-z/]+)$/.exec(String(value ?? setting?.defaultValue)) ?? [];
  const factor = setting?.units[unit];
  return factor === undefined ? undefined : [...setting!.args, String(Number(count) * factor)];
}

type SettingValues = Record<string, unknown>;

/** Returns the arguments of one `nodetool` command for each changed setting that can be applied without a restart. */
export const nodetoolArgsForChanges = (previous: SettingValues, desired: SettingValues): string[][] =>
  Object.keys(liveSettings).flatMap((key) => {
    const [before, after] = [nodetoolArgsForSetting(key, previous[key]), nodetoolArgsForSetting(key, desired[key])];
    return after && before?.join() !== after.join() ? [after] : [];
  });
