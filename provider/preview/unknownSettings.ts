import type { dynamic } from "@pulumi/pulumi";
import { datastoreByName } from "../datastores";
import { vendorAndVersionOf, type MemberVersions } from "../planning/versions";
import type { UnknownSetting } from "../member/knownSettings";

interface SettingsSource {
  datastore?: unknown;
  options?: unknown;
  /** The members' last observed statuses. */
  seen?: Record<string, unknown>;
}

/**
 * Returns the newly added database settings that the desired database version may not recognize. Existing settings are
 * skipped, because the running databases have already validated them.
 */
function findUnknownSettings(
  { datastore, options }: SettingsSource,
  before: SettingsSource | undefined,
): UnknownSetting[] {
  const existing = settingNames(before?.options);
  const settings = settingNames(options).filter((setting) => !existing.includes(setting));
  if (settings.length === 0) return [];
  const { vendor, version = commonVersion(before?.seen) } = vendorAndVersionOf(options);
  return datastoreByName(datastore as string).options.unknownSettings?.(settings, { vendor, version }) ?? [];
}

/** Returns the keys of the `configuration` option. This works in a preview even if their values are unknown. */
function settingNames(options: unknown): string[] {
  const { configuration } = (options ?? {}) as { configuration?: unknown };
  return typeof configuration === "object" && configuration !== null ? Object.keys(configuration) : [];
}

/** Returns the major database version that all members last reported, or undefined if their versions differ. */
function commonVersion(observed: SettingsSource["seen"] = {}): string | undefined {
  const versions = new Set(Object.values(observed).map((status) => (status as MemberVersions).version));
  return versions.size === 1 ? [...versions][0] : undefined;
}

/** Returns a failure for each newly added database setting whose name is a misspelling of a known setting. */
export const checkMisspeltSettings = (document: SettingsSource, before?: SettingsSource): dynamic.CheckFailure[] =>
  findUnknownSettings(document, before)
    .filter(({ isMisspelt }) => isMisspelt)
    .map(({ setting, why }) => ({ property: `options.configuration.${setting}`, reason: why }));

/** Returns a warning for each newly added database setting that is unrecognized, but not a clear misspelling. */
export const unknownSettingWarnings = (document: SettingsSource, before?: SettingsSource): string[] =>
  findUnknownSettings(document, before)
    .filter(({ isMisspelt }) => !isMisspelt)
    .map(({ setting, why }) => `warning: configuration.${setting} ${why}`);
