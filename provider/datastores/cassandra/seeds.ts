import type { Step } from "../../planning/step";

const maxSeeds = 3;

/** Returns the first members as the seeds. Racks are assigned round-robin, so the seeds are spread across racks. */
export const selectSeeds = <Member>(members: Member[]): Member[] => members.slice(0, maxSeeds);

/**
 * Returns the seeds for one member. A member without data is never its own seed, because a seed joins without streaming
 * data and would then return empty results.
 */
export const seedsForMember = <Member extends { name: string }>(
  members: Member[],
  { name }: Member,
  hasData: boolean,
): Member[] => selectSeeds(members).filter((seed) => hasData || seed.name !== name);

/**
 * The highest replication factor that this package gives the system keyspaces. A higher one is an operator's choice.
 */
export const maxAuthReplicationFactor = 3;

/**
 * Returns the replication factor of the system keyspaces for a cluster size: one replica per member, up to three. With
 * fewer replicas, losing one member could block logins.
 */
export const authReplicationFactor = (members: number): number => Math.min(maxAuthReplicationFactor, members);

/**
 * Returns the steps that change the replication factor of `system_auth` from `from` to `to`. Each step changes it by
 * one, so that the old and new quorums overlap. Logins therefore always see the latest roles and passwords.
 */
export function planAuthReplicationChange(from: number, to: number, on: string): Step<"secure">[] {
  const direction = Math.sign(to - from);
  return Array.from({ length: Math.abs(to - from) }, (_, index) => {
    const copies = from + direction * (index + 1);
    return {
      do: "secure",
      on: [on],
      argument: String(copies),
      note: copies === 1 ? "stores accounts on 1 member" : `stores accounts on ${copies} members`,
    };
  });
}
