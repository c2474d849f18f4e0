import { eventually } from "../../../eventually";
import type { Guest } from "../../../guest/guest";
import { checkView, idleSeconds, progressOf, waitForAll } from "../cluster/answering";
import { memberAt, viewOf, type Redis, type Said } from "../cluster/client";
import { countCuts, linkOf } from "../persistence/disk";
import { selfOf, type Node } from "../cluster/nodes";

/** Seconds for members to agree whom one of them follows. */
const failoverSeconds = 30;
/** So often a full sync may be cut off before it counts as one that never ends. */
const mostCuts = 3;

/** Waits until a member knows whom it is to follow; not until it has that one's data. */
export const waitUntilItFollows = (cluster: Redis, guest: Guest, primary: string): Promise<void> =>
  eventually(`${guest.name} to follow its primary`, { seconds: failoverSeconds, log: guest.log }, () =>
    checkView(cluster, guest, ({ nodes }) => {
      const { of } = selfOf(nodes);
      return of === primary || `it follows ${of ?? "nobody"}`;
    }),
  );

/**
 * Waits until a replica has all of its primary's data. It soon follows that one. If it then follows it no more, a
 * failover came between, and the wait would have no end.
 */
export async function waitUntilItHasAll(cluster: Redis, guest: Guest, primary: string): Promise<void> {
  await waitUntilItFollows(cluster, guest, primary);
  const checkLink = watchLink(cluster, guest.name);
  await eventually(
    `${guest.name} to have its primary's data`,
    { seconds: idleSeconds, steady: 2, log: guest.log, progress: progressOf(cluster, guest.name) },
    () =>
      checkView(cluster, guest, (said) => {
        const { of } = selfOf(said.nodes);
        if (of === primary) return checkLink(said);
        throw new Error(
          `${guest.name} follows ${of ?? "nobody"} now: another took over meanwhile. Run \`pulumi up\` again: it plans from what it then sees`,
        );
      }),
  );
}

/**
 * Waits until those that followed a primary before it was started anew do again. One that follows another by now is not
 * waited for. `id` is the primary's.
 */
export async function waitForFollowers(cluster: Redis, guest: Guest, id: string, followers: string[]): Promise<void> {
  const links = new Map(followers.map((name) => [name, watchLink(cluster, name)]));
  await waitForAll(cluster, followers, guest, {
    words: `${followers.join(", ")} to follow ${guest.name} again`,
    check: (name, said) => selfOf(said.nodes).of !== id || links.get(name)!(said),
  });
}

/**
 * Makes a check that says at each look why a replica has not all data of its primary yet. It throws once the replica is
 * cut off again and again. One that was cut off while it read the data has a link for a moment all the same: so it has
 * all once it has got as far as its primary was when the link came up.
 */
export function watchLink(cluster: Redis, name: string): (said: Said) => Promise<true | string> {
  const cutsIn = countCuts();
  let wanted: number | undefined;
  return async ({ info, nodes }) => {
    throwIfCutOff(name, cutsIn(info));
    const missing = linkOf(info);
    if (missing !== undefined) {
      wanted = undefined;
      return missing;
    }
    wanted ??= await sentByPrimary(cluster, nodes);
    if (wanted === undefined) return "its primary does not answer";
    const left = wanted - Number(info.slave_repl_offset ?? 0);
    return left <= 0 || `${left} bytes of writes are to come`;
  };
}

function throwIfCutOff(name: string, cuts: number): void {
  if (cuts < mostCuts) return;
  throw new Error(
    `${name} was cut off from its primary ${cuts} times before it had read all of its data, and began anew each time: clients write more meanwhile than a primary keeps for a replica. ` +
      'Raise `client-output-buffer-limit`, as in "replica 4gb 4gb 0", and `repl-backlog-size` in `configuration`, or write less for as long; then run `pulumi up` again',
  );
}

/** How many bytes of writes a replica's primary has sent so far; undefined where that one does not answer. */
async function sentByPrimary(cluster: Redis, nodes: Node[]): Promise<number | undefined> {
  const { of } = selfOf(nodes);
  const primary = memberAt(cluster, nodes.find(({ id }) => id === of)?.address);
  if (primary === undefined) return undefined;
  const { said } = await viewOf(await cluster.guest(primary), cluster.authority);
  return said && Number(said.info.master_repl_offset ?? 0);
}
