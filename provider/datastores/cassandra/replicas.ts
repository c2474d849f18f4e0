import { Refused } from "../../errors";
import type { RingView } from "./status";

type Replication = NonNullable<RingView["keyspaces"]>[string];

/** Returns a member's rack. It depends only on the number in the member's name, so it never changes. */
export const rackOfMember = ({ racks }: { racks: string[] }, name: string): string =>
  racks[(Number(/-(\d+)$/.exec(name)![1]) - 1) % racks.length]!;

/** Members that have lost their data, and the ring that they belong to. */
export interface Loss {
  lost: string[];
  /** All members that own tokens, including the lost ones. */
  owners: string[];
  /** Returns a member's rack. Undefined while the racks are unknown in a preview. */
  rackOf?: (member: string) => string;
}

/**
 * Returns the most replicas of one row that the lost members can have held. NetworkTopologyStrategy uses every rack
 * before it places a second replica in one.
 */
export function maxLostReplicas({ copies, ignoresRacks }: Replication, { lost, owners, rackOf }: Loss): number {
  if (ignoresRacks || !rackOf) return Math.min(lost.length, copies);
  const countRacks = (members: string[]) => new Set(members.map(rackOf)).size;
  const repeats = Math.max(0, copies - countRacks(owners));
  return Math.min(lost.length, copies, countRacks(lost) + repeats);
}

/**
 * Returns an error if some rows may have lost every replica that acknowledged a write. A quorum of the replicas
 * acknowledges each write, so one of three replicas can safely be lost, but not two.
 */
export function checkReplicasSurvive(
  { keyspaces, fewest, own }: RingView,
  loss: Loss,
  { evidence, removeNodes }: { evidence: string; removeNodes: string },
): Refused | undefined {
  const unnamed: Record<string, Replication> =
    fewest === undefined ? {} : { "a keyspace": { copies: fewest, ignoresRacks: true } };
  const atRisk = Object.entries<Replication>({ ...(keyspaces ?? unnamed), system_auth: { copies: own } }).filter(
    ([, replication]) => maxLostReplicas(replication, loss) > Math.floor(replication.copies / 2),
  );
  if (atRisk.length === 0) return undefined;
  const names = atRisk.map(([name, { copies }]) => `${name} (replication factor ${copies})`).join(", ");
  const hasOnlySingleReplicas = atRisk.every(([name, { copies }]) => copies === 1 && name !== "system_auth");
  const wayForward = hasOnlySingleReplicas
    ? "If the volumes are lost, so are the rows that only they held. To continue without these rows, drop each keyspace named here or raise its replication factor to 3 with ALTER KEYSPACE. Then run `pulumi refresh` and `pulumi up`"
    : `If the volumes are lost, acknowledged writes may be lost too, so restore a backup into a new cluster. To continue with the remaining data instead, ${removeNodes}`;
  return new Refused(
    "cannot restore lost members, because some rows may have lost a quorum of their replicas",
    `${evidence}; the data of ${loss.lost.join(", ")} is gone, which affects ${names}`,
    `attach the volumes that hold their data. ${wayForward}`,
  );
}
