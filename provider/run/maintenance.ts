import { datastoreByName } from "../datastores";
import type { Outputs } from "../document/inputs";
import { errorMessage } from "../errors";
import { acquireLeases } from "../guest/lease";
import { membersBeingRemoved } from "../planning/spec";
import { loginTimeoutSeconds, connectToCluster } from "./connect";

/**
 * Pauses the members' automatic recovery from outages when the cluster enters maintenance.
 *
 * Reaching one member is enough, because a recovery needs the cooperation of every member. If no member is reachable,
 * this only logs a warning, because maintenance must be possible while the cluster is down.
 */
export async function pauseAutomaticRecovery(state: Outputs): Promise<void> {
  const { pauseRecovery: pause } = datastoreByName(state.datastore).actions;
  if (!pause) return;
  const { pins, formerKeys: former, owner } = state;
  const leaving = membersBeingRemoved(state, state.known);
  const { guests, cluster } = connectToCluster(state, {
    leaving,
    pins,
    former,
    seconds: loginTimeoutSeconds,
    log: console.log,
  });
  const warn = (text: string) => console.log(`[${owner.cluster}] warning: ${text}`);
  try {
    // Every run takes the leases in the order of the members' names.
    const members = [...state.members].sort((a, b) => (a.name < b.name ? -1 : 1));
    const connections = await Promise.all(
      members.map((member) =>
        guests.reach(member.name).then(
          (guest) => [{ member, guest }],
          (error) => {
            warn(`cannot pause automatic recovery on ${member.name}: ${errorMessage(error)}`);
            return [];
          },
        ),
      ),
    );
    const reached = connections.flat();
    if (reached.length === 0)
      return warn(
        "automatic recovery is still on. Once a member is reachable, apply `maintenance: false`, then `maintenance: true` again",
      );
    const title = `${owner.project}/${owner.stack}: start maintenance`;
    const heldLease = await acquireLeases(
      reached.map(({ guest }) => guest),
      cluster.run,
      title,
    );
    await Promise.all(reached.map(({ member }) => pause(cluster, member))).finally(heldLease.release);
  } finally {
    await guests.close();
  }
}
