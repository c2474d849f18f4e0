import type { MachineSight, Needs } from "../../guest/machine";
import type { Member } from "../../planning/spec";

/** An error keeps a run from its first change; a warning is printed, and the run goes on. */
export type Severity = "error" | "warning";

/** A member's machine as it was seen. */
export interface Machine extends Member {
  needs: Needs;
  /** GiB that its volume was asked to hold. */
  volumeSize?: number;
  /** How grave a finding on a machine that is new to the cluster may be; left out where it is not new. */
  newcomer?: Severity;
  sight: MachineSight;
}

export interface Complaint {
  /** Going on would fail, or do harm. */
  grave?: boolean;
  /** What a machine must be. */
  rule: string;
  /** How it is not. */
  saw: string;
  wayForward: string;
}

/**
 * Says what is wrong with a machine, beside the others; undefined where nothing is, or nothing is known. `reference` is
 * the one of them that it has to be like.
 */
export type PreflightCheck = (machine: Machine, others: Machine[], reference?: Machine) => Complaint | undefined;
