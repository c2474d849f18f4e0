import { dirname } from "node:path";
import { createHash } from "node:crypto";
import { trustBundleOf } from "../../../security/bundle";
import { mountPoint } from "../../../guest/volume";
import type { CertificateAuthority } from "../../../document/inputs";
import { escapeMariadbValue, renderTemplate, requireSafeConfigValue } from "../../../member/template";
import type { UpgradablePackages } from "../../../member/upgrade";
import type { Member, ClusterSpec } from "../../../planning/spec";
import { binaryLogSettings } from "./binaryLog";
import { galeraGroupName, mayKeepLongGaleraGroupName } from "./groupName";
import { segmentOf, withImpliedProviderOptions } from "./implied";
import type { Options } from "../options";
import { splitProviderOptions } from "./providerOptions";
import { verbatimOptionLine, formatSettingLine } from "./spelling";
import { tuningProfileOfMember } from "./tuning";
import { vendors, type Vendor } from "../vendors/vendor";
import type { GaleraGuest } from "../guest";

/** Returns the package names and the unit of a guest's database server. */
export function serverPackagesOf(guest: GaleraGuest): UpgradablePackages {
  const { server, title, families, unit } = guest.vendor;
  return { server: { name: server, title }, families, unit: `${unit}.service` };
}

/**
 * Returns the packages to install, as apt arguments. The server's packages are pinned to the major version, so that apt
 * fails if that version is unavailable.
 */
export function packagesForVersion({ packages, families }: Vendor, version: string | undefined): string[] {
  const isServerPackage = (name: string) => name.startsWith(families[0]!);
  return packages.map((name) => (version !== undefined && isServerPackage(name) ? `${name}=1:${version}.*` : name));
}

/**
 * The name of the database's data directory on the volume. A state transfer empties this directory, so it must not be
 * the volume's root, which holds this package's own metadata file.
 */
export const dataDirectoryName = "mysql";
export const dataPath = `${mountPoint}/${dataDirectoryName}`;
/** A file in the data directory that exists until the administrator account of a new cluster has been created. */
export const accountsNotCreatedFlagFile = "unsecured";
/**
 * A file in the data directory that records that Galera evicted the member as inconsistent. The member's data may hold
 * the only copy of some rows.
 */
export const memberEvictedFlagFile = "differs-from-others";
/**
 * A file that every full state transfer recreates. The start checks use it to tell whether the member has received a
 * transfer that is not yet flushed to disk. The path is relative to the volume's root.
 */
export const fileRecreatedByStateTransfer = `${dataDirectoryName}/ibdata1`;
/** The file in which `mariadb-upgrade` records the version of the system tables. */
export const upgradeInfoFile = "mariadb_upgrade_info";
/** The name of `mariadb_upgrade_info` before MariaDB 11.0. */
export const legacyUpgradeInfoFile = "mysql_upgrade_info";
/** A shell condition that holds if the member has no cluster state UUID, and so will request a full state transfer. */
export const stateUuidMissingShellTest = `! grep -q '^uuid: *[0-9a-f-]*[1-9a-f]' ${dataPath}/grastate.dat 2>/dev/null`;
/** The file with the running server's options: the ones it started with, plus the changes applied since. */
export const runningOptionsFile = "/run/datastores/options";
export const certificateDirectory = "/etc/mysql/datastore";
/**
 * The file with checksums of removed CAs that the running server still trusts. Galera can load more CAs at runtime, but
 * drops one only when it restarts.
 */
export const removedCaChecksumsFile = "/run/datastores/dropped";
/** The file with the Galera position that MariaDB recovered after an unclean shutdown. */
export const recoveredPositionFile = "/run/datastores/position";

export const sha256 = (text: string): string => createHash("sha256").update(text).digest("hex");

/**
 * Returns a hash of `restartTrigger`, `upgradeTrigger`, `gcacheSize`, `tuning` and the segment. The hash goes into the
 * options file, so that a change to any of them restarts the member. Hashing keeps the triggers' values out of the file.
 */
function restartHash(
  { restartTrigger, upgradeTrigger, gcacheSize, tuning }: Options,
  segment?: number,
): string | undefined {
  const reasons = [
    restartTrigger,
    gcacheSize && `gcache.size ${gcacheSize}`,
    upgradeTrigger ? `packages ${upgradeTrigger}` : undefined,
    tuning && `tuning ${tuning}`,
    segment && `segment ${segment}`,
  ].filter((each) => each !== undefined);
  return reasons.length === 0 ? undefined : sha256(reasons.join("\n"));
}

/**
 * Renders a member's options file. The file includes a hash of the trusted CAs, and contains no secrets.
 *
 * `currentText` is the member's existing file. Earlier releases of this package formatted `wsrep_cluster_name` and some
 * settings differently. A line that `currentText` has in the old format is kept, so that upgrading the package does not
 * change the file.
 */
export function renderOptionsFile(
  spec: ClusterSpec<Options>,
  self: Member,
  authority: Pick<CertificateAuthority, "certificate" | "trusted">,
  currentText = "",
): string {
  const { owner, options, members } = spec;
  const { settings, parts } = splitProviderOptions({
    ...options.configuration,
    ...(options.binaryLog && binaryLogSettings(self.name)),
  });
  const currentLines = new Set(currentText.split("\n"));
  const keepsGroup =
    mayKeepLongGaleraGroupName(spec) && currentLines.has(verbatimOptionLine("wsrep_cluster_name", owner.cluster));
  const gcacheSize = options.gcacheSize ?? tuningProfileOfMember(spec, self.name)?.fromVolume?.["gcache.size"];
  const segment = segmentOf(self, members);
  const provider = [
    segment && `gmcast.segment=${segment}`,
    gcacheSize && `gcache.size=${gcacheSize}`,
    ...withImpliedProviderOptions(parts, options).map(([key, value]) => `${key}=${value}`),
  ].filter(Boolean);
  return renderTemplate(dirname(__dirname), "datastore.cnf", escapeMariadbValue, {
    vendor: vendors[options.vendor].name,
    authority: sha256(trustBundleOf(authority)),
    certificates: certificateDirectory,
    cluster: keepsGroup ? owner.cluster : galeraGroupName(owner.cluster),
    data: dataPath,
    members,
    provider,
    restart: restartHash(options, segment),
    self,
    settings: settings.map(([key, value]) =>
      (currentLines.has(verbatimOptionLine(key, value)) ? verbatimOptionLine : formatSettingLine)(key, value),
    ),
  });
}

/** Renders /etc/hosts, so that members need no DNS. A hanging resolver makes every state transfer take minutes. */
export const renderHostsFile = (spec: ClusterSpec<Options>): string =>
  renderTemplate(dirname(__dirname), "hosts", requireSafeConfigValue, { members: spec.members });
