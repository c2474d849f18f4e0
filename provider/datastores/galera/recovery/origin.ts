import type { Refused } from "../../../errors";
import type { Recovery } from "../../../planning/spec";
import { chosen, orDecide, type Chosen } from "./decision";
import { markerFile, setAside } from "../rules";
import { isKnown, isPrepared, mayStart, tellsPosition, type Data, type Prepared, type Statuses } from "../status";

/**
 * The action that starts a stopped cluster, and the member to start from. In a forced recovery, `over` identifies the
 * data that is abandoned on the other members.
 */
export type Start = { do: "bootstrap" | "recover" } & (Chosen | { on: string; over?: undefined });

/** A stopped member that has data, with the state of that data. */
type Holder = { name: string } & Prepared & Exclude<Data, { is: "none" }>;

/**
 * Returns `recover` if the cluster was ever verified, or `bootstrap` to create it or resume an interrupted creation.
 */
export const startOver = (statuses: Statuses): "bootstrap" | "recover" =>
  statuses.some(([, status]) => "hasHadData" in status && status.hasHadData) ? "recover" : "bootstrap";

/** Returns the start that the operator chose in `recovery`. Throws if the evidence no longer matches. */
export function startAsDecided(recovery: Recovery, statuses: Statuses): Start | undefined {
  const choice = chosen(recovery, statuses);
  return choice && { do: startOver(statuses), ...choice };
}

/**
 * Chooses the member from which a stopped cluster starts. If no member has data, this is the first member. Otherwise it
 * is the member with the newest data, and all evidence must agree on that. `safe_to_bootstrap` alone proves nothing,
 * because Galera also sets it when there is no state UUID.
 *
 * Returns undefined if replaced servers must be prepared first, or if positions have not been recovered yet. Refuses if
 * the state UUIDs differ, positions conflict or are unknown, or the newest data is on a member that left. The operator
 * can override these refusals, because they need knowledge of the data.
 */
export function startOf(statuses: Statuses): Start | undefined {
  const holders = statuses.flatMap(([name, status]): Holder[] =>
    status.is === "down" && status.data.is !== "none" ? [{ name, ...status, ...status.data }] : [],
  );
  if (holders.length === 0) return { do: "bootstrap", on: statuses[0]![0] };
  const stayed = holders.filter((holder) => mayStart(holder) && !holder.left);
  if (stayed.length === 0) throw nobodyStayed(holders, statuses);

  const unknown = withoutPosition(holders, stayed);
  // A refresh during maintenance does not recover positions. The run that ends the maintenance does, and decides then.
  if (unknown.some((holder) => !isPrepared(holder) || holder.asked === false)) return undefined;
  const refusal = conflictOf(stayed, statuses) ?? positionsAreKnown(unknown, statuses);
  if (refusal) throw refusal;

  const newest = stayed.reduce((best, holder) => (isBetter(holder, best) ? holder : best));
  const newer = holders.filter(
    (holder) => holder.seqno > newest.seqno && (holder.is === "partial" || holder.uuid === newest.uuid),
  );
  if (newer.length > 0) throw newestCannotStart(newer, statuses);
  return { do: startOver(statuses), on: newest.name };
}

function nobodyStayed(holders: Holder[], statuses: Statuses): Refused {
  const wayForward =
    "attach a volume with complete data to a member, such as one restored from a backup. If you copy the data there yourself, run `sudo /usr/local/lib/datastores/settle` to mark it as complete, even without a grastate.dat";
  const anew = `. These members were never part of a verified cluster. To start without their data, do this on each: ${setAside}`;
  return orDecide(
    "cannot start the cluster, because no remaining member has complete data",
    statuses,
    holders.some(({ hasHadData }) => hasHadData) ? wayForward : wayForward + anew,
  );
}

/**
 * Returns the members whose position matters but is unknown. If any members were verified, only their positions matter,
 * because clients connect only to verified members. A single copy of whole data needs no position, because there is
 * nothing to compare it with.
 */
function withoutPosition(holders: Holder[], stayed: Holder[]): Holder[] {
  const isCompared = holders.length > 1 || stayed[0]!.is === "torn";
  if (!isCompared) return [];
  const verified = stayed.filter(({ hasHadData }) => hasHadData);
  const cut = holders.filter(
    (holder) => holder.is === "partial" && tellsPosition(holder) && holder.hasHadData && !holder.left,
  );
  const compared = verified.length > 0 ? verified : stayed;
  return [...compared, ...cut].filter(({ seqno }) => seqno < 0);
}

/** Refuses if the members have data from different clusters, or if several were marked as the last to stop. */
function conflictOf(stayed: Holder[], statuses: Statuses): Refused | undefined {
  if (new Set(stayed.map(({ uuid }) => uuid).filter(isKnown)).size > 1)
    return orDecide(
      "cannot start the cluster, because its members have different cluster state UUIDs",
      statuses,
      `decide which data to keep. On each member with a different UUID, ${setAside}`,
    );
  if (stayed.filter(({ safeToBootstrap }) => safeToBootstrap).length > 1)
    return orDecide(
      "cannot start the cluster, because more than one member is marked safe to bootstrap",
      statuses,
      `each of these members ran alone, so decide which one's data to keep. On each of the others, ${setAside}`,
    );
  return undefined;
}

function positionsAreKnown(unknown: Holder[], statuses: Statuses): Refused | undefined {
  if (unknown.length === 0) return undefined;
  const names = unknown.map(({ name }) => name).join(", ");
  return orDecide(
    "cannot find the newest data while a member's position is unknown",
    statuses,
    `run \`journalctl -u datastores-position\` on ${names} to see why the database cannot recover its position, and fix the cause. To continue without that data, do this on ${names}: ${setAside}`,
  );
}

/**
 * Checks whether a member is a better one to start from than `best`. The higher sequence number wins. On a tie, whole
 * data wins, because torn data forces a full state transfer to every other member. Then `safe_to_bootstrap` decides.
 */
function isBetter(holder: Holder, best: Holder): boolean {
  if (holder.seqno !== best.seqno) return holder.seqno > best.seqno;
  if (holder.is !== best.is) return holder.is === "whole";
  return holder.safeToBootstrap && !best.safeToBootstrap;
}

function newestCannotStart(newer: Holder[], statuses: Statuses): Refused {
  const names = newer.map(({ name }) => name).join(", ");
  const although = newer.every(mayStart)
    ? `To start from that data although its member left, set left to false in ${markerFile} on that member. `
    : "";
  return orDecide(
    "cannot start the cluster, because the newest data is incomplete or is on a member that left",
    statuses,
    `find out why the data on ${names} is newer. ${although}To continue without that data, do this on ${names}: ${setAside}`,
  );
}
