import { posix } from "node:path";
import { trustsUndesiredAuthority, defaultAuthorities } from "../../../security/authorities";
import { trustBundleOf, splitCertificates, certificateStatusOf, certificateChecksum } from "../../../security/bundle";
import { errorMessage, Refused } from "../../../errors";
import {
  markCertificatesLoaded,
  readCaBundle,
  waitUntilCertificateIsServed,
  writeCertificates,
} from "../../../guest/certificates";
import type { Authority } from "../../../document/inputs";
import { eventually } from "../../../eventually";
import { installStartGuard } from "../../../guest/guard";
import {
  findInstalledMajorVersion,
  printCandidateVersionScript,
  pinPackageVersion,
  excludeFromUnattendedUpgrades,
  excludeFromNeedrestart,
} from "../../../guest/packages";
import { sh } from "../../../guest/shell";
import { addAptSource } from "../../../guest/aptSources";
import { isUnitDown } from "../../../guest/unit";
import { allMemberNames } from "../../../member/runContext";
import { installDatabasePackages } from "../../../member/prepare";
import { versionToInstall } from "../../../member/versions";
import type { Step } from "../../../planning/step";
import type { Member } from "../../../planning/spec";
import { disableRecoveryIfMembersChange } from "../recovery/agent";
import { alignVersionDefaults } from "../upgrade/versionDefaults";
import {
  certificateDirectory,
  dataDirectory,
  removedAuthoritiesFile,
  renderHostsFile,
  noStateUuidCondition,
  packagesForVersion,
  serverPackagesOf,
  renderOptionsFile,
  recoveredPositionFile,
  runningOptionsFile,
  sha256,
  stateTransferIndicatorFile,
} from "../settings/configuration";
import { evictionGuardLines, evictionStopHook } from "../join/eviction";
import {
  waitUntilSynced,
  findServingMembers,
  startTimeoutSeconds,
  diskActivityWaitOptions,
  type GaleraContext,
} from "./gates";
import { validateOptionsOnServer } from "../settings/validate";
import type { Action } from "../plan";
import { reloadCertificatesInMariadb, reloadCertificatesInPercona } from "../settings/providerOptions";
import {
  changedSettings,
  settingsNeedingRestart,
  applyDynamicSettings,
  optionsAfterLiveChanges,
  withInstalledPlugins,
} from "../settings/settings";
import { execute, databaseUnitState, wsrepStatusOf } from "../sql";
import { ensureSettingPrerequisites } from "./settingPrerequisites";
import { outdatedTablesGuard } from "../upgrade/tables";
import { maxOpenFiles } from "../join/transfer";
import { systemdUnitAdditions } from "../vendors/perconaUnit";
import { vendors } from "../vendors/vendor";
import { guestOf, type GaleraGuest } from "../guest";

/** A function that performs a step on one member. */
export type ActionHandler = (cluster: GaleraContext, member: Member, step?: Step<Action>) => Promise<void>;

/**
 * Installs the database. The unit's guards are installed before the package, which would otherwise start the server.
 * They come after everything that protects the package from automatic upgrades, so their presence proves that an
 * interrupted installation skipped none of that.
 *
 * Debian's socket units are masked, because they would occupy port 3306. Repairing a package may restart a running
 * server, so the step then waits until the cluster is Synced again.
 */
export const install: ActionHandler = async (cluster, member) => {
  const guest = await guestOf(cluster, member.name);
  await refuseOtherVendor(guest);
  const servingBefore =
    (await databaseUnitState(guest)) === "active" ? await findServingMembers(cluster, allMemberNames(cluster)) : [];
  const vendor = guest.vendor;
  const serverPackages = serverPackagesOf(guest);
  await guest.run(sh`systemctl mask --quiet ${vendor.masked}`);
  await excludeFromUnattendedUpgrades(guest, serverPackages.families);
  await excludeFromNeedrestart(guest, serverPackages.unit);
  await installUnitGuards(guest);
  await addVendorRepository(cluster, member);
  await installDatabasePackages(cluster, member, {
    ...serverPackages,
    packages: (version) => packagesForVersion(vendor, version),
    prefer: (target, version) => pinPackageVersion(target, vendor.related, `1:${version}.*`),
    offers: async (source) => [(await source.probe(printCandidateVersionScript(vendor.server))).trim()].filter(Boolean),
  });
  if (servingBefore.length > 0) await waitUntilSynced(cluster, servingBefore, guest, { seconds: startTimeoutSeconds });
};

