import type { GaleraContext } from "./gates";
import { connectToMember } from "../guest";
import { galeraGroupName } from "../settings/groupName";
import { executeSqlAsRoot, querySqlAsRoot } from "../sql";

/**
 * Shortens a `wsrep_cluster_name` that exceeds Galera's limit of 32 bytes, because no member can join a cluster with
 * such a name. Does nothing unless exactly one member is running. The data and its state UUID are kept, but client
 * connections are closed.
 */
export async function shortenWsrepClusterName(context: GaleraContext, running: string[]): Promise<void> {
  const { cluster } = context.spec.owner;
  const [onlyMember, ...others] = running;
  if (galeraGroupName(cluster) === cluster || onlyMember === undefined || others.length > 0) return;
  const guest = await connectToMember(context, onlyMember);
  const group = (await querySqlAsRoot(guest, "SELECT @@GLOBAL.wsrep_cluster_name")).trim();
  if (group !== cluster) return;
  guest.log(
    `renaming the Galera group to ${galeraGroupName(cluster)}, because members cannot join a group whose name has ${group.length} bytes. Clients must reconnect`,
  );
  // One statement sets both variables, so that a dropped connection cannot leave only one of them changed.
  await executeSqlAsRoot(
    guest,
    `SET GLOBAL wsrep_cluster_name = '${galeraGroupName(cluster)}', GLOBAL wsrep_cluster_address = 'gcomm://';`,
  );
}
