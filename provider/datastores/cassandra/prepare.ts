import type { Authority } from "../../document/inputs";
import { noteRead, showsCertificate, writeCertificates } from "../../guest/certificates";
import type { Guest } from "../../guest/guest";
import { offeredVersion, preferVersion, sparePackages, spareUnit } from "../../guest/packages";
import { sh } from "../../guest/shell";
import { addSource } from "../../guest/sources";
import { isDown, stateOf } from "../../guest/unit";
import { lookAtVolume } from "../../guest/volume";
import { installVersion } from "../../member/prepare";
import type { Step } from "../../planning/step";
import type { Member } from "../../planning/spec";
import {
  folder,
  identityFile,
  memberPort,
  optionsFile,
  optionsText,
  packages,
  port,
  rackFile,
  rackText,
  server,
  settingsIn,
} from "./configuration";
import type { Cassandra } from "./cql";
import { liveChanges } from "./live";
import { nodetool } from "./nodetool";
import type { Options } from "./options";
import type { Action } from "./plan";
import { refuseUnfitOptions } from "./refusals";
import { seedsOf } from "./seeds";
import { guarded, unit } from "./unit";

/** A function that performs one step on one member. */
export type ActionHandler = (cluster: Cassandra, member: Member, step: Step<Action>) => Promise<void>;

/** Returns Apache's APT repository, which is used unless the arguments or the image provide the packages. */
const apacheRepository = ({ version = "5.0" }: Pick<Options, "version">) => ({
  source: `deb https://debian.cassandra.apache.org ${version.replace(".", "")}x main`,
  key: "https://downloads.apache.org/cassandra/KEYS",
});

/** The server, package families and unit that an installation or upgrade affects. */
export const own = { server, families: [server.name], unit };

export const install: ActionHandler = async (cluster, member) => {
  const { options } = cluster.spec;
  const guest = await cluster.guest(member.name);
  await sparePackages(guest, [server.name]);
  await spareUnit(guest, unit);
  await guarded(cluster, guest, member.address);
  const isOffered = (await guest.probe(offeredVersion(server.name))).trim() !== "";
  if (!options.packages && !isOffered) await addSource(guest, apacheRepository(options));
  await installVersion(cluster, member, {
    ...own,
    packages: () => packages,
    prefer: (to, version) => preferVersion(to, [server.name], `${version}.*`),
    offers: async (from) => [(await from.probe(offeredVersion(server.name))).trim()].filter(Boolean),
  });
};

/**
 * Writes a member's settings and certificates. A running server reloads its certificates, seeds and live settings;
 * everything else applies at its next start.
 */
export const configure: ActionHandler = async (cluster, member, step) => {
  const guest = await cluster.guest(member.name);
  await refuseUnfitOptions(cluster, guest);
  const owner = "cassandra:cassandra";
  await guest.run(sh`mkdir -p ${folder}; chown ${owner} ${folder}; chmod 700 ${folder}`);
  await guarded(cluster, guest, member.address);
  const { authority, anew: isNewCertificate } = await writeCertificates(
    guest,
    member,
    { wanted: cluster.authority, step: step.argument },
    { folder, owner, shared: owner },
  );
  await guest.run(sh`umask 077; cat ${folder}/server.key ${folder}/server.pem >${identityFile}.new
chown ${owner} ${identityFile}.new; mv ${identityFile}.new ${identityFile}`);
  await writeOptions(cluster, member, authority);
  if (!isDown(await stateOf(guest, unit))) {
    await guest.run(nodetool("reloadssl"));
    if (isNewCertificate) await waitForNewCertificate(guest, member, authority);
  }
  await noteRead(guest, folder);
};

/** Writes a member's settings. If its server is running, also applies the live settings and reloads the seeds. */
export async function writeOptions(
  cluster: Cassandra,
  member: Member,
  authority: Authority = cluster.authority,
): Promise<void> {
  const { spec } = cluster;
  const guest = await cluster.guest(member.name);
  const [{ hasHadData }] = await lookAtVolume(guest, spec.owner, member, ":");
  const seeds = seedsOf(spec.members, member, hasHadData);
  const file = { mode: "600", owner: "cassandra:cassandra" };
  await guest.write(rackFile, rackText(spec.options, member.name), file);
  const text = optionsText(spec, member, authority, seeds);
  const isRunning = !isDown(await stateOf(guest, unit));
  // Write the file last, so that the next run applies the live settings again if this one is interrupted.
  if (isRunning) await applyLiveSettings(guest, text);
  const wrote = await guest.write(optionsFile, text, file);
  if (wrote && isRunning) await guest.run(`${nodetool("reloadseeds")} || true`);
}

/** Applies the settings of a new options file that a running server can change without a restart. */
async function applyLiveSettings(guest: Guest, text: string): Promise<void> {
  const previous = await guest.probe(sh`cat ${optionsFile} 2>/dev/null || true`);
  const changes = liveChanges(settingsIn(previous), settingsIn(text)).map((args) => nodetool(...args));
  if (changes.length > 0) await guest.run(changes.join("\n"));
}

const waitForNewCertificate = (guest: Guest, { address }: Member, authority: Authority): Promise<void> =>
  showsCertificate(
    guest,
    authority,
    [port, memberPort].map((each) => `-connect ${address}:${each}`),
    { folder },
  );
