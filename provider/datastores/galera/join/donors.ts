import { Refused } from "../../../errors";
import type { Member } from "../../../planning/spec";
import type { Galera } from "../actions/gates";
import { wsrep } from "../sql";

/**
 * The members that are to give a joining one its data, best first, as Galera's option takes them. Those that write least
 * come first, for a donor may fall behind. `givers` may give data to it, of those that run in the cluster. Where that is
 * all of them, a comma at the end lets any other do it when none of these can.
 */
export async function donorsFor(
  cluster: Galera,
  joining: Member,
  givers: string[],
  running: string[],
): Promise<string> {
  const candidates = givers.filter((name) => !isBeginningOf(name, [...running, joining.name]));
  const mayBeAny = givers.length === running.length;
  if (candidates.length === 0 && !mayBeAny)
    throw new Refused(
      "a member gets its data from one whose name is not the beginning of another's",
      `only ${givers.join(", ")} may give ${joining.name} its data, and Galera takes that name for other members too`,
      "bring it in as it was before: set `version` and `image` back, and `pulumi up`",
    );
  const byWrites = await sortedByWrites(cluster, candidates);
  const donors = byWrites.slice(0, Math.max(1, byWrites.length - 1));
  return `${donors.join(",")}${mayBeAny ? "," : ""}`;
}

/**
 * Whether another member's name begins with this one. Galera would take it for either, `orders-1` for `orders-10` too
 * (`group_find_node_by_name` in gcs_group.cpp), and gives no data where the other one is the member that joins.
 */
const isBeginningOf = (name: string, names: string[]): boolean =>
  names.some((other) => other !== name && other.startsWith(name));

/** Members by what their clients write: those first that wrote least between two looks, then those that ever did. */
async function sortedByWrites(cluster: Galera, members: string[]): Promise<string[]> {
  const bytesWritten = async (name: string) => Number((await wsrep(await cluster.guest(name)))?.replicated_bytes ?? 0);
  const before = await Promise.all(members.map(bytesWritten));
  const after = await Promise.all(members.map(bytesWritten));
  return members
    .map((name, index) => ({ name, now: after[index]! - before[index]!, ever: after[index]! }))
    .sort((a, b) => a.now - b.now || a.ever - b.ever)
    .map(({ name }) => name);
}
