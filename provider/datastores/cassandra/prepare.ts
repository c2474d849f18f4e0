import type { CertificateAuthority } from "../../document/inputs";
import { markCertificatesLoaded, waitUntilCertificateIsServed, writeCertificates } from "../../guest/certificates";
import type { Guest } from "../../guest/guest";
import {
  printCandidateVersionScript,
  pinPackageVersion,
  excludeFromUnattendedUpgrades,
  excludeFromNeedrestart,
} from "../../guest/packages";
import { sh } from "../../guest/shell";
import { isUnitDown, readUnitState } from "../../guest/unit";
import { observeDataVolume } from "../../guest/volume";
import { installDatabasePackages, type PackageInstallation } from "../../member/prepare";
import { readNewestVersion, writeConfigurationFile } from "../../member/stagedSettings";
import { configureTuning } from "../../member/tuning/service";
import type { Step } from "../../planning/step";
import type { Member } from "../../planning/spec";
import {
  configDirectory,
  keystoreFile,
  internodePort,
  cassandraYamlPath,
  renderCassandraYaml,
  renderConfigHashLine,
  runningConfigSnapshotPath,
  requiredAptPackages,
  clientPort,
  rackPropertiesFile,
  renderRackProperties,
  serverPackage,
  parseCassandraYaml,
} from "./configuration";
import type { CassandraContext } from "./cql";
import { nodetoolArgsForChanges } from "./liveSettings";
import { nodetoolCommand } from "./nodetool";
import type { Action } from "./plan";
import { tuningProfile } from "./tuning";
import { refuseUnusableOptions } from "./refusals";
import { seedsForMember } from "./seeds";
import { installSystemdUnit, renderUnit, systemdUnitName, unitFilePath } from "./unit";

/** A function that performs one step on one member. */
export type ActionHandler = (cluster: CassandraContext, member: Member, step: Step<Action>) => Promise<void>;

/** Describes Cassandra's packages for the installation and upgrade code that all datastores share. */
export const installationTargets: PackageInstallation = {
  server: serverPackage,
  families: [serverPackage.name],
  unit: systemdUnitName,
  packages: () => requiredAptPackages,
  prefer: (to, version) => pinPackageVersion(to, [serverPackage.name], `${version}.*`),
  repository: async (_, version = "5.0") => ({
    source: `deb https://debian.cassandra.apache.org ${version.replace(".", "")}x main`,
    key: "https://downloads.apache.org/cassandra/KEYS",
  }),
  offers: async (from) => [(await from.probe(printCandidateVersionScript(serverPackage.name))).trim()].filter(Boolean),
};

export const installCassandra: ActionHandler = async (cluster, member) => {
  const guest = await cluster.guest(member.name);
  await excludeFromUnattendedUpgrades(guest, [serverPackage.name]);
  await excludeFromNeedrestart(guest, systemdUnitName);
  await installSystemdUnit(cluster, guest, member.address);
  await installDatabasePackages(cluster, member, installationTargets);
};

/**
 * Writes a member's settings and certificates. A running server reloads its certificates, seeds and live settings;
 * everything else applies at its next start.
 */
export const configureMember: ActionHandler = async (cluster, member, step) => {
  const guest = await cluster.guest(member.name);
  await refuseUnusableOptions(cluster, guest);
  const owner = "cassandra:cassandra";
  await guest.run(sh`mkdir -p ${configDirectory}; chown ${owner} ${configDirectory}; chmod 700 ${configDirectory}`);
  await installSystemdUnit(cluster, guest, member.address);
  const { authority, isNewCertificate } = await writeCertificates(
    guest,
    member,
    { wanted: cluster.authority, step: step.argument },
    { folder: configDirectory, owner, shared: owner },
  );
  await guest.run(sh`umask 077; cat ${configDirectory}/server.key ${configDirectory}/server.pem >${keystoreFile}.new
chown ${owner} ${keystoreFile}.new; mv ${keystoreFile}.new ${keystoreFile}`);
  await configureTuning(guest, tuningProfile(cluster.spec.options));
  await writeAndApplySettings(cluster, member, authority);
  if (!isUnitDown(await readUnitState(guest, systemdUnitName))) {
    await guest.run(nodetoolCommand("reloadssl"));
    if (isNewCertificate) await waitForNewCertificate(guest, member, authority);
  }
  await markCertificatesLoaded(guest, configDirectory);
};

/** Writes a member's settings. If its server is running, also applies the live settings and reloads the seeds. */
export async function writeAndApplySettings(
  cluster: CassandraContext,
  member: Member,
  authority: CertificateAuthority = cluster.authority,
): Promise<void> {
  const { spec } = cluster;
  const guest = await cluster.guest(member.name);
  const [{ hasHadData }] = await observeDataVolume(guest, spec.owner, member, ":");
  const seeds = seedsForMember(spec.members, member, hasHadData);
  const file = { mode: "600", owner: "cassandra:cassandra" };
  await guest.write(rackPropertiesFile, renderRackProperties(spec.options, member.name), file);
  const text = renderCassandraYaml(spec, member, authority, seeds);
  const isRunning = !isUnitDown(await readUnitState(guest, systemdUnitName));
  const started = await guest.probe(sh`head -n 1 ${runningConfigSnapshotPath} 2>/dev/null || true`);
  const isStaged = isRunning && started.trim() !== renderConfigHashLine(spec.options);
  if (isRunning) await applyLiveSettings(guest, text);
  if (await writeConfigurationFile(guest, unitFilePath, renderUnit(spec.options.heap, member.address), { isStaged }))
    await guest.run("systemctl daemon-reload");
  // Write cassandra.yaml last, so that the next run repeats all of this if this one is interrupted.
  const wrote = await writeConfigurationFile(guest, cassandraYamlPath, text, { ...file, isStaged });
  if (wrote && isRunning) await guest.run(`${nodetoolCommand("reloadseeds")} || true`);
}

/** Applies changed settings to a running server with `nodetool`, where possible. `text` is the new cassandra.yaml. */
async function applyLiveSettings(guest: Guest, text: string): Promise<void> {
  const previous = await readNewestVersion(guest, cassandraYamlPath);
  const changes = nodetoolArgsForChanges(parseCassandraYaml(previous), parseCassandraYaml(text)).map((args) =>
    nodetoolCommand(...args),
  );
  if (changes.length > 0) await guest.run(changes.join("\n"));
}

const waitForNewCertificate = (guest: Guest, { address }: Member, authority: CertificateAuthority): Promise<void> =>
  waitUntilCertificateIsServed(
    guest,
    authority,
    [clientPort, internodePort].map((each) => `-connect ${address}:${each}`),
    { folder: configDirectory },
  );
