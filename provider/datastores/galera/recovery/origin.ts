import type { Refused } from "../../../errors";
import type { Recovery } from "../../../planning/spec";
import { chosen, orDecide, type Chosen } from "./decision";
import { markerFile, setAside } from "../rules";
import { isKnown, isPrepared, mayStart, tellsPosition, type Data, type Prepared, type Statuses } from "../status";

/**
 * How a cluster that is down begins, and on which member; `over` is what others hold that it goes on without, where a
 * person has decided so.
 */
export type Start = { do: "bootstrap" | "recover" } & (Chosen | { on: string; over?: undefined });

/** A member that is down, and what lies on its volume. */
type Holder = { name: string } & Prepared & Exclude<Data, { is: "none" }>;

/** Says how a cluster begins: data that a verified cluster had are recovered; a create that was cut is gone on with. */
export const startOver = (statuses: Statuses): "bootstrap" | "recover" =>
  statuses.some(([, status]) => "hasHadData" in status && status.hasHadData) ? "recover" : "bootstrap";

/** Where a person has decided to start from, if what they decided on is what is seen. */
export function startAsDecided(recovery: Recovery, statuses: Statuses): Start | undefined {
  const choice = chosen(recovery, statuses);
  return choice && { do: startOver(statuses), ...choice };
}

/**
 * Where a cluster that is down is started from. New members: the first. Else the one with the newest data, which all of
 * the evidence must agree on: Galera's own flag proves nothing, for it is set also where there is no history. Undefined
 * when that cannot be known before servers that were made again are prepared, or before the databases are asked for
 * their positions. What it refuses a person may decide: where histories differ, positions conflict or are unknown, or
 * the newest data are of one that left, only who knows the data can tell which count.
 */
export function startOf(statuses: Statuses): Start | undefined {
  const holders = statuses.flatMap(([name, status]): Holder[] =>
    status.is === "down" && status.data.is !== "none" ? [{ name, ...status, ...status.data }] : [],
  );
  if (holders.length === 0) return { do: "bootstrap", on: statuses[0]![0] };
  const stayed = holders.filter((holder) => mayStart(holder) && !holder.left);
  if (stayed.length === 0) throw nobodyStayed(holders, statuses);

  const unknown = withoutPosition(holders, stayed);
  // A refresh in maintenance does not ask for positions. The run that ends the maintenance does, and decides then.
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
    "give a member a volume with whole data, such as one restored from a backup; what you put on one yourself counts as whole after `sudo /usr/local/lib/datastores/settle`, without a grastate.dat too";
  const anew = `; these were never part of a cluster that was verified: to start with none of it, ${setAside} on each`;
  return orDecide(
    "a cluster is started from whole data of a member that did not leave it",
    statuses,
    holders.some(({ hasHadData }) => hasHadData) ? wayForward : wayForward + anew,
  );
}

/**
 * The members whose position counts and is not known. A client knows of no other than verified members: theirs are the
 * newest writes, if there are such. Whole data that nothing is compared with need no position.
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

/** Refuses where members hold data of different clusters, or of different ends of one. */
function conflictOf(stayed: Holder[], statuses: Statuses): Refused | undefined {
  if (new Set(stayed.map(({ uuid }) => uuid).filter(isKnown)).size > 1)
    return orDecide(
      "a cluster is not started from one of two histories",
      statuses,
      `decide which data is right, and on the members of the other ${setAside}`,
    );
  if (stayed.filter(({ safeToBootstrap }) => safeToBootstrap).length > 1)
    return orDecide(
      "one member at most was the last to leave",
      statuses,
      `each of these ran alone: decide which data is right, and on the others ${setAside}`,
    );
  return undefined;
}

function positionsAreKnown(unknown: Holder[], statuses: Statuses): Refused | undefined {
  if (unknown.length === 0) return undefined;
  const names = unknown.map(({ name }) => name).join(", ");
  return orDecide(
    "whose data is newest must be known of all",
    statuses,
    `read in \`journalctl -u datastores-position\` on ${names} why the database cannot tell its position, and mend it; to go without that data, ${setAside} there`,
  );
}

/** Whether a start is rather from this one: of torn data the others get all anew, so whole data go first; then the flag. */
function isBetter(holder: Holder, best: Holder): boolean {
  if (holder.seqno !== best.seqno) return holder.seqno > best.seqno;
  if (holder.is !== best.is) return holder.is === "whole";
  return holder.safeToBootstrap && !best.safeToBootstrap;
}

function newestCannotStart(newer: Holder[], statuses: Statuses): Refused {
  const names = newer.map(({ name }) => name).join(", ");
  const although = newer.every(mayStart)
    ? `to start from it though it left, write false for left into ${markerFile} there; `
    : "";
  return orDecide(
    "the newest data must be whole, and of a member that did not leave",
    statuses,
    `see why ${names} holds more than the others; ${although}to go without that data, ${setAside} there`,
  );
}
