import { Refused } from "../../../errors";
import type { Recovery } from "../../../planning/spec";
import { namesWhere } from "../../../member/status";
import { hashOf, holding } from "./evidence";
import { describeMembers, isKnown, isPrepared, mayStart, tellsPosition, type Status, type Statuses } from "../status";

/**
 * Whole data of a known history: what a server never wrote wholly no person knows the worth of, and without its history
 * a start would begin another one.
 */
const mayBeChosen = (status: Status): boolean =>
  status.is === "down" && mayStart(status.data) && (isKnown(status.data.uuid) || !isPrepared(status));

const positionOf = (status: Status): number =>
  status.is === "down" && status.data.is !== "none" ? status.data.seqno : -1;

/** How to write down who is chosen, of what is seen now; nothing where nobody can be, or while not all are down. */
function asArgument(statuses: Statuses): string {
  const alive = namesWhere(statuses, ({ is }) => is !== "down");
  if (alive.length > 0)
    return `. With the database stopped on ${alive.join(", ")} too, it says how to go on without that data`;
  const [first, ...others] = statuses
    .filter(([, status]) => mayBeChosen(status))
    .sort(([, a], [, b]) => positionOf(b) - positionOf(a))
    .map(([name]) => name);
  if (first === undefined) return "";
  const argument = `\`recovery: { from: ${JSON.stringify(first)}, evidence: "${hashOf(statuses)}" }\``;
  const alternatives = others.length > 0 ? `, with ${[first, ...others].join(" or ")} as from` : "";
  return `. Or decide from whose data the cluster goes on: ${argument}${alternatives}; what the others hold beside that is set aside on their volumes, and kept`;
}

/** A refusal that a person may override, who knows more of the data than they tell. */
export const orDecide = (rule: string, statuses: Statuses, wayForward: string): Refused =>
  new Refused(rule, describeMembers(statuses), `${wayForward}${asArgument(statuses)}`);

/**
 * Where a person has decided to start a cluster that is down, and what each of the others holds that the cluster goes
 * on without.
 */
export interface Chosen {
  on: string;
  over: Record<string, string>;
}

/** Undefined as long as servers that were made again have to be prepared to tell what they hold. */
export function chosen({ from, evidence: decided }: Recovery, statuses: Statuses): Chosen | undefined {
  const now = hashOf(statuses);
  const self = statuses.find(([name]) => name === from)?.[1];
  if (!self)
    throw new Refused(
      "`recovery.from` names a member, wanted or still to leave",
      describeMembers(statuses),
      `set it to one of ${statuses.map(([name]) => name).join(", ")}, or leave \`recovery\` out`,
    );
  // A glance asks MariaDB nothing: what it says of itself is part of what is decided on.
  if (statuses.some(([, status]) => status.is === "down" && status.data.is !== "none" && status.data.asked === false))
    throw new Refused(
      "a decision counts on what is seen now",
      describeMembers(statuses),
      "run `pulumi refresh`: it lets the database tell what each member holds",
    );
  if (decided !== now)
    throw new Refused(
      "a decision counts only for what was seen when it was made",
      `${describeMembers(statuses)}, in short ${now}, and \`recovery.evidence\` is ${JSON.stringify(decided)}`,
      `leave \`recovery\` out, and see whether it is still needed${asArgument(statuses)}`,
    );
  if (
    statuses.some(
      ([, status]) =>
        status.is === "down" && tellsPosition(status.data) && status.data.seqno < 0 && !isPrepared(status),
    )
  )
    return undefined;
  if (!mayBeChosen(self))
    throw new Refused(
      "`recovery.from` names a member with whole data of a known history",
      describeMembers(statuses),
      `${from} has none${asArgument(statuses)}`,
    );
  return {
    on: from,
    over: Object.fromEntries(
      statuses
        .filter(([name, status]) => name !== from && isBeside(self, status))
        .map(([name, status]) => [name, holding(status)]),
    ),
  };
}

/**
 * Whether a member holds what the one that is chosen does not, or may: another history, later writes, a position that
 * nobody tells, or those of a time when it ran alone, which Galera's flag proves of nobody, but must not be overlooked.
 * Or it held data that have vanished.
 */
function isBeside(chosen: Status, status: Status): boolean {
  if (status.is !== "down") return false;
  const { data, hasHadData } = status;
  if (data.is === "none") return hasHadData;
  if (!tellsPosition(data)) return false;
  const isIn =
    chosen.is === "down" &&
    chosen.data.is !== "none" &&
    data.uuid === chosen.data.uuid &&
    data.seqno >= 0 &&
    data.seqno <= chosen.data.seqno &&
    !data.safeToBootstrap;
  return !isIn;
}

/**
 * Whether a person has decided that the cluster goes on from `origin` without just what this member holds: a start by
 * that writes it down there, so that a run which was cut is gone on with.
 */
export const isGivenUp = (origin: Statuses, name: string, status: Status): boolean =>
  status.is === "down" && origin.some(([, each]) => "installed" in each && each.chosenOver?.[name] === holding(status));
