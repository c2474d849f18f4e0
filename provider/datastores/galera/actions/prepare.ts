import { posix } from "node:path";
import { drops, defaultAuthorities } from "../../../security/authorities";
import { bundle, certificatesIn, certified, sumOf } from "../../../security/bundle";
import { reason, Refused } from "../../../errors";
import { noteRead, presentBundle, showsCertificate, writeCertificates } from "../../../guest/certificates";
import type { Authority } from "../../../document/inputs";
import { eventually } from "../../../eventually";
import { guardUnit } from "../../../guest/guard";
import type { Guest } from "../../../guest/guest";
import { majorAmong, offeredVersion, preferVersion, sparePackages, spareUnit } from "../../../guest/packages";
import { sh } from "../../../guest/shell";
import { addSource } from "../../../guest/sources";
import { isDown } from "../../../guest/unit";
import { allMemberNames } from "../../../member/runContext";
import { installVersion } from "../../../member/prepare";
import { versionToInstall } from "../../../member/versions";
import type { Step } from "../../../planning/step";
import type { Member } from "../../../planning/spec";
import { noteMembershipChange } from "../recovery/agent";
import { makeAlike } from "../upgrade/alike";
import {
  certificates,
  dataDirectory,
  droppedFile,
  hostsText,
  noHistory,
  ofVersion,
  ownPackages,
  optionsText,
  positionFile,
  runningFile,
  sha256,
  transferFile,
} from "../settings/configuration";
import { exclusionGuard, exclusionNote } from "../join/exclusion";
import { gate, running, startSeconds, whileItMoves, type Galera } from "./gates";
import { judgeOptions } from "../settings/judge";
import type { Action } from "../plan";
import { readCertificates, readCertificatesInPercona } from "../settings/replication";
import { differing, fixedOf, setLive, withoutFixed, withPlugins } from "../settings/settings";
import { execute, unitState, wsrep } from "../sql";
import { provideFor } from "./surroundings";
import { tablesGuard } from "../upgrade/tables";
import { mostFiles } from "../join/transfer";
import { unitOf } from "../vendors/perconaUnit";
import { vendorOf, vendors } from "../vendors/vendor";

/** A function that performs a step on one member. */
export type ActionHandler = (cluster: Galera, member: Member, step?: Step<Action>) => Promise<void>;

/**
 * Installs the database. The unit's guards are installed before the package, which would otherwise start the server.
 * They come after everything that protects the package from automatic upgrades, so their presence proves that an
 * interrupted installation skipped none of that.
 *
 * Debian's socket units are masked, because they would occupy port 3306. Repairing a package may restart a running
 * server, so the step then waits until the cluster is Synced again.
 */
export const install: ActionHandler = async (cluster, member) => {
  const guest = await cluster.guest(member.name);
  await refuseOtherVendor(guest);
  const servingBefore = (await unitState(guest)) === "active" ? await running(cluster, allMemberNames(cluster)) : [];
  const vendor = vendorOf(guest);
  const serverPackages = ownPackages(guest);
  await guest.run(sh`systemctl mask --quiet ${vendor.masked}`);
  await sparePackages(guest, serverPackages.families);
  await spareUnit(guest, serverPackages.unit);
  await guarded(guest);
  await addVendorRepository(cluster, member);
  await installVersion(cluster, member, {
    ...serverPackages,
    packages: (version) => ofVersion(vendor, version),
    prefer: (target, version) => preferVersion(target, vendor.related, `1:${version}.*`),
    offers: async (source) => [(await source.probe(offeredVersion(vendor.server))).trim()].filter(Boolean),
  });
  if (servingBefore.length > 0) await gate(cluster, servingBefore, guest, { seconds: startSeconds });
};

/**
 * Refuses a member that was configured for a different vendor, because apt would remove its server. The preview checks
 * this too, but after a failed run the state does not record which vendor was installed.
 */
async function refuseOtherVendor(guest: Guest): Promise<void> {
  const otherVendor = Object.values(vendors).find(({ name }) => name !== vendorOf(guest).name)!;
  if (!(await readFileOrEmpty(guest, otherVendor.optionsFile)).includes("[mysqld]")) return;
  throw new Refused(
    "cannot change the `vendor` of an existing cluster",
    `${guest.name} has ${otherVendor.title}`,
    `set \`vendor\` back to "${otherVendor.name}". To switch vendors, create a new cluster and load a dump into it`,
  );
}