/**
 * Refuses a member that was configured for a different vendor, because apt would remove its server. The preview checks
 * this too, but after a failed run the state does not record which vendor was installed.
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

/** Adds the vendor's apt repository, unless the user or the image already provides a package source. */
async function addVendorRepository(cluster: GaleraContext, member: Member): Promise<void> {
  const guest = await guestOf(cluster, member.name);
  const { repository, server } = guest.vendor;
  if (
    !repository ||
    cluster.spec.options.packages ||
    (await guest.probe(printCandidateVersionScript(server))).trim() !== ""
  )
    return;
  const suite = (await guest.probe("sed -n 's/^VERSION_CODENAME=//p' /etc/os-release")).trim();
  await addAptSource(guest, repository(await versionToInstall(cluster, member, { name: server }), suite));
}

/**
 * Installs the guards that prevent unsafe starts of the database's unit. The scripts that they call are written first.
 */
export async function installUnitGuards(guest: GaleraGuest): Promise<void> {
  const vendor = guest.vendor;
  const { before, after, programs } = systemdUnitAdditions(vendor);
  await guest.run(sh`mkdir -p ${posix.dirname(outdatedTablesGuard.path)}`);
  for (const { path, text } of [outdatedTablesGuard, evictionStopHook(guest), ...programs])
    await guest.write(path, text, { mode: "0755" });
  const conditions = vendor.upgradesItself ? [] : [`ExecCondition=+${outdatedTablesGuard.path}`];
  await installStartGuard(guest, `${vendor.unit}.service`, {
    server: vendor.server,
    user: "mysql",
    configured: vendor.optionsFile,
    data: dataDirectory,
    transfers: { file: stateTransferIndicatorFile, requestsNewTransfer: noStateUuidCondition },
    before,
    // mariadb-backup, which the server starts for a state transfer, keeps every table's file open.
    service: [...conditions, ...evictionGuardLines, `LimitNOFILE=${maxOpenFiles}`, ...after],
    first: `/bin/sh -c "rm -f ${recoveredPositionFile} ${removedAuthoritiesFile}; mkdir -p /run/datastores; cp ${vendor.optionsFile} ${runningOptionsFile}"`,
  });
}

/** Writes a member's certificates and options. */
export const configure: ActionHandler = async (cluster, member, step) =>
  void (await applyConfiguration(cluster, member, step));

/**
 * Writes a member's certificates and options. Returns whether they were also applied to the running server, which is
 * not the case if it is down or unresponsive. The option file is written last, so an up-to-date file proves that
 * everything else was done.
 */
export async function applyConfiguration(
  cluster: GaleraContext,
  member: Member,
  step?: Step<Action>,
): Promise<boolean> {
  const { spec } = cluster;
  const guest = await guestOf(cluster, member.name);
  await eventually("the server to finish starting", diskActivityWaitOptions(guest), async () =>
    (await databaseUnitState(guest)) === "activating" && !(await wsrepStatusOf(guest))
      ? `${guest.vendor.title} is starting`
      : true,
  );
  await guest.run(sh`mkdir -p ${certificateDirectory} /etc/cloud/cloud.cfg.d /run/datastores`);
  await disableRecoveryIfMembersChange(guest, spec, member);
  if (step?.argument === "drop") await recordDroppedAuthorities(guest, cluster);
  const trust = await writeCertificates(
    guest,
    member,
    { wanted: cluster.authority, step: step?.argument },
    {
      folder: certificateDirectory,
      owner: "mysql:mysql",
    },
  );
  await guest.write("/etc/cloud/cloud.cfg.d/99-datastore.cfg", "manage_etc_hosts: false\n");
  await guest.write("/etc/hosts", renderHostsFile(spec));
  const { optionsFile } = guest.vendor;
  const before = await readFileOrEmpty(guest, optionsFile);
  const options = renderOptionsFile(spec, member, trust.authority, before);
  await ensureSettingPrerequisites(guest, before, options, before === "" ? await readPeerOptions(cluster, member) : "");
  await alignVersionDefaults(cluster, member, (await wsrepStatusOf(guest)) !== undefined);
  await throwIfOptionsAreInvalid(cluster, guest, before, options);
  const wasApplied = await applyToRunningServer(guest, member, { before, options, ...trust });
  await writeOptions(guest, optionsFile, options);
  await markCertificatesLoaded(guest, certificateDirectory);
  return wasApplied;
}

/** The configuration change to apply to a running server. */
interface ConfigurationChange {
  /** The content of the member's current option file. `options` is the new content. */
  before: string;
  options: string;
  authority: Authority;
  /** Whether the member's own certificate was reissued. */
  isNewCertificate: boolean;
}

/**
 * Applies the runtime settings to a running server, and reloads its certificates for new connections. Returns false if
 * the server is down or unresponsive. For an unresponsive server, records the options that it is running with.
 */
