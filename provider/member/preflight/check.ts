import type { MachineFacts, MachineRequirements } from "../../guest/machine";
import type { Member } from "../../planning/spec";

/** An error stops a run before its first change. A warning is printed, and the run continues. */
export type Severity = "error" | "warning";

/** A member's host, with its requirements and its observed status. */
export interface PreflightHost extends Member {
  needs: MachineRequirements;
  /** The requested size of the data volume, in GiB. */
  volumeSize?: number;
  /**
   * Set only if the host is new to the cluster. `error` means that a fatal problem on this host may stop the run.
   * `warning` means that its problems are only printed.
   */
  newcomer?: Severity;
  sight: MachineFacts;
}

/** A problem that a preflight check found on a host. */
export interface PreflightProblem {
  /** Whether the problem is fatal: continuing would fail or cause damage. */
  grave?: boolean;
  /** The requirement that the host does not meet. */
  rule: string;
  /** The observation that violates the requirement. */
  saw: string;
  wayForward: string;
}

/**
 * Checks one host, and returns its problem. Returns undefined if there is no problem or the facts are unavailable.
 * `others` are the cluster's other hosts. `reference` is the host to compare with, for settings that must match.
 */
export type PreflightCheck = (
  machine: PreflightHost,
  others: PreflightHost[],
  reference?: PreflightHost,
) => PreflightProblem | undefined;
