import type { Galera } from "./gates";
import { groupOf } from "../settings/group";
import { execute, query } from "../sql";

/**
 * Gives a member that runs alone, in a group whose name is too long, a group that others can join. It keeps its data and
 * their history; its clients' connections end. One statement sets both the name and the address, so that a lost
 * connection does not leave it with one of them.
 */
export async function openGroup({ guest: reach, spec }: Galera, running: string[]): Promise<void> {
  const { cluster } = spec.owner;
  const [alone, ...others] = running;
  if (groupOf(cluster) === cluster || alone === undefined || others.length > 0) return;
  const guest = await reach(alone);
  const group = (await query(guest, "SELECT @@GLOBAL.wsrep_cluster_name")).trim();
  if (group !== cluster) return;
  guest.log(
    `nobody can join a group with a name of ${group.length} bytes: it becomes ${groupOf(cluster)}, and clients connect anew`,
  );
  await execute(
    guest,
    `SET GLOBAL wsrep_cluster_name = '${groupOf(cluster)}', GLOBAL wsrep_cluster_address = 'gcomm://';`,
  );
}
