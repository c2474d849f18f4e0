import { type Container, exec, run } from "./container";
import { eventually } from "./eventually";
import { rows } from "./status";

/** A server's record in Nova's database. */
interface Server {
  name: string;
  id: string;
  host: string;
  /** Nova's VM state, followed by the task state if an operation is in progress. */
  state: string;
}

export async function freeze(container: Container, names: string[]): Promise<void> {
  await tell(container, "freeze", await find(container, names));
}

export async function thaw(container: Container, names: string[]): Promise<void> {
  await tell(container, "thaw", await find(container, names));
}

/** Simulates a power loss. All servers are frozen first, so that none of them sees another one fail. */
export async function powerCut(container: Container, names: string[]): Promise<void> {
  const servers = await find(container, names);
  await tell(container, "freeze", servers);
  await Promise.all(servers.map((server) => tell(container, "lose_power", [server])));
  await settled(container, names, "stopped");
}

export async function powerOn(container: Container, names: string[]): Promise<void> {
  const servers = await find(container, names);
  await exec(container, [
    "openstack",
    "--os-cloud",
    "devcloud-admin",
    "server",
    "start",
    ...servers.map(({ id }) => id),
  ]);
  await settled(container, names, "active");
}

/** Uses up all free space on the volume that a server has mounted on `point`, so that writes to it fail. */
export async function fillDisk(container: Container, name: string, point: string): Promise<void> {
  await tell(container, "fill", await find(container, [name]), `point=${point}`);
}

/**
 * Delays the boot of servers that start from now on by a number of seconds. With "never", they never finish booting.
 */
export async function hinderBoots(container: Container, hindrance: number | "never"): Promise<void> {
  if (hindrance !== "never" && !(hindrance >= 0))
    throw new Error(`the boot delay must be a non-negative number of seconds or "never", but got ${hindrance}`);
  await run(container, hindrance === 0 ? "rm -f /run/hindrance" : `echo ${hindrance} >/run/hindrance`);
}

/** Drops all traffic from `from` to `to` on the networks that they share. The reverse direction is not affected. */
export async function cutNetwork(container: Container, from: string[], to: string[]): Promise<void> {
  await filter(container, "-I", from, to);
}

export async function mendNetwork(container: Container, from: string[], to: string[]): Promise<void> {
  await filter(container, "-D", from, to);
}

async function filter(container: Container, change: "-I" | "-D", from: string[], to: string[]): Promise<void> {
  const [sends, receives] = [await links(container, from), await links(container, to)];
  const rules = sends.flatMap(([each, network]) =>
    receives
      .filter(([, other]) => other === network)
      .map(([other]) => `ebtables ${change} FORWARD -i ${each} -o ${other} -j DROP`),
  );
  if (rules.length === 0)
    throw new Error(
      `cannot block traffic, because ${from.join(", ")} and ${to.join(", ")} share no network. Routed traffic is not filtered.`,
    );
  await run(container, rules.join(" && "));
}

/** Returns the tap device and network ID of each of the servers' ports. */
async function links(container: Container, names: string[]): Promise<string[][]> {
  const ids = (await find(container, names)).map(({ id }) => `'${id}'`);
  return rows(
    container,
    `select concat('tap', left(id, 11)), network_id from neutron.ports where device_id in (${ids.join(",")})`,
  );
}

/** Returns a server's folder as HOST/ID, relative to the folder of all guests. */
export async function machineOf(container: Container, name: string): Promise<string> {
  const [server] = await find(container, [name]);
  return `${server!.host}/${server!.id}`;
}

async function find(container: Container, names: string[]): Promise<Server[]> {
  const found = await rows(
    container,
    "select display_name, uuid, host, concat_ws(' ', vm_state, task_state) from nova.instances where deleted = 0",
  );
  const servers = found.map(([name, id, host, state]) => ({ name, id, host, state }) as Server);
  return names.map((wanted) => {
    const [server, another] = servers.filter(({ name }) => name === wanted);
    if (!server || another) throw new Error(`${server ? "more than one" : "no"} server is named ${wanted}`);
    return server;
  });
}

async function settled(container: Container, names: string[], wanted: string): Promise<void> {
  await eventually(
    `${names.join(", ")} to be ${wanted}`,
    120,
    async () => (await find(container, names)).every(({ state }) => state === wanted) || undefined,
  );
}

/** Sends a command to each server's hypervisor process, one at a time. Nova is not notified. */
async function tell(
  container: Container,
  command: "freeze" | "thaw" | "lose_power" | "fill",
  servers: Server[],
  ...options: string[]
): Promise<void> {
  const folders = servers.map(({ host, id }) => `/var/lib/devcloud/guests/${host}/${id}`);
  await exec(container, ["python3", "/opt/devcloud/hypervisor/monitor.py", command, ...folders, ...options]);
}