/** Adds the vendor's apt repository, unless the user or the image already provides a package source. */
async function addVendorRepository(cluster: Galera, member: Member): Promise<void> {
  const guest = await cluster.guest(member.name);
  const { repository, server } = vendorOf(guest);
  if (!repository || cluster.spec.options.packages || (await guest.probe(offeredVersion(server))).trim() !== "") return;
  const suite = (await guest.probe("sed -n 's/^VERSION_CODENAME=//p' /etc/os-release")).trim();
  await addSource(guest, repository(await versionToInstall(cluster, member, { name: server }), suite));
}

/**
 * Installs the guards that prevent unsafe starts of the database's unit. The scripts that they call are written first.
 */
export async function guarded(guest: Guest): Promise<void> {
  const vendor = vendorOf(guest);
  const { before, after, programs } = unitOf(vendor);
  await guest.run(sh`mkdir -p ${posix.dirname(tablesGuard.path)}`);
  for (const { path, text } of [tablesGuard, exclusionNote(guest), ...programs])
    await guest.write(path, text, { mode: "0755" });
  const conditions = vendor.upgradesItself ? [] : [`ExecCondition=+${tablesGuard.path}`];
  await guardUnit(guest, `${vendor.unit}.service`, {
    server: vendor.server,
    user: "mysql",
    configured: vendor.optionsFile,
    data: dataDirectory,
    transfers: { file: transferFile, anew: noHistory },
    before,
    // mariadb-backup, which the server starts for a state transfer, keeps every table's file open.
    service: [...conditions, ...exclusionGuard, `LimitNOFILE=${mostFiles}`, ...after],
    first: `/bin/sh -c "rm -f ${positionFile} ${droppedFile}; mkdir -p /run/datastores; cp ${vendor.optionsFile} ${runningFile}"`,
  });
}

/** Writes a member's certificates and options. */
export const configure: ActionHandler = async (cluster, member, step) => void (await configured(cluster, member, step));

/**
 * Writes a member's certificates and options. Returns whether they were also applied to the running server, which is
 * not the case if it is down or unresponsive. The option file is written last, so an up-to-date file proves that
 * everything else was done.
 */
export async function configured(cluster: Galera, member: Member, step?: Step<Action>): Promise<boolean> {
  const { spec } = cluster;
  const guest = await cluster.guest(member.name);
  await eventually("the server to finish starting", whileItMoves(guest), async () =>
    (await unitState(guest)) === "activating" && !(await wsrep(guest)) ? `${vendorOf(guest).title} is starting` : true,
  );
  await guest.run(sh`mkdir -p ${certificates} /etc/cloud/cloud.cfg.d /run/datastores`);
  await noteMembershipChange(guest, spec, member);
  if (step?.argument === "drop") await recordDroppedAuthorities(guest, cluster);
  const trust = await writeCertificates(
    guest,
    member,
    { wanted: cluster.authority, step: step?.argument },
    {
      folder: certificates,
      owner: "mysql:mysql",
    },
  );
  await guest.write("/etc/cloud/cloud.cfg.d/99-datastore.cfg", "manage_etc_hosts: false\n");
  await guest.write("/etc/hosts", hostsText(spec));
  const { optionsFile } = vendorOf(guest);
  const before = await readFileOrEmpty(guest, optionsFile);
  const options = optionsText(spec, member, trust.authority, before);
  await provideFor(guest, before, options, before === "" ? await readPeerOptions(cluster, member) : "");
  await makeAlike(cluster, member, (await wsrep(guest)) !== undefined);
  await judge(cluster, guest, before, options);
  const wasApplied = await applyToRunningServer(guest, member, { before, options, ...trust });
  await writeOptions(guest, optionsFile, options);
  await noteRead(guest, certificates);
  return wasApplied;
}

/** The configuration change to apply to a running server. */
interface ConfigurationChange {
  /** The content of the member's current option file. `options` is the new content. */
  before: string;
  options: string;
  authority: Authority;
  /** Whether the member's own certificate was reissued. */
  anew: boolean;
}

/**
 * Applies the runtime settings to a running server, and reloads its certificates for new connections. Returns false if
 * the server is down or unresponsive. For an unresponsive server, records the options that it is running with.
 */
