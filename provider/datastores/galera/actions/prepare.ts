import { posix } from "node:path";
import { trustsObsoleteCa, defaultCaNames } from "../../../security/authorities";
import { trustBundleOf, splitCertificates, certificateStatusOf, certificateChecksum } from "../../../security/bundle";
import { errorMessage, Refused } from "../../../errors";
import {
  markCertificatesLoaded,
  readCaBundle,
  waitUntilCertificateIsServed,
  writeCertificates,
} from "../../../guest/certificates";
import { endpointNamesOf } from "../../../document/addOns";
import type { CertificateAuthority } from "../../../document/inputs";
import { waitUntil } from "../../../waiting";
import { installStartGuard } from "../../../guest/guard";
import {
  findInstalledMajorVersion,
  printCandidateVersionScript,
  pinPackageVersion,
  excludeFromUnattendedUpgrades,
  excludeFromNeedrestart,
} from "../../../guest/packages";
import { sh } from "../../../guest/shell";
import { isUnitDown } from "../../../guest/unit";
import { allMemberNames } from "../../../member/runContext";
import { installDatabasePackages, type PackageInstallation } from "../../../member/prepare";
import { readNewestVersion, writeConfigurationFile } from "../../../member/stagedSettings";
import { configureTuning } from "../../../member/tuning/service";
import type { Step } from "../../../planning/step";
import type { Member } from "../../../planning/spec";
import { disableAutoRecoveryOnMemberChange } from "../recovery/agent";
import { alignDefaultsWithOtherMembers } from "../upgrade/versionDefaults";
import {
  certificateDirectory,
  dataDirectoryName,
  removedCaChecksumsFile,
  renderHostsFile,
  stateUuidMissingShellTest,
  packagesForVersion,
  serverPackagesOf,
  renderOptionsFile,
  recoveredPositionFile,
  runningOptionsFile,
  sha256,
  fileRecreatedByStateTransfer,
} from "../settings/configuration";
import { unitLinesToKeepEvictedMemberDown, recordEvictionOnStopScript } from "../join/eviction";
import {
  waitUntilSynced,
  findServingMembers,
  startTimeoutSeconds,
  waitOptionsWhileDiskIsBusy,
  type GaleraContext,
} from "./gates";
import { tuningProfileOfMember } from "../settings/tuning";
import { validateOptionsOnServer, warnOfMissingComponents } from "../settings/validate";
import type { Action } from "../plan";
import { reloadMariadbCertificatesSql, reloadPerconaCertificatesSql } from "../settings/providerOptions";
import {
  changedSettings,
  settingsNeedingRestart,
  applyDynamicSettings,
  optionsAfterDynamicChanges,
  addInstalledPluginsToOptions,
} from "../settings/settings";
import { executeSqlAsRoot, databaseUnitState, wsrepStatusOf } from "../sql";
import { prepareFoldersAndTimeZone } from "./settingPrerequisites";
import { outdatedTablesCheckScript } from "../upgrade/tables";
import { maxOpenFiles } from "../join/transfer";
import { systemdUnitAdditions } from "../vendors/perconaUnit";
import { vendors } from "../vendors/vendor";
import { connectToMember, type GaleraGuest } from "../guest";

/** A function that performs a step on one member. */
export type ActionHandler = (cluster: GaleraContext, member: Member, step?: Step<Action>) => Promise<void>;

/** Installs the database packages on a member, together with the checks that systemd runs before each start. */
export const installDatabase: ActionHandler = async (cluster, member) => {
  const guest = await connectToMember(cluster, member.name);
  await refuseOtherVendor(guest);
  const servingBefore =
    (await databaseUnitState(guest)) === "active" ? await findServingMembers(cluster, allMemberNames(cluster)) : [];
  const vendor = guest.vendor;
  const serverPackages = serverPackagesOf(guest);
  // Debian's socket units would occupy port 3306.
  await guest.run(sh`systemctl mask --quiet ${vendor.masked}`);
  await excludeFromUnattendedUpgrades(guest, serverPackages.families);
  await excludeFromNeedrestart(guest, serverPackages.unit);
  // The guards must precede the package, which would otherwise start the server. They must follow the two exclusions
  // above, so that after an interruption their presence proves that both exclusions are in place.
  await installSystemdStartChecks(guest);
  await installDatabasePackages(cluster, member, installationFor(guest));
  // Repairing a package may have restarted a running server.
  if (servingBefore.length > 0) await waitUntilSynced(cluster, servingBefore, guest, { seconds: startTimeoutSeconds });
};

