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
import type { Step as Planned } from "../../../planning/step";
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

/** What is done on one member. */
export type ActionHandler = (cluster: Galera, member: Member, step?: Planned<Action>) => Promise<void>;

/**
 * Installs MariaDB. The guard of its unit comes before the package, which would start the server by itself, and after all
 * else that keeps the package as it is: so where the guard is, an installation that was cut left out nothing. Debian's
 * socket units would hold port 3306. A package that is mended under a server that runs may start it anew: then that is
 * waited for.
 */
export const install: ActionHandler = async (cluster, member) => {
  const guest = await cluster.guest(member.name);
  await refuseOtherVendor(guest);
  const before = (await unitState(guest)) === "active" ? await running(cluster, allMemberNames(cluster)) : [];
  const vendor = vendorOf(guest);
  const own = ownPackages(guest);
  await guest.run(sh`systemctl mask --quiet ${vendor.masked}`);
  await sparePackages(guest, own.families);
  await spareUnit(guest, own.unit);
  await guarded(guest);
  await offerVendor(cluster, member);
  await installVersion(cluster, member, {
    ...own,
    packages: (version) => ofVersion(vendor, version),
    prefer: (to, version) => preferVersion(to, vendor.related, `1:${version}.*`),
    offers: async (from) => [(await from.probe(offeredVersion(vendor.server))).trim()].filter(Boolean),
  });
  if (before.length > 0) await gate(cluster, before, guest, { seconds: startSeconds });
};

/**
 * Refuses a member that was configured for another vendor: apt would take its server away. The preview refuses that too,
 * but after a failed run its state does not tell which vendor the members got.
 */
async function refuseOtherVendor(guest: Guest): Promise<void> {
  const other = Object.values(vendors).find(({ name }) => name !== vendorOf(guest).name)!;
  if (!(await textOf(guest, other.optionsFile)).includes("[mysqld]")) return;
  throw new Refused(
    "the `vendor` of a cluster cannot change",
    `${guest.name} has ${other.title}`,
    `set \`vendor\` back to "${other.name}", or create a new cluster and load a dump there`,
  );
}

/** Has apt know the vendor's own package source, where neither the user nor the image has one. */
async function offerVendor(cluster: Galera, member: Member): Promise<void> {
  const guest = await cluster.guest(member.name);
  const { repository, server } = vendorOf(guest);
  if (!repository || cluster.spec.options.packages || (await guest.probe(offeredVersion(server))).trim() !== "") return;
  const suite = (await guest.probe("sed -n 's/^VERSION_CODENAME=//p' /etc/os-release")).trim();
  await addSource(guest, repository(await versionToInstall(cluster, member, { name: server }), suite));
}

/** Has the member's unit start only what may be started. The programs that the unit asks are written before it. */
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
    // mariadb-backup, which the server starts for a state transfer, holds the file of each table open.
    service: [...conditions, ...exclusionGuard, `LimitNOFILE=${mostFiles}`, ...after],
    first: `/bin/sh -c "rm -f ${positionFile} ${droppedFile}; mkdir -p /run/datastores; cp ${vendor.optionsFile} ${runningFile}"`,
  });
}

/** Gives a member its certificates and options. */
export const configure: ActionHandler = async (cluster, member, step) => void (await configured(cluster, member, step));

/**
 * Gives a member its certificates and options, and answers whether its server was told of them: one that is down or
 * silent is not. The options file is written last: where it is as wanted, all else was done too.
 */
export async function configured(cluster: Galera, member: Member, step?: Planned<Action>): Promise<boolean> {
  const { spec } = cluster;
  const guest = await cluster.guest(member.name);
  await eventually("a start that is under way to end", whileItMoves(guest), async () =>
    (await unitState(guest)) === "activating" && !(await wsrep(guest)) ? `${vendorOf(guest).title} is starting` : true,
  );
  await guest.run(sh`mkdir -p ${certificates} /etc/cloud/cloud.cfg.d /run/datastores`);
  await noteMembershipChange(guest, spec, member);
  if (step?.argument === "drop") await noteDropped(guest, cluster);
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
  const before = await textOf(guest, optionsFile);
  const options = optionsText(spec, member, trust.authority, before);
  await provideFor(guest, before, options, before === "" ? await optionsOfOthers(cluster, member) : "");
  await makeAlike(cluster, member, (await wsrep(guest)) !== undefined);
  await judge(cluster, guest, before, options);
  const isTold = await tellServer(guest, member, { before, options, ...trust });
  await writeOptions(guest, optionsFile, options);
  await noteRead(guest, certificates);
  return isTold;
}

/** What a server is told that runs. */
interface News {
  /** The options file that the member has, and the one that it gets. */
  before: string;
  options: string;
  authority: Authority;
  /** The member's own certificate is new. */
  anew: boolean;
}