async function applyToRunningServer(
  guest: Guest,
  member: Member,
  { before, options, authority, anew }: ConfigurationChange,
): Promise<boolean> {
  const state = await unitState(guest);
  const running = (await readFileOrEmpty(guest, runningFile)) || before;
  if (!(await wsrep(guest))) {
    if (!isDown(state)) await writeOptions(guest, runningFile, running);
    return false;
  }
  await execute(guest, vendorOf(guest).name === "percona" ? readCertificatesInPercona : readCertificates);
  await applyRuntimeSettings(guest, running, options);
  const endpoints = [`-starttls mysql -connect ${member.address}:3306`, `-connect ${member.address}:4567`];
  if (anew || !before.includes(sha256(bundle(authority))))
    await showsCertificate(guest, authority, endpoints, { folder: certificates });
  return true;
}

/**
 * Records the removed CAs that the running server still trusts. Galera drops a CA only when it restarts, which is a
 * separate step.
 */
async function recordDroppedAuthorities(
  guest: Guest,
  { authority, spec: { authorities: desiredAuthorities = defaultAuthorities } }: Galera,
): Promise<void> {
  const present = certificatesIn(await presentBundle(guest, { folder: certificates }));
  const dropped = present.filter((certificate) =>
    drops(desiredAuthorities, certified(desiredAuthorities, authority, { bundle: certificate })),
  );
  const recorded = (await readFileOrEmpty(guest, droppedFile)).split("\n").filter(Boolean);
  const checksums = [...new Set([...recorded, ...dropped.map(sumOf)])];
  await guest.write(droppedFile, `${checksums.join("\n")}\n`);
}

/** Returns the option file of another serving member, or an empty string if there is none. */
async function readPeerOptions(cluster: Galera, { name }: Member): Promise<string> {
  const [peer] = await running(
    cluster,
    allMemberNames(cluster).filter((each) => each !== name),
  );
  if (peer === undefined) return "";
  const guest = await cluster.guest(peer);
  return readFileOrEmpty(guest, vendorOf(guest).optionsFile);
}

const readFileOrEmpty = (guest: Guest, file: string): Promise<string> =>
  guest.probe(sh`cat ${file} 2>/dev/null || true`);
const writeOptions = (guest: Guest, file: string, text: string): Promise<boolean> =>
  guest.write(file, text, { mode: "640", owner: "root:mysql" });

/**
 * Applies the settings that a running server can change at runtime. The resulting options are recorded first, because a
 * setting may block all further connections. The record then shows which setting has to be reverted.
 */
async function applyRuntimeSettings(guest: Guest, running: string, options: string): Promise<void> {
  const restartOnlySettings = await fixedOf(guest, differing(running, options));
  await writeOptions(guest, runningFile, withoutFixed(running, options, restartOnlySettings));
  await setLive(guest, running, options).catch((error) => {
    if (restartOnlySettings.length === 0)
      throw new Error(
        `cannot apply a setting while ${vendorOf(guest).title} is running on ${guest.name}: ${reason(error)}. Fix the setting in \`configuration\`. Or also change \`restartTrigger\`, to apply it with a restart`,
      );
    guest.log(`${reason(error)}. The setting takes effect after the restart`);
  });
}

/**
 * Checks whether a returning member's major version lacks an option that the other members run with. This must be
 * checked before the start: a server exits on an unknown option, but by then its data counts as opened by the new
 * version. The check loads the other member's plugins, because their options would otherwise be unknown too.
 */
async function versionLacksOption(cluster: Galera, guest: Guest, peer: string, options: string): Promise<boolean> {
  const versions = await Promise.all(
    [guest, await cluster.guest(peer)].map((each) => majorAmong([Promise.resolve(each)], vendorOf(each).server)),
  );
  if (versions[0] === versions[1]) return false;
  const rejection = await judgeOptions(guest, await withPlugins(await cluster.guest(peer), options));
  return rejection !== undefined && /unknown (variable|option)/.test(rejection);
}

/**
 * Has the server validate the options before they are written, and throws if it would not start with them. The error is
 * only logged if the member's current options cause the same one, or if a new member is joining a running cluster. The
 * server may recognize more options once it has its data, which lists its plugins.
 */
export async function judge(cluster: Galera, guest: Guest, before: string, options: string): Promise<void> {
  const rejection = await judgeOptions(guest, options);
  if (rejection === undefined) return;
  const others = before === "" ? await running(cluster, allMemberNames(cluster)) : [];
  if (others.length > 0 && (await versionLacksOption(cluster, guest, others[0]!, options)))
    throw new Error(
      `${rejection}. Or revert \`version\` and \`image\`, because the new version has not opened the data yet`,
    );
  const isTolerated = before === "" ? others.length > 0 : (await judgeOptions(guest, before)) === rejection;
  if (!isTolerated) throw new Error(rejection);
  guest.log(rejection);
}