/**
 * Throws if the member was configured for the other vendor, because apt would remove that vendor's server. The preview
 * makes the same check against Pulumi's state, but after a failed run the state may not say which vendor is installed.
 */
async function refuseOtherVendor(guest: GaleraGuest): Promise<void> {
  const otherVendor = Object.values(vendors).find(({ name }) => name !== guest.vendor.name)!;
  if (!(await readFileOrEmpty(guest, otherVendor.optionsFile)).includes("[mysqld]")) return;
  throw new Refused(
    "cannot change the `vendor` of an existing cluster",
    `${guest.name} has ${otherVendor.title}`,
    `set \`vendor\` back to "${otherVendor.name}". To switch vendors, create a new cluster and load a dump into it`,
  );
}

/** Describes a member's packages for the installation and upgrade code that all datastores share. */
export function installationFor(guest: GaleraGuest): PackageInstallation {
  const { vendor } = guest;
  const { repository } = vendor;
  const readSuite = async () => (await guest.probe("sed -n 's/^VERSION_CODENAME=//p' /etc/os-release")).trim();
  return {
    ...serverPackagesOf(guest),
    packages: (version) => packagesForVersion(vendor, version),
    prefer: (target, version) => pinPackageVersion(target, vendor.related, `1:${version}.*`),
    repository: repository && (async (_, version) => repository(version, await readSuite())),
    offers: async (source) => [(await source.probe(printCandidateVersionScript(vendor.server))).trim()].filter(Boolean),
  };
}

/**
 * Installs the checks that systemd runs before each start of the database, and the scripts that the unit calls. For
 * example, the checks block a start if the data volume is missing, the member was evicted, or its tables need an
 * upgrade.
 */
export async function installSystemdStartChecks(guest: GaleraGuest): Promise<void> {
  const vendor = guest.vendor;
  const { before, after, programs } = systemdUnitAdditions(vendor);
  await guest.run(sh`mkdir -p ${posix.dirname(outdatedTablesCheckScript.path)}`);
  for (const { path, text } of [outdatedTablesCheckScript, recordEvictionOnStopScript(guest), ...programs])
    await guest.write(path, text, { mode: "0755" });
  const conditions = vendor.upgradesItself ? [] : [`ExecCondition=+${outdatedTablesCheckScript.path}`];
  await installStartGuard(guest, `${vendor.unit}.service`, {
    server: vendor.server,
    user: "mysql",
    configured: vendor.optionsFile,
    data: dataDirectoryName,
    transfers: { file: fileRecreatedByStateTransfer, requestsNewTransfer: stateUuidMissingShellTest },
    before,
    // mariadb-backup, which the server starts for a state transfer, keeps every table's file open.
    service: [...conditions, ...unitLinesToKeepEvictedMemberDown, `LimitNOFILE=${maxOpenFiles}`, ...after],
    first: `/bin/sh -c "rm -f ${recoveredPositionFile} ${removedCaChecksumsFile}; mkdir -p /run/datastores; cp ${vendor.optionsFile} ${runningOptionsFile}"`,
  });
}

/** Writes a member's certificates and options. */
export const configureMember: ActionHandler = async (cluster, member, step) =>
  void (await applyConfiguration(cluster, member, step));

/**
 * Writes a member's certificates and options, and applies them to its running server. Returns false if the server is
 * down or unresponsive, in which case they are only written.
 */
