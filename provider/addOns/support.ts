import type { RunContext } from "../member/runContext";
import type { Member } from "../planning/spec";
import type { Step } from "../planning/step";
import type { AccountSupport } from "./accounts/support";
import type { MetricsSupport } from "./metrics/support";

/** An optional feature that is installed on members. Its files belong in `addOnFolderOf(NAME)`, which it removes last. */
export interface MemberAddOn<Options = unknown> {
  /** Checks whether a member has the feature as the arguments describe it. Changes nothing. */
  isCurrent(cluster: RunContext<Options>, member: Member): Promise<boolean>;
  /** Makes it safe to install the feature's packages early, and returns their names. */
  preparePackages?(cluster: RunContext<Options>, member: Member): Promise<string[]>;
  apply(cluster: RunContext<Options>, member: Member, step: Step): Promise<void>;
  remove(cluster: RunContext<Options>, member: Member): Promise<void>;
  /** Returns what the command `status` must report about the feature on a member. */
  findProblem?(cluster: RunContext<Options>, member: Member): Promise<{ what: string; shownBy: string } | undefined>;
}

/** The endpoint's installation is unfinished after `apply`, until `verify` has proved that clients can use it. */
export interface EndpointAddOn<Options> extends MemberAddOn<Options> {
  verify(cluster: RunContext<Options>, member: Member, step: Step): Promise<void>;
}

/** The interface that a datastore implements to support the optional features. */
export interface AddOnSupport<Options> {
  accounts: AccountSupport<Options>;
  metrics: MetricsSupport<Options>;
  endpoint?: EndpointAddOn<Options>;
  repairs?: MemberAddOn<Options>;
  /** The fence of a cluster with `regions`. It is the same for all datastores, so `withAddOns` provides it. */
  regions?: MemberAddOn<Options>;
}
