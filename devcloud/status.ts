import { type Container, runShell } from "./container";
import { computeHostZones } from "./daemons";
import { type DaemonStatus, listDaemonStatuses } from "./supervisor";

/** The status of the devcloud's services and resources. */
export interface Status {
  services: DaemonStatus[];
  servers: { name: string; state: string; host: string; flavor: string; addresses: string; mebibytes: number }[];
  volumes: { name: string; state: string; gibibytes: number; server: string }[];
  hosts: { name: string; zone: string; servers: number }[];
  /** The memory used by all processes except the servers'. Shared pages are counted once. */
  mebibytes: number;
}

/** Reads the status from the databases and the kernel, so that it works even when the APIs are down. */
export async function readStatus(container: Container): Promise<Status> {
  const [services, servers, volumes, memoryByServer] = await Promise.all([
    listDaemonStatuses(container),
    queryRows(
      container,
      `select uuid, display_name, concat_ws(' ', vm_state, task_state), coalesce(host, ''),
      (select json_value(flavor, '$.cur.\\"nova_object.data\\".name') from nova.instance_extra where instance_uuid = uuid),
      (select coalesce(group_concat(ip_address separator ' '), '') from neutron.ports join neutron.ipallocations on port_id = id where device_id = uuid)
      from nova.instances where deleted = 0 order by display_name`,
    ),
    queryRows(
      container,
      `select coalesce(nullif(display_name, ''), id), status, size, coalesce((select group_concat(display_name)
      from cinder.volume_attachment join nova.instances on uuid = instance_uuid where volume_id = volumes.id and not volume_attachment.deleted), '')
      from cinder.volumes where not deleted order by display_name`,
    ),
    measureMemory(container),
  ]);
  return {
    services,
    servers: servers.map(([id = "", name = "", state = "", host = "", flavor = "", addresses = ""]) => ({
      name,
      state,
      host,
      flavor,
      addresses,
      mebibytes: memoryByServer.get(id) ?? 0,
    })),
    volumes: volumes.map(([name = "", state = "", size, server = ""]) => ({
      name,
      state,
      gibibytes: Number(size),
      server,
    })),
    hosts: Object.entries(computeHostZones).map(([name, zone]) => ({
      name,
      zone,
      servers: servers.filter(([, , , host]) => host === name).length,
    })),
    mebibytes: memoryByServer.get("") ?? 0,
  };
}

/**
 * Returns the memory use in MiB by server ID, based on each server's cgroup. All other processes are counted under the
 * empty key.
 */
async function measureMemory(container: Container): Promise<Map<string, number>> {
  const processes = "for each in /proc/[0-9]*; do echo process; cat $each/cgroup $each/smaps_rollup; done 2>/dev/null";
  const sumByServerScript = `/^process/ { server = "" } /\\/devcloud-/ { split($0, part, "/"); server = part[3] } /^Pss:/ { kibibytes[server] += $2 } END { for (each in kibibytes) print each "=" int(kibibytes[each] / 1024) }`;
  const lines = (await runShell(container, `${processes} | awk '${sumByServerScript}'`)).split("\n");
  return new Map(lines.map((line) => line.split("=")).map(([id = "", mebibytes]) => [id, Number(mebibytes)]));
}

/** Returns the rows of a query, or no rows if the database is down. */
export async function queryRows(container: Container, query: string): Promise<string[][]> {
  const output = await runShell(
    container,
    `mariadb --defaults-file=/etc/devcloud/mariadb.cnf --skip-column-names --batch -e "${query}" || true`,
  );
  return output
    .split("\n")
    .filter(Boolean)
    .map((line) => line.split("\t"));
}
