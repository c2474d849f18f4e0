import { Refused } from "../../../errors";
import type { Member } from "../../../planning/spec";
import type { GaleraContext } from "../actions/gates";
import { wsrepStatusOf } from "../sql";
import { connectToMember } from "../guest";

/**
 * Returns the value of `wsrep_sst_donor` for a joining member: a list of donors in order of preference. `eligible` is
 * the subset of the `running` members that may be donors.
 *
 * Members in the joiner's region are preferred. Those with the fewest client writes come first, because a donor can lag
 * while it sends a state transfer.
 */
export async function chooseDonors(
  cluster: GaleraContext,
  joining: Member,
  eligible: string[],
  running: string[],
): Promise<string> {
  const candidates = eligible.filter((name) => !isPrefixOfAnother(name, [...running, joining.name]));
  const allowsAnyDonor = eligible.length === running.length;
  if (candidates.length === 0 && !allowsAnyDonor)
    throw new Refused(
      "cannot use a donor whose name is a prefix of another member's name",
      `only ${eligible.join(", ")} can be the donor for ${joining.name} (the other members run a different major version), but Galera matches donor names by prefix`,
      "revert `version` and `image`, and run `pulumi up` to rejoin the member with its previous version",
    );
  const byWrites = await sortedByWrites(cluster, preferSameRegion(cluster, joining, candidates));
  const donors = byWrites.slice(0, Math.max(1, byWrites.length - 1));
  // A trailing comma lets Galera fall back to a donor that is not listed.
  return `${donors.join(",")}${allowsAnyDonor ? "," : ""}`;
}

/** Returns the candidates in the joining member's region, or all of them if it has none. */
export function preferSameRegion({ spec, leaving }: GaleraContext, { region }: Member, candidates: string[]): string[] {
  const members = [...spec.members, ...leaving];
  const local = candidates.filter((name) => members.find((member) => member.name === name)?.region === region);
  return local.length > 0 ? local : candidates;
}

/**
 * Checks whether a name is a prefix of another member's name. Galera matches donor names by prefix, so `orders-1` also
 * matches `orders-10` (`group_find_node_by_name` in gcs_group.cpp). If the other member is the joiner itself, the state
 * transfer fails.
 */
const isPrefixOfAnother = (name: string, names: string[]): boolean =>
  names.some((other) => other !== name && other.startsWith(name));

/**
 * Sorts members by how much their clients are writing right now, least first. Ties are broken by the total bytes
 * written since the server started.
 */
async function sortedByWrites(cluster: GaleraContext, members: string[]): Promise<string[]> {
  const bytesWritten = async (name: string) =>
    Number((await wsrepStatusOf(await connectToMember(cluster, name)))?.replicated_bytes ?? 0);
  const before = await Promise.all(members.map(bytesWritten));
  const after = await Promise.all(members.map(bytesWritten));
  return members
    .map((name, index) => ({ name, now: after[index]! - before[index]!, ever: after[index]! }))
    .sort((a, b) => a.now - b.now || a.ever - b.ever)
    .map(({ name }) => name);
}
