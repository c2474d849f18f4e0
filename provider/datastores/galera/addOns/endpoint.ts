import {
  activate,
  beginInstallation,
  finishInstallation,
  isInstalled,
  uninstall,
  type Installation,
} from "../../../addOns/installation";
import type { EndpointAddOn } from "../../../addOns/support";
import { endpointNamesOf } from "../../../document/addOns";
import { Refused } from "../../../errors";
import { renewCertificate } from "../../../guest/certificates";
import { installPackages } from "../../../guest/packages";
import { sh } from "../../../guest/shell";
import { readUnitState } from "../../../guest/unit";
import { handlerThatRunsOncePerStep, type RunContext } from "../../../member/runContext";
import { memberNamesOf, type Member } from "../../../planning/spec";
import { waitUntil } from "../../../waiting";
import { administratorClientOptions } from "../accounts/logins";
import { connectToMember, type GaleraGuest } from "../guest";
import type { Options } from "../options";
import { certificateDirectory } from "../settings/configuration";
import { reloadMariadbCertificatesSql, reloadPerconaCertificatesSql } from "../settings/providerOptions";
import { executeSqlAsRoot, wsrepStatusOf } from "../sql";
import { handOverScript, installationOf, keepalivedUnit, sharedFilesOf } from "./keepalived";

type Context = RunContext<Options>;

const packages = ["keepalived", "nftables"];

const isRunning = async (guest: GaleraGuest): Promise<boolean> =>
  (await readUnitState(guest, keepalivedUnit)) === "active";

/** Gives a member everything that it needs before it may have the address, above all a certificate that names it. */
async function prepare(cluster: Context, member: Member): Promise<void> {
  const guest = await connectToMember(cluster, member.name);
  await beginInstallation(guest, await installationOf(cluster, guest, member));
  await installPackages(guest, packages);
  const location = { folder: certificateDirectory, owner: "mysql:mysql" };
  await renewCertificate(guest, { ...member, aliases: endpointNamesOf(cluster.addOns) }, cluster, location);
  const reload = guest.vendor.name === "percona" ? reloadPerconaCertificatesSql : reloadMariadbCertificatesSql;
  if (await wsrepStatusOf(guest)) await executeSqlAsRoot(guest, reload);
}

async function removeFrom(cluster: Context, { name }: Member): Promise<void> {
  const guest = await connectToMember(cluster, name);
  await guest.run(sh`[ ! -x ${handOverScript} ] || ${handOverScript}`);
  await uninstall(guest, "endpoint", [keepalivedUnit], sharedFilesOf(guest));
}

/** Returns the members that have the endpoint's address. */
async function findHolders(cluster: Context): Promise<string[]> {
  const names = memberNamesOf(cluster.spec);
  const command = sh`ip -o -4 address show to ${cluster.addOns!.endpointAddress!}/32`;
  const answers = await Promise.all(names.map(async (name) => (await cluster.guest(name)).probe(command)));
  return names.filter((_, index) => answers[index] !== "");
}

/** Waits until exactly one member has the address, and another member can log in through it. */
async function waitUntilReachable(cluster: Context, members: Member[]): Promise<void> {
  const address = cluster.addOns!.endpointAddress!;
  const { log } = await cluster.guest(members[0]!.name);
  await waitUntil(`the endpoint ${address} to accept a login`, { seconds: 60, steady: 2, log }, async () => {
    const holders = await findHolders(cluster);
    if (holders.length !== 1)
      return `the address is on ${holders.join(" and ") || "no member"}. Members must be able to exchange VRRP`;
    const guest = await connectToMember(cluster, (members.find(({ name }) => name !== holders[0]) ?? members[0]!).name);
    const { client, verify } = guest.vendor;
    const answer = await guest.probe(
      sh`${client} --defaults-file=/dev/stdin ${verify} --host=${address} --batch --skip-column-names -e 'SELECT @@wsrep_node_name' 2>&1 || true`,
      administratorClientOptions(guest, cluster.passwords[0]),
    );
    return (
      answer.trim() === holders[0] || `${guest.name} gets: ${answer.trim()}. The members' ports must allow the address`
    );
  });
}

/** Returns the members on which keepalived is running, and the other members of a step. */
async function groupMembers(cluster: Context, planned: Member[]): Promise<[running: Member[], added: Member[]]> {
  const states = await Promise.all(
    cluster.spec.members.map(async ({ name }) => isRunning(await connectToMember(cluster, name))),
  );
  const running = cluster.spec.members.filter((_, index) => states[index]);
  return [running, planned.filter((member) => !running.includes(member))];
}

const withInstallations = (
  cluster: Context,
  members: Member[],
  operation: (guest: GaleraGuest, installation: Installation) => Promise<unknown>,
): Promise<unknown> =>
  Promise.all(
    members.map(async (member) => {
      const guest = await connectToMember(cluster, member.name);
      return operation(guest, await installationOf(cluster, guest, member));
    }),
  );

/**
 * A member that does not hear the holder takes the address too. So a member's keepalived runs only while all the others
 * list it: members that leave stop first, and new ones start last.
 */
async function configure(cluster: Context, planned: Member[]): Promise<void> {
  const groups = await groupMembers(cluster, planned);
  await Promise.all(groups.flat().map((member) => prepare(cluster, member)));
  for (const member of cluster.leaving)
    if (!cluster.spec.forget?.includes(member.name)) await removeFrom(cluster, member);
  for (const group of groups)
    await withInstallations(cluster, group, (guest, files) => activate(guest, files, "reload-or-restart"));
}

async function verify(cluster: Context, planned: Member[]): Promise<void> {
  const members = (await groupMembers(cluster, planned)).flat();
  await waitUntilReachable(cluster, members);
  await withInstallations(cluster, members, finishInstallation);
}

export const endpointAddOn: EndpointAddOn<Options> = {
  async isCurrent(cluster, member) {
    const guest = await connectToMember(cluster, member.name);
    try {
      return await isInstalled(guest, await installationOf(cluster, guest, member));
    } catch (error) {
      if (error instanceof Refused) return false;
      throw error;
    }
  },
  preparePackages: async () => packages,
  apply: handlerThatRunsOncePerStep(configure),
  verify: handlerThatRunsOncePerStep(verify),
  remove: removeFrom,
  async findProblem(cluster, { name }) {
    if (name !== cluster.spec.members[0]!.name) return undefined;
    // An unreachable member may have the address, and is reported anyway.
    const holders = await findHolders(cluster).catch(() => [name]);
    const what = `the endpoint's address is on ${holders.join(" and ") || "no member"}`;
    return holders.length === 1 ? undefined : { what, shownBy: "journalctl -n 30 -u keepalived" };
  },
};
