import type { Step } from "../../planning/step";

/** How many members others ask for the ring. Three are in different racks, where there are as many. */
const most = 3;

export const seedsAmong = <Member>(members: Member[]): Member[] => members.slice(0, most);

/**
 * The seeds of one member. One that has no data is none of its own: a seed gets no rows from others when it joins, and
 * would answer that there are none.
 */
export const seedsOf = <Member extends { name: string }>(
  members: Member[],
  { name }: Member,
  hasData: boolean,
): Member[] => seedsAmong(members).filter((seed) => hasData || seed.name !== name);

/** How many members are to hold each row of Cassandra's own keyspaces: with fewer a lost member lets nobody log in. */
export const ownCopies = (members: number): number => Math.min(3, members);

/**
 * Puts the accounts on another number of members, one more or fewer at a time. Of what most members have, most of one
 * more or fewer still have one that knows it: so no account and no change of a password is unknown to a login meanwhile.
 */
export function spreadAccounts(from: number, to: number, on: string): Step<"secure">[] {
  const way = Math.sign(to - from);
  return Array.from({ length: Math.abs(to - from) }, (_, index) => {
    const copies = from + way * (index + 1);
    return {
      do: "secure",
      on: [on],
      argument: String(copies),
      note: copies === 1 ? "accounts on 1 member" : `accounts on ${copies} members`,
    };
  });
}
