import type { Outputs } from "../provider/document/inputs";
import type { Guest } from "../provider/guest/guest";
import { acquireLeases } from "../provider/guest/lease";
import { connectToStoredCluster, findClusterOfMember } from "./stack";

/** Locks a member while an action runs, so that no `pulumi up` interferes. The lock is a lease, so it can expire. */
export async function withMemberLease<Result>(
  clusters: Outputs[],
  member: string,
  log: (line: string) => void,
  action: (connection: ReturnType<typeof connectToStoredCluster>, guest: Guest) => Promise<Result>,
): Promise<Result> {
  const state = findClusterOfMember(clusters, member);
  const connection = connectToStoredCluster(state, log);
  try {
    const guest = await connection.guests.reach(member);
    const memberLease = await acquireLeases(
      [guest],
      connection.cluster.run,
      `${state.owner.project}/${state.owner.stack}: client ${member}`,
    );
    try {
      return await action(connection, guest);
    } finally {
      await memberLease.release();
    }
  } finally {
    await connection.guests.close();
  }
}
