import type { Guest } from "../../guest/guest";
import { sh } from "../../guest/shell";
import { handlerThatRunsOncePerStep } from "../../member/runContext";
import type { Member } from "../../planning/spec";
import { chooseAdmintoolsHost } from "./hosts";
import { writeLicense } from "./parameters";
import { dataPath, adminUser, debFile, installerReleaseFile, allMembers, type VerticaContext } from "./layout";
import type { ActionHandler } from "./prepare";
import { runAdminTool } from "./tools";

/** The SSH key with which the installer logs in to all hosts as root. It exists only while the installer runs. */
const keyFile = "/run/datastores/installer-key";
const keyName = "datastores-installer";
const rootAuthorizedKeys = "/root/.ssh/authorized_keys";
const removeKeyScript = sh`rm -f ${keyFile} ${keyFile}.pub; [ ! -e ${rootAuthorizedKeys} ] || sed -i '/ ${keyName}$/d' ${rootAuthorizedKeys}`;

/**
 * Runs `install_vertica` to add members as hosts of the Vertica cluster. It also sets up an existing host again after
 * its server was replaced or its Vertica release changed.
 */
export const addHostsToCluster: ActionHandler = handlerThatRunsOncePerStep(async (cluster, members) => {
  const { hosts, guest } = await chooseAdmintoolsHost(cluster);
  const added = members.map(({ address }) => address).filter((address) => !hosts.includes(address));
  const all = allMembers(cluster).filter(({ address }) => [...hosts, ...added].includes(address));
  const hostFlags =
    hosts.length > 0 && added.length > 0 ? ["--add-hosts", added.join()] : ["--hosts", [...hosts, ...added].join()];
  await runInstaller(cluster, guest, all, hostFlags);
  await setUpMutualSsh(cluster, all);
  for (const { name } of all)
    await (await cluster.guest(name)).write(installerReleaseFile, cluster.spec.options.version);
});

/** Removes a member's host from the cluster, and its SSH key from all other hosts. */
export async function removeHost(cluster: VerticaContext, member: Member): Promise<void> {
  const { hosts, guest } = await chooseAdmintoolsHost(cluster);
  const all = allMembers(cluster).filter(({ address }) => hosts.includes(address));
  // Remove the key first: once the host is gone, no later plan would repeat this step.
  await setUpMutualSsh(
    cluster,
    all.filter(({ name }) => name !== member.name),
  );
  if (hosts.includes(member.address)) await runInstaller(cluster, guest, all, ["--remove-hosts", member.address]);
}

/**
 * Runs `install_vertica` on the member `initiator`, with temporary root SSH access to all hosts.
 *
 * Failures of the installer's system checks are ignored, because those checks fail on any host without swap space. This
 * package runs its own preflight checks instead.
 */
async function runInstaller(
  cluster: VerticaContext,
  initiator: Guest,
  hosts: Member[],
  hostFlags: string[],
): Promise<void> {
  const guests = await Promise.all(hosts.map(({ name }) => cluster.guest(name)));
  const license = await writeLicense(cluster, initiator);
  const { address } = allMembers(cluster).find(({ name }) => name === initiator.name)!;
  await Promise.all(guests.map((guest) => guest.run(removeKeyScript)));
  const key = await initiator.run(sh`ssh-keygen -q -t ed25519 -N '' -C ${keyName} -f ${keyFile}; cat ${keyFile}.pub`);
  const authorizeKeyScript = sh`install -d -m 700 /root/.ssh; umask 077
echo "from=\\"${address}\\",expiry-time=\\"$(date -d '+2 hours' +%Y%m%d%H%M)\\" $(cat)" >>${rootAuthorizedKeys}`;
  try {
    await Promise.all(guests.map((guest) => guest.run(authorizeKeyScript, key)));
    await runAdminTool(initiator, "set up the hosts", [
      "/opt/vertica/sbin/install_vertica",
      ...hostFlags,
      ...["--deb", debFile, "--ssh-identity", keyFile, "--data-dir", dataPath, "--license", license],
      ...["--dba-user", adminUser, "--dba-group", adminUser, "--dba-user-password-disabled"],
      ...["--point-to-point", "--accept-eula", "--failure-threshold", "NONE"],
    ]);
  } finally {
    // An unreachable guest keeps the key until it expires.
    await Promise.allSettled(guests.map((guest) => guest.run(removeKeyScript)));
  }
}

/**
 * Sets up passwordless SSH between all hosts for the `dbadmin` account. It overwrites `authorized_keys` and
 * `known_hosts` on each host, so that they list exactly these hosts.
 */
async function setUpMutualSsh(cluster: VerticaContext, hosts: Member[]): Promise<void> {
  const sshDirectory = `/home/${adminUser}/.ssh`;
  const readKeys = async ({ name, address }: Member) => {
    const guest = await cluster.guest(name);
    const adminKeys = await guest.probe(sh`cat ${sshDirectory}/id_*.pub`);
    return {
      guest,
      adminKeys,
      hostKeys: await guest.probe(sh`cat /etc/ssh/ssh_host_*_key.pub | sed 's/^/${address} /'`),
    };
  };
  const all = await Promise.all(hosts.map(readKeys));
  const fileOptions = { mode: "600", owner: `${adminUser}:${adminUser}` };
  for (const { guest } of all) {
    await guest.write(`${sshDirectory}/authorized_keys`, all.map(({ adminKeys }) => adminKeys).join(""), fileOptions);
    await guest.write(`${sshDirectory}/known_hosts`, all.map(({ hostKeys }) => hostKeys).join(""), fileOptions);
  }
}
