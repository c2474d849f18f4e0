import {
  certificatesLoadedShellCondition,
  markCertificatesLoaded,
  waitUntilCertificateIsServed,
  writeCertificates,
} from "../../guest/certificates";
import {
  printCandidateVersionScript,
  pinPackageVersion,
  excludeFromUnattendedUpgrades,
  excludeFromNeedrestart,
} from "../../guest/packages";
import { sh } from "../../guest/shell";
import { readUnitState } from "../../guest/unit";
import { installDatabasePackages, type PackageInstallation } from "../../member/prepare";
import { readNewestVersion, writeConfigurationFile } from "../../member/stagedSettings";
import { configureTuning } from "../../member/tuning/service";
import type { Step } from "../../planning/step";
import type { Member } from "../../planning/spec";
import {
  configDirectory,
  hostAndPortOf,
  certificateKeyFile,
  keyFile,
  serverConfigFile,
  renderServerConfigFile,
  runsWithDesiredSettings,
  startupConfigSnapshotFile,
  type MongoDbContext,
} from "./configuration";
import { getOrCreateSharedKey } from "./keyFile";
import { resizeOplog } from "./oplog";
import type { Options } from "./options";
import type { Action } from "./plan";
import { tuningProfile } from "./tuning";
import { runCommand } from "./mongosh";
import { writeSystemdUnit } from "./unit";
import { refuseInvalidOptions } from "./validate";
import { softwareForMember, vendors } from "./vendor";

/** A function that performs one step of a plan, such as `install` or `restart`, on one member. */
export type ActionHandler = (cluster: MongoDbContext, member: Member, step: Step<Action>) => Promise<void>;

/** Describes a member's packages for the installation and upgrade code that all datastores share. */
export function installationFor(options: Options, member: string): PackageInstallation {
  const { packages, ...software } = softwareForMember(options, member);
  return {
    ...software,
    packages: () => packages,
    prefer: (to, version) => pinPackageVersion(to, [software.server.name], `${version}.*`),
    repository: async (_, version = "8.0") => vendors[options.vendor].repository(version),
    offers: async (from) =>
      [(await from.probe(printCandidateVersionScript(software.server.name))).trim()].filter(Boolean),
  };
}

export const installMongoDb: ActionHandler = async (cluster, member) => {
  const installation = installationFor(cluster.spec.options, member.name);
  const guest = await cluster.guest(member.name);
  await excludeFromUnattendedUpgrades(guest, installation.families);
  await excludeFromNeedrestart(guest, installation.unit);
  await writeSystemdUnit(cluster, guest);
  await guest.write("/etc/mongosh.conf", "mongosh:\n  enableTelemetry: false\n");
  await installDatabasePackages(cluster, member, installation);
};

/**
 * Writes a member's key file, certificates and settings. A running server reloads the certificates and resizes its
 * oplog immediately. The key file and the other settings take effect when the run restarts it.
 */
export const configureMember: ActionHandler = async (cluster, member, step) => {
  const guest = await cluster.guest(member.name);
  const { user, unit } = softwareForMember(cluster.spec.options, member.name);
  const owner = `${user}:${user}`;
  // Only the `mongod` package creates the system user, so a router does not have it yet.
  await guest.run(sh`id ${user} >/dev/null 2>&1 || useradd --system --user-group --shell /usr/sbin/nologin ${user}
mkdir -p ${configDirectory}; chown ${owner} ${configDirectory}; chmod 700 ${configDirectory}`);
  await writeSystemdUnit(cluster, guest);
  await guest.write(keyFile, await getOrCreateSharedKey(cluster), { mode: "600", owner });
  const certificates = { wanted: cluster.authority, step: step.argument };
  const { authority, isNewCertificate } = await writeCertificates(guest, member, certificates, {
    folder: configDirectory,
    owner,
    shared: owner,
  });
  await guest.run(sh`umask 077; cat ${configDirectory}/server.key ${configDirectory}/server.pem >${certificateKeyFile}.new
chown ${owner} ${certificateKeyFile}.new; mv ${certificateKeyFile}.new ${certificateKeyFile}`);
  const text = renderServerConfigFile(cluster.spec, member, authority);
  await refuseInvalidOptions(guest, user, text);
  await configureTuning(guest, tuningProfile(cluster.spec.options));
  const isRunning = (await readUnitState(guest, unit)) === "active";
  const started = await guest.probe(sh`cat ${startupConfigSnapshotFile} 2>/dev/null || true`);
  if (isRunning) await resizeOplog(guest, cluster.spec.options, await readNewestVersion(guest, serverConfigFile));
  const isStaged = isRunning && !runsWithDesiredSettings(started, cluster.spec.options, member.name);
  await writeConfigurationFile(guest, serverConfigFile, text, { mode: "600", owner, isStaged });
  const needsCertificateReload =
    isNewCertificate ||
    (await guest.probe(`${certificatesLoadedShellCondition(configDirectory)} || echo unread`)) !== "";
  if (needsCertificateReload && isRunning) {
    await runCommand(guest, { rotateCertificates: 1 });
    await waitUntilCertificateIsServed(guest, authority, [`-connect ${hostAndPortOf(member)}`], {
      folder: configDirectory,
    });
  }
  await markCertificatesLoaded(guest, configDirectory);
};
