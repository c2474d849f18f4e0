import { Refused } from "../../../errors";
import type { RecoveryDecision } from "../../../planning/spec";
import { memberNamesWhere } from "../../../member/status";
import { hashDataStateOfAllMembers, memberDataFingerprint } from "./evidence";
import {
  describeMembers,
  isNonZeroUuid,
  isHostSetupComplete,
  canBootstrapFrom,
  hasRecoverableSeqno,
  type Status,
  type Statuses,
} from "../status";

/**
 * Checks whether the operator may force the cluster to start from this member's data.
 *
 * - The data must be complete, because the operator cannot tell what an unfinished state transfer left out.
 * - The data's state UUID must be known, because Galera would otherwise generate a new one at startup.
 *
 * On a host that is not set up yet, the UUID may be missing, because wsrep recovery may still find it after the setup.
 */
const isRecoveryCandidate = (status: Status): boolean =>
  status.is === "down" &&
  canBootstrapFrom(status.data) &&
  (isNonZeroUuid(status.data.uuid) || !isHostSetupComplete(status));

const seqnoOf = (status: Status): number =>
  status.is === "down" && status.data.is !== "none" ? status.data.seqno : -1;

/**
 * Returns the end of an error message, which tells the operator what to set the `recovery` argument to. If some members
 * are not down, the text asks to stop them first. The text is empty if no member has usable data.
 */
function forcedRecoveryInstructions(statuses: Statuses): string {
  const notDown = memberNamesWhere(statuses, ({ is }) => is !== "down");
  if (notDown.length > 0)
    return `. To see how to continue without that data, also stop the database on ${notDown.join(", ")} and try again`;
  const [first, ...others] = statuses
    .filter(([, status]) => isRecoveryCandidate(status))
    .sort(([, a], [, b]) => seqnoOf(b) - seqnoOf(a))
    .map(([name]) => name);
  if (first === undefined) return "";
  const argument = `\`recovery: { from: ${JSON.stringify(first)}, evidence: "${hashDataStateOfAllMembers(statuses)}" }\``;
  const alternatives = others.length > 0 ? ` (\`from\` can be ${[first, ...others].join(" or ")})` : "";
  return `. Or force a recovery from one member's data with ${argument}${alternatives}. Diverging data on the other members is moved aside and kept on their volumes`;
}

/** Returns a refusal that the operator can override with the `recovery` argument, including instructions for that. */
export const refusalSuggestingForcedRecovery = (rule: string, statuses: Statuses, wayForward: string): Refused =>
  new Refused(rule, describeMembers(statuses), `${wayForward}${forcedRecoveryInstructions(statuses)}`);

/** The operator's choice of the member from whose data a stopped cluster restarts. */
export interface ForcedRecovery {
  /** The member to bootstrap from. */
  on: string;
  /** The other members whose data may diverge and is abandoned. Maps each name to a fingerprint of that data. */
  over: Record<string, string>;
}

/**
 * Validates the `recovery` argument against the members' current state, and returns the member to bootstrap from.
 * Returns undefined if a replaced server must be set up before its seqno can be read.
 */
export function resolveForcedRecovery(
  { from, evidence: givenEvidence }: RecoveryDecision,
  statuses: Statuses,
): ForcedRecovery | undefined {
  const currentEvidence = hashDataStateOfAllMembers(statuses);
  const chosenStatus = statuses.find(([name]) => name === from)?.[1];
  if (!chosenStatus)
    throw new Refused(
      "cannot recover, because `recovery.from` does not name a member of the cluster",
      describeMembers(statuses),
      `set it to one of ${statuses.map(([name]) => name).join(", ")}, or remove \`recovery\``,
    );
  // `recovery.evidence` is a hash that includes the seqnos, so it cannot be checked until they are recovered.
  if (statuses.some(([, status]) => status.is === "down" && status.data.is !== "none" && status.data.asked === false))
    throw new Refused(
      "cannot force a recovery until each member's Galera seqno has been read",
      describeMembers(statuses),
      "run `pulumi refresh`, which reads the seqno from each member's data",
    );
  if (givenEvidence !== currentEvidence)
    throw new Refused(
      "cannot force a recovery, because `recovery.evidence` does not match the current state of the members",
      `${describeMembers(statuses)}; the current evidence is ${currentEvidence}, but \`recovery.evidence\` is ${JSON.stringify(givenEvidence)}`,
      `remove \`recovery\` and check whether it is still needed${forcedRecoveryInstructions(statuses)}`,
    );
  if (
    statuses.some(
      ([, status]) =>
        status.is === "down" &&
        hasRecoverableSeqno(status.data) &&
        status.data.seqno < 0 &&
        !isHostSetupComplete(status),
    )
  )
    return undefined;
  if (!isRecoveryCandidate(chosenStatus))
    throw new Refused(
      "cannot recover from a member unless it has complete data with a known cluster state UUID",
      describeMembers(statuses),
      `${from} has no such data, so it cannot be \`recovery.from\`${forcedRecoveryInstructions(statuses)}`,
    );
  return {
    on: from,
    over: Object.fromEntries(
      statuses
        .filter(([name, status]) => name !== from && mayHaveDivergingData(chosenStatus, status))
        .map(([name, status]) => [name, memberDataFingerprint(status)]),
    ),
  };
}

/**
 * Checks whether a member may have writes that the member chosen for bootstrap lacks. Returns true in these cases:
 *
 * - The two members have different state UUIDs.
 * - The member's seqno is unknown, or is higher than the chosen member's.
 * - The member's data has disappeared.
 * - The member has `safe_to_bootstrap` set, so it may have accepted writes while it ran alone.
 */
function mayHaveDivergingData(chosen: Status, status: Status): boolean {
  if (status.is !== "down") return false;
  const { data, hasHadData } = status;
  if (data.is === "none") return hasHadData;
  if (!hasRecoverableSeqno(data)) return false;
  const isContainedInChosen =
    chosen.is === "down" &&
    chosen.data.is !== "none" &&
    data.uuid === chosen.data.uuid &&
    data.seqno >= 0 &&
    data.seqno <= chosen.data.seqno &&
    !data.safeToBootstrap;
  return !isContainedInChosen;
}

/**
 * Checks whether the operator abandoned this member's current data by forcing a recovery from a different member.
 *
 * A forced recovery records the abandoned data on the volume of the member that it bootstraps, so that an interrupted
 * run can resume. `origin` lists the members whose volumes may have that record.
 */
export const wasDataAbandonedByOperator = (origin: Statuses, name: string, status: Status): boolean =>
  status.is === "down" &&
  origin.some(
    ([, originStatus]) =>
      "installed" in originStatus && originStatus.chosenOver?.[name] === memberDataFingerprint(status),
  );