export async function applyConfiguration(
  cluster: GaleraContext,
  member: Member,
  step?: Step<Action>,
): Promise<boolean> {
  const { spec } = cluster;
  const guest = await connectToMember(cluster, member.name);
  await waitUntil("the server to finish starting", waitOptionsWhileDiskIsBusy(guest), async () =>
    (await databaseUnitState(guest)) === "activating" && !(await wsrepStatusOf(guest))
      ? `${guest.vendor.title} is starting`
      : true,
  );
  await guest.run(sh`mkdir -p ${certificateDirectory} /etc/cloud/cloud.cfg.d /run/datastores`);
  await disableAutoRecoveryOnMemberChange(guest, spec, member);
  if (step?.argument === "drop") await recordDroppedAuthorities(guest, cluster);
  const trust = await writeCertificates(
    guest,
    { ...member, aliases: endpointNamesOf(cluster.addOns) },
    { wanted: cluster.authority, step: step?.argument },
    {
      folder: certificateDirectory,
      owner: "mysql:mysql",
    },
  );
  await guest.write("/etc/cloud/cloud.cfg.d/99-datastore.cfg", "manage_etc_hosts: false\n");
  await guest.write("/etc/hosts", renderHostsFile(spec));
  const { optionsFile } = guest.vendor;
  const before = await readNewestVersion(guest, optionsFile);
  const options = renderOptionsFile(spec, member, trust.authority, before);
  await prepareFoldersAndTimeZone(guest, before, options, before === "" ? await readPeerOptions(cluster, member) : "");
  await alignDefaultsWithOtherMembers(cluster, member, (await wsrepStatusOf(guest)) !== undefined);
  await throwIfOptionsAreInvalid(cluster, guest, before, options);
  // A setting that the user has removed returns to its derived value, so that value must be in place first.
  await configureTuning(guest, tuningProfileOfMember(spec, member.name));
  const outcome = await applyToRunningServer(guest, member, { before, options, ...trust });
  // The options file is written after everything above, so an up-to-date file proves that all of that was done.
  await writeConfigurationFile(guest, optionsFile, options, {
    ...optionsFileAccess,
    isStaged: outcome === "needs restart",
  });
  await markCertificatesLoaded(guest, certificateDirectory);
  return outcome !== "not running";
}

/** The configuration change to apply to a running server. */
interface ConfigurationChange {
  /** The current content of the member's options file. */
  before: string;
  /** The new content of the member's options file. */
  options: string;
  authority: CertificateAuthority;
  /** Whether the member's own certificate was reissued. */
  isNewCertificate: boolean;
}

/**
 * Applies the dynamic settings to a running server, and reloads its certificates for new connections. An unresponsive
 * server counts as not running.
 */
async function applyToRunningServer(
  guest: GaleraGuest,
  member: Member,
  { before, options, authority, isNewCertificate }: ConfigurationChange,
): Promise<"applied" | "needs restart" | "not running"> {
  const state = await databaseUnitState(guest);
  const running = (await readFileOrEmpty(guest, runningOptionsFile)) || before;
  if (!(await wsrepStatusOf(guest))) {
    // The caller overwrites the options file next, so record which options the unresponsive server is still using.
    if (!isUnitDown(state)) await writeOptions(guest, runningOptionsFile, running);
    return "not running";
  }
  await executeSqlAsRoot(
    guest,
    guest.vendor.name === "percona" ? reloadPerconaCertificatesSql : reloadMariadbCertificatesSql,
  );
  const restartOnlySettings = await applyRuntimeSettings(guest, running, options);
  await warnOfMissingComponents(guest, options);
  const endpoints = [`-starttls mysql -connect ${member.address}:3306`, `-connect ${member.address}:4567`];
  if (isNewCertificate || !before.includes(sha256(trustBundleOf(authority))))
    await waitUntilCertificateIsServed(guest, authority, endpoints, { folder: certificateDirectory });
  return restartOnlySettings.length > 0 ? "needs restart" : "applied";
}

/**
 * Records the CAs that are being removed from the CA bundle. The running server keeps trusting them until a later step
 * restarts it.
 */
async function recordDroppedAuthorities(
  guest: GaleraGuest,
  { authority, spec: { authorities: desiredAuthorities = defaultCaNames } }: GaleraContext,
): Promise<void> {
  const present = splitCertificates(await readCaBundle(guest, { folder: certificateDirectory }));
  const dropped = present.filter((certificate) =>
    trustsObsoleteCa(desiredAuthorities, certificateStatusOf(desiredAuthorities, authority, { bundle: certificate })),
  );
  const recorded = (await readFileOrEmpty(guest, removedCaChecksumsFile)).split("\n").filter(Boolean);
  const checksums = [...new Set([...recorded, ...dropped.map(certificateChecksum)])];
  await guest.write(removedCaChecksumsFile, `${checksums.join("\n")}\n`);
}

