import { Refused } from "../../../errors";
import type { Recovery } from "../../../planning/spec";
import { namesWhere } from "../../../member/status";
import { evidenceHash, dataFingerprint } from "./evidence";
import {
  describeMembers,
  isKnownUuid,
  isPrepared,
  canBootstrapFrom,
  hasRecoverablePosition,
  type Status,
  type Statuses,
} from "../status";

/**
 * Checks whether a forced recovery can start from a member, which needs complete data with a known state UUID. The
 * operator cannot judge incomplete data, and a start without the UUID would generate a new one. An unprepared member
 * may still recover its UUID.
 */
const isRecoveryCandidate = (status: Status): boolean =>
  status.is === "down" && canBootstrapFrom(status.data) && (isKnownUuid(status.data.uuid) || !isPrepared(status));

const seqnoOf = (status: Status): number =>
  status.is === "down" && status.data.is !== "none" ? status.data.seqno : -1;

/**
 * Returns the sentences that explain how to force a recovery, including the `recovery` argument for the current state.
 * If some members are not down, asks to stop them first. Returns an empty string if no member is eligible.
 */
function forcedRecoveryInstructions(statuses: Statuses): string {
  const notDown = namesWhere(statuses, ({ is }) => is !== "down");
  if (notDown.length > 0)
    return `. To see how to continue without that data, also stop the database on ${notDown.join(", ")} and try again`;
  const [first, ...others] = statuses
    .filter(([, status]) => isRecoveryCandidate(status))
    .sort(([, a], [, b]) => seqnoOf(b) - seqnoOf(a))
    .map(([name]) => name);
  if (first === undefined) return "";
  const argument = `\`recovery: { from: ${JSON.stringify(first)}, evidence: "${evidenceHash(statuses)}" }\``;
  const alternatives = others.length > 0 ? ` (\`from\` can be ${[first, ...others].join(" or ")})` : "";
  return `. Or force a recovery from one member's data with ${argument}${alternatives}. Diverging data on the other members is moved aside and kept on their volumes`;
}

/** Returns a refusal that the operator can override with the `recovery` argument, including instructions for that. */
export const overridableRefusal = (rule: string, statuses: Statuses, wayForward: string): Refused =>
  new Refused(rule, describeMembers(statuses), `${wayForward}${forcedRecoveryInstructions(statuses)}`);

/**
 * The operator's choice for a forced recovery. `on` is the member to start from. `over` identifies the data that is
 * abandoned on each of the other members.
 */
export interface ForcedRecovery {
  on: string;
  over: Record<string, string>;
}

/**
 * Validates the `recovery` argument against the observed state and returns the choice. Returns undefined while replaced
 * servers must still be prepared before they can report their positions.
 */
export function resolveForcedRecovery(
  { from, evidence: givenEvidence }: Recovery,
  statuses: Statuses,
): ForcedRecovery | undefined {
  const currentEvidence = evidenceHash(statuses);
  const chosenStatus = statuses.find(([name]) => name === from)?.[1];
  if (!chosenStatus)
    throw new Refused(
      "cannot recover, because `recovery.from` must name a current or leaving member",
      describeMembers(statuses),
      `set it to one of ${statuses.map(([name]) => name).join(", ")}, or remove \`recovery\``,
    );
  // A passive observation does not recover positions, and they are part of the evidence.
  if (statuses.some(([, status]) => status.is === "down" && status.data.is !== "none" && status.data.asked === false))
    throw new Refused(
      "cannot force a recovery until the members' positions have been read",
      describeMembers(statuses),
      "run `pulumi refresh`, which reads the position of each member's data",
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
        status.is === "down" && hasRecoverablePosition(status.data) && status.data.seqno < 0 && !isPrepared(status),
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
        .map(([name, status]) => [name, dataFingerprint(status)]),
    ),
  };
}

/**
 * Checks whether a member may have data that the chosen member lacks. This is the case with a different state UUID,
 * newer writes, an unknown position, or data that has disappeared. It is also the case if `safe_to_bootstrap` is set:
 * the flag is no proof, but the member may have accepted writes while it ran alone.
 */
function mayHaveDivergingData(resolveForcedRecovery: Status, status: Status): boolean {
  if (status.is !== "down") return false;
  const { data, hasHadData } = status;
  if (data.is === "none") return hasHadData;
  if (!hasRecoverablePosition(data)) return false;
  const isContainedInChosen =
    resolveForcedRecovery.is === "down" &&
    resolveForcedRecovery.data.is !== "none" &&
    data.uuid === resolveForcedRecovery.data.uuid &&
    data.seqno >= 0 &&
    data.seqno <= resolveForcedRecovery.data.seqno &&
    !data.safeToBootstrap;
  return !isContainedInChosen;
}

/**
 * Checks whether a forced recovery abandoned exactly the data that this member has now. The recovery is recorded in the
 * marker of the member that it started from, which is among `origin`, so an interrupted run can resume.
 */
export const isDataAbandoned = (origin: Statuses, name: string, status: Status): boolean =>
  status.is === "down" &&
  origin.some(
    ([, originStatus]) => "installed" in originStatus && originStatus.chosenOver?.[name] === dataFingerprint(status),
  );
