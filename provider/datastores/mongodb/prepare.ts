import { Refused } from "../../errors";
import { areRead, noteRead, showsCertificate, writeCertificates } from "../../guest/certificates";
import type { Guest } from "../../guest/guest";
import { offeredVersion, preferVersion, sparePackages, spareUnit } from "../../guest/packages";
import { sh } from "../../guest/shell";
import { addSource } from "../../guest/sources";
import { stateOf } from "../../guest/unit";
import { installVersion } from "../../member/prepare";
import type { Step } from "../../planning/step";
import type { Member } from "../../planning/spec";
import { folder, hostOf, identityFile, keyFile, optionsFile, optionsText, type MongoDb } from "./configuration";
import { keyOf } from "./key";
import type { Action } from "./plan";
import { roleOf } from "./roles";
import { tell } from "./shell";
import { writeUnit } from "./unit";
import { programOf, softwareOf, vendors } from "./vendor";

/** A function that performs one step on one member. */
export type ActionHandler = (cluster: MongoDb, member: Member, step: Step<Action>) => Promise<void>;

export const install: ActionHandler = async (cluster, member) => {
  const { options } = cluster.spec;
  const { packages, ...software } = softwareOf(options, member.name);
  const guest = await cluster.guest(member.name);
  await sparePackages(guest, software.families);
  await spareUnit(guest, software.unit);
  await writeUnit(cluster, guest);
  await guest.write("/etc/mongosh.conf", "mongosh:\n  enableTelemetry: false\n");
  const offers = async (from: Guest) =>
    [(await from.probe(offeredVersion(software.server.name))).trim()].filter(Boolean);
  if (!options.packages && (await offers(guest)).length === 0)
    await addSource(guest, vendors[options.vendor].repository(options.version ?? "8.0"));
  await installVersion(cluster, member, {
    ...software,
    packages: () => packages,
    prefer: (to, version) => preferVersion(to, [software.server.name], `${version}.*`),
    offers,
  });
};

/**
 * Writes a member's key file, certificates and settings. A running server reloads the certificates immediately, and
 * applies the rest at its next start.
 */
export const configure: ActionHandler = async (cluster, member, step) => {
  const guest = await cluster.guest(member.name);
  const { user, unit } = softwareOf(cluster.spec.options, member.name);
  const owner = `${user}:${user}`;
  // Only the `mongod` package creates the system user, so a router does not have it yet.
  await guest.run(sh`id ${user} >/dev/null 2>&1 || useradd --system --user-group --shell /usr/sbin/nologin ${user}
mkdir -p ${folder}; chown ${owner} ${folder}; chmod 700 ${folder}`);
  await writeUnit(cluster, guest);
  await guest.write(keyFile, await keyOf(cluster), { mode: "600", owner });
  const certificates = { wanted: cluster.authority, step: step.argument };
  const { authority, anew } = await writeCertificates(guest, member, certificates, { folder, owner, shared: owner });
  await guest.run(sh`umask 077; cat ${folder}/server.key ${folder}/server.pem >${identityFile}.new
chown ${owner} ${identityFile}.new; mv ${identityFile}.new ${identityFile}`);
  const text = optionsText(cluster.spec, member, authority);
  await refuseInvalidOptions(guest, text);
  await guest.write(optionsFile, text, { mode: "600", owner });
  const needsCertificateReload = anew || (await guest.probe(`${areRead(folder)} || echo unread`)) !== "";
  if (needsCertificateReload && (await stateOf(guest, unit)) === "active") {
    await tell(guest, { rotateCertificates: 1 });
    await showsCertificate(guest, authority, [`-connect ${hostOf(member)}`], { folder });
  }
  await noteRead(guest, folder);
};

/**
 * Validates the options with the server binary before they are written. With invalid options, the server would fail to
 * start after a reboot.
 */
async function refuseInvalidOptions(guest: Guest, text: string): Promise<void> {
  const program = programOf(guest.name);
  const validationError = await guest.probe(
    sh`file=$(mktemp); trap 'rm -f "$file"' EXIT; cat >"$file"
said=$(${program} --config "$file" --outputConfig 2>&1) || echo "$said"`,
    text,
  );
  if (validationError === "") return;
  throw new Refused(
    "cannot apply settings that the server rejects",
    `${program} on ${guest.name} reports: ${validationError.split("\n")[0]}`,
    `correct \`configuration.${roleOf(guest.name)}\``,
  );
}