/** Returns the option file of another serving member, or an empty string if there is none. */
async function readPeerOptions(cluster: GaleraContext, { name }: Member): Promise<string> {
  const [peer] = await findServingMembers(
    cluster,
    allMemberNames(cluster).filter((each) => each !== name),
  );
  if (peer === undefined) return "";
  const guest = await connectToMember(cluster, peer);
  return readNewestVersion(guest, guest.vendor.optionsFile);
}

const readFileOrEmpty = (guest: GaleraGuest, file: string): Promise<string> =>
  guest.probe(sh`cat ${file} 2>/dev/null || true`);
const optionsFileAccess = { mode: "640", owner: "root:mysql" };
const writeOptions = (guest: GaleraGuest, file: string, text: string): Promise<boolean> =>
  guest.write(file, text, optionsFileAccess);

/**
 * Applies the settings that a running server can change without a restart, and returns the names of the others.
 *
 * The new values are written to `runningOptionsFile` first, because a setting may make the server refuse all further
 * connections. A later run can then tell from that file which setting has to be reverted.
 */
async function applyRuntimeSettings(guest: GaleraGuest, running: string, options: string): Promise<string[]> {
  const restartOnlySettings = await settingsNeedingRestart(guest, changedSettings(running, options));
  await writeOptions(guest, runningOptionsFile, optionsAfterDynamicChanges(running, options, restartOnlySettings));
  await applyDynamicSettings(guest, running, options).catch((error) => {
    if (restartOnlySettings.length === 0)
      throw new Error(
        `cannot apply a setting while ${guest.vendor.title} is running on ${guest.name}: ${errorMessage(error)}. Fix the setting in \`configuration\`. If its value is valid, change \`restartTrigger\` to apply it with a restart`,
      );
    guest.log(`${errorMessage(error)}. The setting takes effect after the restart`);
  });
  return restartOnlySettings;
}

/**
 * Returns true if both of these hold for a new or rebuilt member:
 * - Its major version differs from that of the member `peer`.
 * - Its server rejects one of the options as unknown.
 *
 * Call this before starting the member. A start would also reveal the unknown option, but it marks the data with the
 * new version first. After that, the member cannot go back to the old version.
 */
async function versionLacksOption(
  cluster: GaleraContext,
  guest: GaleraGuest,
  peer: string,
  options: string,
): Promise<boolean> {
  const versions = await Promise.all(
    [guest, await connectToMember(cluster, peer)].map((each) =>
      findInstalledMajorVersion([Promise.resolve(each)], each.vendor.server),
    ),
  );
  if (versions[0] === versions[1]) return false;
  // The peer's plugins are loaded too, because their options would otherwise be reported as unknown.
  const rejection = await validateOptionsOnServer(
    guest,
    await addInstalledPluginsToOptions(await connectToMember(cluster, peer), options),
  );
  return rejection !== undefined && /unknown (variable|option)/.test(rejection);
}

/**
 * Asks the server to validate new options, and throws if it would not start with them.
 *
 * In two cases, the error is only logged:
 * - The member's current options (`before`) cause the same error.
 * - The member is new, and is joining a running cluster. The rejected option may belong to a plugin in `mysql.plugin`,
 * and the member gets that table only with its state transfer.
 */
export async function throwIfOptionsAreInvalid(
  cluster: GaleraContext,
  guest: GaleraGuest,
  before: string,
  options: string,
): Promise<void> {
  const rejection = await validateOptionsOnServer(guest, options);
  if (rejection === undefined) return;
  const others = before === "" ? await findServingMembers(cluster, allMemberNames(cluster)) : [];
  if (others.length > 0 && (await versionLacksOption(cluster, guest, others[0]!, options)))
    throw new Error(
      `${rejection}. Or revert \`version\` and \`image\`, which is still possible because the data has not been upgraded yet`,
    );
  const isTolerated = before === "" ? others.length > 0 : (await validateOptionsOnServer(guest, before)) === rejection;
  if (!isTolerated) throw new Error(rejection);
  guest.log(rejection);
}
