import { dirname } from "node:path/posix";
import { Refused } from "../../errors";
import { apt, ended, failure, runApt } from "../../guest/apt";
import { guardUnit } from "../../guest/guard";
import type { Guest } from "../../guest/guest";
import { holdPackages, installPackages, sparePackages, spareUnit, versionOn } from "../../guest/packages";
import { sh } from "../../guest/shell";
import type { Step as Planned } from "../../planning/step";
import type { Member } from "../../planning/spec";
import type { Options } from "./options";
import {
  dataDirectory,
  dataPath,
  database,
  dba,
  debFile,
  folder,
  noteOptions,
  optionsFile,
  optionsText,
  unit,
  type Vertica,
} from "./places";
import type { Action } from "./plan";

/** A function that performs one plan step on one member. */
export type ActionHandler = (cluster: Vertica, member: Member, step: Planned<Action>) => Promise<void>;

const aptTimeoutSeconds = 1800;

/** Returns the reason why the .deb on a guest is not the desired package, or undefined if it is. */
async function findPackageMismatch(guest: Guest, { version, sha256 }: Options): Promise<string | undefined> {
  const output = await guest.run(
    sh`[ -s ${debFile} ] || exit 0; sha256sum <${debFile} | cut -d ' ' -f 1; dpkg-deb --show ${debFile} 2>/dev/null || true`,
  );
  const [checksum, name, release] = output.split(/\s+/);
  if (!checksum) return "the file does not exist or could not be downloaded";
  if (sha256 !== undefined && checksum !== sha256) return `its SHA-256 is ${checksum}`;
  if (!name) return "the file is not a Debian package";
  return name === "vertica" && release === version ? undefined : `the file contains ${name} ${release}`;
}

/** Downloads or copies the user's .deb on a member. Refuses a file that does not match the arguments. */
export const fetch: ActionHandler = async (cluster, { name }) => {
  const { options } = cluster.spec;
  const guest = await cluster.guest(name);
  await ended(guest, aptTimeoutSeconds);
  if ((await findPackageMismatch(guest, options)) === undefined) return;
  await guest.run(sh`mkdir -p ${dirname(debFile)}; rm -f ${debFile} ${debFile}.part`);
  const copyCommand = options.deb.startsWith("/") ? ["cp"] : ["/usr/lib/apt/apt-helper", "download-file"];
  await runApt(
    guest,
    sh`\n${copyCommand} ${options.deb} ${debFile}.part && mv ${debFile}.part ${debFile}`,
    aptTimeoutSeconds,
  );
  const mismatch = await findPackageMismatch(guest, options);
  if (mismatch === undefined) return;
  throw new Refused(
    "cannot install a package that does not match `version` and `packages`",
    `\`packages.deb\` on ${name}: ${mismatch}`,
    "correct `packages.deb`, `packages.sha256` or `version`. For the download log, run `sudo journalctl -u datastores-install` on that member",
  );
};

export const install: ActionHandler = async (cluster, member, step) => {
  const { version } = cluster.spec.options;
  const guest = await cluster.guest(member.name);
  await sparePackages(guest, ["vertica"]);
  await spareUnit(guest, unit);
  await guest.run(
    sh`id ${dba} >/dev/null 2>&1 || useradd --create-home --user-group --shell /bin/bash --password '*' ${dba}`,
  );
  const preStartCommand = `/bin/sh -c "${noteOptions}"`;
  await guardUnit(guest, unit, {
    server: "vertica",
    user: dba,
    configured: optionsFile,
    data: `${dataDirectory}/${database}`,
    first: preStartCommand,
  });
  await installPackages(guest, ["xfsprogs"]);
  await fetch(cluster, member, step);
  const isInstalled = async () => (await versionOn(guest, "vertica")).trim() === version;
  if (!(await isInstalled())) {
    const script = sh`\ndpkg --configure -a; fetch 120 ${apt} update && ${apt} install --allow-change-held-packages --allow-downgrades ${debFile}`;
    await runApt(guest, script, aptTimeoutSeconds);
    if (!(await isInstalled())) throw await failure(guest, "install", ["vertica"]);
  }
  await holdPackages(guest, ["vertica"]);
};

/** Creates the data directory of a member's node, unless it exists. */
export const makeRoom = (guest: Guest): Promise<string> =>
  guest.run(sh`[ -d ${dataPath} ] || install -d -o ${dba} -g ${dba} -m 750 ${dataPath}`);

export const configure: ActionHandler = async (cluster, { name }) => {
  const guest = await cluster.guest(name);
  await makeRoom(guest);
  await guest.run(sh`mkdir -p ${folder}`);
  await guest.write(optionsFile, optionsText(cluster.spec.options));
};
