import { byName } from "../datastores";
import type { Outputs } from "../document/inputs";
import { reason } from "../errors";
import { lease } from "../guest/lease";
import { leavers } from "../planning/spec";
import { loginSeconds, reach } from "./reach";

/**
 * Switches off the automatic recovery of a cluster that enters maintenance. One paused member is enough, because a
 * recovery needs every member. Maintenance must be possible while the cluster is down, so reaching none only warns.
 */
export async function pauseRecovery(state: Outputs): Promise<void> {
  const { pauseRecovery: pause } = byName(state.datastore).actions;
  if (!pause) return;
  const { pins, formerKeys: former, owner } = state;
  const leaving = leavers(state, state.known);
  const { guests, cluster } = reach(state, { leaving, pins, former, seconds: loginSeconds, log: console.log });
  const warn = (text: string) => console.log(`[${owner.cluster}] warning: ${text}`);
  try {
    // Every run takes the leases in the order of the members' names.
    const members = [...state.members].sort((a, b) => (a.name < b.name ? -1 : 1));
    const connections = await Promise.all(
      members.map((member) =>
        guests.reach(member.name).then(
          (guest) => [{ member, guest }],
          (error) => {
            warn(`cannot pause automatic recovery on ${member.name}: ${reason(error)}`);
            return [];
          },
        ),
      ),
    );
    const reached = connections.flat();
    if (reached.length === 0)
      return warn("automatic recovery is still on. Once a member is reachable, set `maintenance` to false and back");
    const title = `${owner.project}/${owner.stack}: start maintenance`;
    const heldLease = await lease(
      reached.map(({ guest }) => guest),
      cluster.run,
      title,
    );
    await Promise.all(reached.map(({ member }) => pause(cluster, member))).finally(heldLease.release);
  } finally {
    await guests.close();
  }
}