/**
 * Has a server that runs take at once what it can: certificates, for connections from then on, and settings. Answers
 * whether it did. Of one that does not answer it is written down with which options it runs.
 */
async function tellServer(guest: Guest, member: Member, { before, options, authority, anew }: News): Promise<boolean> {
  const state = await unitState(guest);
  const running = (await textOf(guest, runningFile)) || before;
  if (!(await wsrep(guest))) {
    if (!isDown(state)) await writeOptions(guest, runningFile, running);
    return false;
  }
  await execute(guest, vendorOf(guest).name === "percona" ? readCertificatesInPercona : readCertificates);
  await reconfigure(guest, running, options);
  const ends = [`-starttls mysql -connect ${member.address}:3306`, `-connect ${member.address}:4567`];
  if (anew || !before.includes(sha256(bundle(authority))))
    await showsCertificate(guest, authority, ends, { folder: certificates });
  return true;
}

/**
 * Writes down which authorities are dropped that Galera still trusts: it gives up none until its server is started anew,
 * which another step does.
 */
async function noteDropped(
  guest: Guest,
  { authority, spec: { authorities: wanted = defaultAuthorities } }: Galera,
): Promise<void> {
  const present = certificatesIn(await presentBundle(guest, { folder: certificates }));
  const dropped = present.filter((each) => drops(wanted, certified(wanted, authority, { bundle: each })));
  const before = (await textOf(guest, droppedFile)).split("\n").filter(Boolean);
  const sums = [...new Set([...before, ...dropped.map(sumOf)])];
  await guest.write(droppedFile, `${sums.join("\n")}\n`);
}

/** The options of another member that runs; nothing where none does. */
async function optionsOfOthers(cluster: Galera, { name }: Member): Promise<string> {
  const [other] = await running(
    cluster,
    allMemberNames(cluster).filter((each) => each !== name),
  );
  if (other === undefined) return "";
  const guest = await cluster.guest(other);
  return textOf(guest, vendorOf(guest).optionsFile);
}

const textOf = (guest: Guest, file: string): Promise<string> => guest.probe(sh`cat ${file} 2>/dev/null || true`);
const writeOptions = (guest: Guest, file: string, text: string): Promise<boolean> =>
  guest.write(file, text, { mode: "640", owner: "root:mysql" });

/**
 * Gives a server that runs the settings that it takes. First it is written down with which ones it runs then: a setting
 * may leave no connection for the next word, and is then seen to be what has to be taken back.
 */
async function reconfigure(guest: Guest, running: string, options: string): Promise<void> {
  const fixed = await fixedOf(guest, differing(running, options));
  await writeOptions(guest, runningFile, withoutFixed(running, options, fixed));
  await setLive(guest, running, options).catch((error) => {
    if (fixed.length === 0)
      throw new Error(
        `${reason(error)}. ${vendorOf(guest).title} on ${guest.name} does not take this while it runs: mend it in \`configuration\`, or let it count from the next start: change \`restartTrigger\` too`,
      );
    guest.log(`${reason(error)}: it counts from the restart on`);
  });
}

/**
 * Whether the major version of a member that is to come back does not know an option which the others run with. That is
 * asked before it starts: a server ends at an option that it does not know, but by then its data count as opened by it.
 * It is told which plugins the others have, for their options are none of its own.
 */
async function hasDropped(cluster: Galera, guest: Guest, other: string, options: string): Promise<boolean> {
  const versions = await Promise.all(
    [guest, await cluster.guest(other)].map((each) => majorAmong([Promise.resolve(each)], vendorOf(each).server)),
  );
  if (versions[0] === versions[1]) return false;
  const refused = await judgeOptions(guest, await withPlugins(await cluster.guest(other), options));
  return refused !== undefined && /unknown (variable|option)/.test(refused);
}

/**
 * Has the server judge options before they are written, and refuses those with which it would not start. Where it says
 * the same of the options that the member has, that is only said: it may know more of them once it has its data, which
 * name its plugins.
 */
export async function judge(cluster: Galera, guest: Guest, before: string, options: string): Promise<void> {
  const refused = await judgeOptions(guest, options);
  if (refused === undefined) return;
  const others = before === "" ? await running(cluster, allMemberNames(cluster)) : [];
  if (others.length > 0 && (await hasDropped(cluster, guest, others[0]!, options)))
    throw new Error(`${refused}, or set \`version\` and \`image\` back: its data were not opened yet`);
  const isKnown = before === "" ? others.length > 0 : (await judgeOptions(guest, before)) === refused;
  if (!isKnown) throw new Error(refused);
  guest.log(refused);
}
