import { dirname } from "node:path/posix";
import { Refused } from "../../errors";
import { aptGetCommand, waitForApt, buildAptFailureError, runAptScript } from "../../guest/apt";
import { installStartGuard } from "../../guest/guard";
import type { Guest } from "../../guest/guest";
import {
  holdPackages,
  installPackages,
  excludeFromUnattendedUpgrades,
  excludeFromNeedrestart,
  readInstalledVersion,
} from "../../guest/packages";
import { sh } from "../../guest/shell";
import { configureTuning } from "../../member/tuning/service";
import type { Step as Planned } from "../../planning/step";
import type { Member } from "../../planning/spec";
import type { Options } from "./options";
import {
  dataDirectoryName,
  dataPath,
  databaseName,
  adminUser,
  debFile,
  configDirectory,
  restartTriggerCopyScript,
  restartTriggerFile,
  renderRestartTriggerFile,
  systemdUnit,
  type VerticaContext,
} from "./layout";
import type { Action } from "./plan";
import { tuningProfile } from "./tuning";

/** A function that performs one plan step on one member. */
export type ActionHandler = (cluster: VerticaContext, member: Member, step: Planned<Action>) => Promise<void>;

const aptTimeoutSeconds = 1800;

/** Returns the reason why the .deb file on a member is not the desired package, or undefined if it is. */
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
export const fetchVerticaPackage: ActionHandler = async (cluster, { name }) => {
  const { options } = cluster.spec;
  const guest = await cluster.guest(name);
  await waitForApt(guest, aptTimeoutSeconds);
  if ((await findPackageMismatch(guest, options)) === undefined) return;
  await guest.run(sh`mkdir -p ${dirname(debFile)}; rm -f ${debFile} ${debFile}.part`);
  const copyCommand = options.deb.startsWith("/") ? ["cp"] : ["/usr/lib/apt/apt-helper", "download-file"];
  await runAptScript(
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

/**
 * Installs what Vertica expects on a host: `dialog`, the locale en_US.UTF-8, and chrony unless ntpd is there. A
 * container has its host's clock, and gets no time daemon.
 */
async function installPrerequisites(guest: Guest): Promise<void> {
  const timeDaemon = await guest.probe("[ -e /run/systemd/container ] || command -v ntpd >/dev/null || echo chrony");
  await installPackages(guest, ["xfsprogs", "dialog", "locales", timeDaemon.trim()].filter(Boolean));
  await guest.run(`locale -a | grep -qix 'en_US.utf-\\?8' && exit
grep -q '^en_US.UTF-8' /etc/locale.gen || echo 'en_US.UTF-8 UTF-8' >>/etc/locale.gen; locale-gen >/dev/null`);
}

export const installVertica: ActionHandler = async (cluster, member, step) => {
  const { version } = cluster.spec.options;
  const guest = await cluster.guest(member.name);
  await excludeFromUnattendedUpgrades(guest, ["vertica"]);
  await excludeFromNeedrestart(guest, systemdUnit);
  await guest.run(
    sh`id ${adminUser} >/dev/null 2>&1 || useradd --create-home --user-group --shell /bin/bash --password '*' ${adminUser}`,
  );
  const preStartCommand = `/bin/sh -c "${restartTriggerCopyScript}"`;
  await installStartGuard(guest, systemdUnit, {
    server: "vertica",
    user: adminUser,
    configured: restartTriggerFile,
    data: `${dataDirectoryName}/${databaseName}`,
    first: preStartCommand,
  });
  await installPrerequisites(guest);
  await fetchVerticaPackage(cluster, member, step);
  const isInstalled = async () => (await readInstalledVersion(guest, "vertica")).trim() === version;
  if (!(await isInstalled())) {
    const script = sh`\ndpkg --configure -a; fetch 120 ${aptGetCommand} update && ${aptGetCommand} install --allow-change-held-packages --allow-downgrades ${debFile}`;
    await runAptScript(guest, script, aptTimeoutSeconds);
    if (!(await isInstalled())) throw await buildAptFailureError(guest, "install", ["vertica"]);
  }
  await holdPackages(guest, ["vertica"]);
};

/** Creates the data directory of a member's node, unless it exists. */
export const createDataDirectory = (guest: Guest): Promise<string> =>
  guest.run(sh`[ -d ${dataPath} ] || install -d -o ${adminUser} -g ${adminUser} -m 750 ${dataPath}`);

export const configureMember: ActionHandler = async (cluster, { name }) => {
  const guest = await cluster.guest(name);
  await createDataDirectory(guest);
  await guest.run(sh`mkdir -p ${configDirectory}`);
  await configureTuning(guest, tuningProfile(cluster.spec.options));
  await guest.write(restartTriggerFile, renderRestartTriggerFile(cluster.spec.options));
};
