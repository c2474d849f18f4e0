import { type Container, exec, runShell } from "./container";
import { eventually } from "./eventually";
import { queryRows } from "./status";

/** A server's record in Nova's database. */
interface Server {
  name: string;
  id: string;
  host: string;
  /** Nova's VM state, followed by the task state if an operation is in progress. */
  state: string;
}

export async function freeze(container: Container, names: string[]): Promise<void> {
  await sendMonitorCommand(container, "freeze", await findServers(container, names));
}

export async function thaw(container: Container, names: string[]): Promise<void> {
  await sendMonitorCommand(container, "thaw", await findServers(container, names));
}

/** Simulates a power loss. All servers are frozen first, so that none of them sees another one fail. */
export async function powerCut(container: Container, names: string[]): Promise<void> {
  const servers = await findServers(container, names);
  await sendMonitorCommand(container, "freeze", servers);
  await Promise.all(servers.map((server) => sendMonitorCommand(container, "lose_power", [server])));
  await waitForState(container, names, "stopped");
}

export async function powerOn(container: Container, names: string[]): Promise<void> {
  const servers = await findServers(container, names);
  await exec(container, [
    "openstack",
    "--os-cloud",
    "devcloud-admin",
    "server",
    "start",
    ...servers.map(({ id }) => id),
  ]);
  await waitForState(container, names, "active");
}

/** Uses up all free space on the volume that a server has mounted on `point`, so that writes to it fail. */
export async function fillDisk(container: Container, name: string, point: string): Promise<void> {
  await sendMonitorCommand(container, "fill", await findServers(container, [name]), `point=${point}`);
}

/**
 * Delays the boot of servers that start from now on by a number of seconds. With "never", they never finish booting.
 */
export async function delayBoots(container: Container, delay: number | "never"): Promise<void> {
  if (delay !== "never" && !(delay >= 0))
    throw new Error(`the boot delay must be a non-negative number of seconds or "never", but got ${delay}`);
  await runShell(container, delay === 0 ? "rm -f /run/hindrance" : `echo ${delay} >/run/hindrance`);
}

/** Drops all traffic from `from` to `to` on the networks that they share. The reverse direction is not affected. */
export async function blockTraffic(container: Container, from: string[], to: string[]): Promise<void> {
  await changeDropRules(container, "-I", from, to);
}

export async function unblockTraffic(container: Container, from: string[], to: string[]): Promise<void> {
  await changeDropRules(container, "-D", from, to);
}

async function changeDropRules(container: Container, change: "-I" | "-D", from: string[], to: string[]): Promise<void> {
  const [sourceTaps, targetTaps] = [await findTapDevices(container, from), await findTapDevices(container, to)];
  const rules = sourceTaps.flatMap(([sourceTap, network]) =>
    targetTaps
      .filter(([, other]) => other === network)
      .map(([other]) => `ebtables ${change} FORWARD -i ${sourceTap} -o ${other} -j DROP`),
  );
  if (rules.length === 0)
    throw new Error(
      `cannot block traffic, because ${from.join(", ")} and ${to.join(", ")} share no network. Routed traffic is not filtered.`,
    );
  await runShell(container, rules.join(" && "));
}

/** Returns the tap device and network ID of each of the servers' ports. */
async function findTapDevices(container: Container, names: string[]): Promise<string[][]> {
  const ids = (await findServers(container, names)).map(({ id }) => `'${id}'`);
  return queryRows(
    container,
    `select concat('tap', left(id, 11)), network_id from neutron.ports where device_id in (${ids.join(",")})`,
  );
}

/** Returns a server's folder as HOST/ID, relative to the folder of all guests. */
export async function guestFolderOf(container: Container, name: string): Promise<string> {
  const [server] = await findServers(container, [name]);
  return `${server!.host}/${server!.id}`;
}

async function findServers(container: Container, names: string[]): Promise<Server[]> {
  const found = await queryRows(
    container,
    "select display_name, uuid, host, concat_ws(' ', vm_state, task_state) from nova.instances where deleted = 0",
  );
  const servers = found.map(([name, id, host, state]) => ({ name, id, host, state }) as Server);
  return names.map((expected) => {
    const [server, duplicate] = servers.filter(({ name }) => name === expected);
    if (!server || duplicate) throw new Error(`${server ? "more than one" : "no"} server is named ${expected}`);
    return server;
  });
}

async function waitForState(container: Container, names: string[], expected: string): Promise<void> {
  await eventually(
    `${names.join(", ")} to be ${expected}`,
    120,
    async () => (await findServers(container, names)).every(({ state }) => state === expected) || undefined,
  );
}

/** Sends a command to each server's hypervisor process, one at a time. Nova is not notified. */
async function sendMonitorCommand(
  container: Container,
  command: "freeze" | "thaw" | "lose_power" | "fill",
  servers: Server[],
  ...options: string[]
): Promise<void> {
  const folders = servers.map(({ host, id }) => `/var/lib/devcloud/guests/${host}/${id}`);
  await exec(container, ["python3", "/opt/devcloud/hypervisor/monitor.py", command, ...folders, ...options]);
}