async function applyToRunningServer(
  guest: GaleraGuest,
  member: Member,
  { before, options, authority, isNewCertificate }: ConfigurationChange,
): Promise<boolean> {
  const state = await databaseUnitState(guest);
  const running = (await readFileOrEmpty(guest, runningOptionsFile)) || before;
  if (!(await wsrepStatusOf(guest))) {
    if (!isUnitDown(state)) await writeOptions(guest, runningOptionsFile, running);
    return false;
  }
  await execute(guest, guest.vendor.name === "percona" ? reloadCertificatesInPercona : reloadCertificatesInMariadb);
  await applyRuntimeSettings(guest, running, options);
  const endpoints = [`-starttls mysql -connect ${member.address}:3306`, `-connect ${member.address}:4567`];
  if (isNewCertificate || !before.includes(sha256(trustBundleOf(authority))))
    await waitUntilCertificateIsServed(guest, authority, endpoints, { folder: certificateDirectory });
  return true;
}

/**
 * Records the removed CAs that the running server still trusts. Galera drops a CA only when it restarts, which is a
 * separate step.
 */
async function recordDroppedAuthorities(
  guest: GaleraGuest,
  { authority, spec: { authorities: desiredAuthorities = defaultAuthorities } }: GaleraContext,
): Promise<void> {
  const present = splitCertificates(await readCaBundle(guest, { folder: certificateDirectory }));
  const dropped = present.filter((certificate) =>
    trustsUndesiredAuthority(
      desiredAuthorities,
      certificateStatusOf(desiredAuthorities, authority, { bundle: certificate }),
    ),
  );
  const recorded = (await readFileOrEmpty(guest, removedAuthoritiesFile)).split("\n").filter(Boolean);
  const checksums = [...new Set([...recorded, ...dropped.map(certificateChecksum)])];
  await guest.write(removedAuthoritiesFile, `${checksums.join("\n")}\n`);
}

/** Returns the option file of another serving member, or an empty string if there is none. */
async function readPeerOptions(cluster: GaleraContext, { name }: Member): Promise<string> {
  const [peer] = await findServingMembers(
    cluster,
    allMemberNames(cluster).filter((each) => each !== name),
  );
  if (peer === undefined) return "";
  const guest = await guestOf(cluster, peer);
  return readFileOrEmpty(guest, guest.vendor.optionsFile);
}

const readFileOrEmpty = (guest: GaleraGuest, file: string): Promise<string> =>
  guest.probe(sh`cat ${file} 2>/dev/null || true`);
const writeOptions = (guest: GaleraGuest, file: string, text: string): Promise<boolean> =>
  guest.write(file, text, { mode: "640", owner: "root:mysql" });

/**
 * Applies the settings that a running server can change at runtime. The resulting options are recorded first, because a
 * setting may block all further connections. The record then shows which setting has to be reverted.
 */
async function applyRuntimeSettings(guest: GaleraGuest, running: string, options: string): Promise<void> {
  const restartOnlySettings = await settingsNeedingRestart(guest, changedSettings(running, options));
  await writeOptions(guest, runningOptionsFile, optionsAfterLiveChanges(running, options, restartOnlySettings));
  await applyDynamicSettings(guest, running, options).catch((error) => {
    if (restartOnlySettings.length === 0)
      throw new Error(
        `cannot apply a setting while ${guest.vendor.title} is running on ${guest.name}: ${errorMessage(error)}. Fix the setting in \`configuration\`. Or also change \`restartTrigger\`, to apply it with a restart`,
      );
    guest.log(`${errorMessage(error)}. The setting takes effect after the restart`);
  });
}

/**
 * Checks whether a returning member's major version lacks an option that the other members run with. This must be
 * checked before the start: a server exits on an unknown option, but by then its data counts as opened by the new
 * version. The check loads the other member's plugins, because their options would otherwise be unknown too.
 */
async function versionLacksOption(
  cluster: GaleraContext,
  guest: GaleraGuest,
  peer: string,
  options: string,
): Promise<boolean> {
  const versions = await Promise.all(
    [guest, await guestOf(cluster, peer)].map((each) =>
      findInstalledMajorVersion([Promise.resolve(each)], each.vendor.server),
    ),
  );
  if (versions[0] === versions[1]) return false;
  const rejection = await validateOptionsOnServer(
    guest,
    await withInstalledPlugins(await guestOf(cluster, peer), options),
  );
  return rejection !== undefined && /unknown (variable|option)/.test(rejection);
}

/**
 * Has the server validate the options before they are written, and throws if it would not start with them. The error is
 * only logged if the member's current options cause the same one, or if a new member is joining a running cluster. The
 * server may recognize more options once it has its data, which lists its plugins.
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
      `${rejection}. Or revert \`version\` and \`image\`, because the new version has not opened the data yet`,
    );
  const isTolerated = before === "" ? others.length > 0 : (await validateOptionsOnServer(guest, before)) === rejection;
  if (!isTolerated) throw new Error(rejection);
  guest.log(rejection);
}
