import type { dynamic } from "@pulumi/pulumi";
import { byName } from "../datastores";
import { softwareOf, type Versioned } from "../planning/versions";
import type { Doubt } from "../member/known";

interface Asked {
  datastore?: unknown;
  options?: unknown;
  /** What was seen of members. */
  seen?: Record<string, unknown>;
}

/**
 * Settings that a document has and the one before it had not, and that the wanted server may not know. What a cluster
 * has already its servers know best.
 */
function doubtsAbout({ datastore, options }: Asked, before: Asked | undefined): Doubt[] {
  const had = settingsIn(before?.options);
  const settings = settingsIn(options).filter((setting) => !had.includes(setting));
  if (settings.length === 0) return [];
  const { vendor, version = versionIn(before?.seen) } = softwareOf(options);
  return byName(datastore as string).options.unknownSettings?.(settings, { vendor, version }) ?? [];
}

/** Names are known where values are not yet. */
function settingsIn(options: unknown): string[] {
  const { configuration } = (options ?? {}) as { configuration?: unknown };
  return typeof configuration === "object" && configuration !== null ? Object.keys(configuration) : [];
}

/** The major version that all members were seen to have. */
function versionIn(observed: Asked["seen"] = {}): string | undefined {
  const versions = new Set(Object.values(observed).map((status) => (status as Versioned).version));
  return versions.size === 1 ? [...versions][0] : undefined;
}

/** Settings that are refused, for they can only be others with a typing error. */
export const misspelt = (document: Asked, before?: Asked): dynamic.CheckFailure[] =>
  doubtsAbout(document, before)
    .filter(({ isMisspelt }) => isMisspelt)
    .map(({ setting, why }) => ({ property: `options.configuration.${setting}`, reason: why }));

/** What is said of settings that only the server itself can judge. */
export const doubtful = (document: Asked, before?: Asked): string[] =>
  doubtsAbout(document, before)
    .filter(({ isMisspelt }) => !isMisspelt)
    .map(({ setting, why }) => `warning: configuration.${setting} ${why}`);
