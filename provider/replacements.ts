import type { InputsForPlanning } from "./document/changes";
import type { Outputs } from "./document/inputs";
import { journalIdOf } from "./document/journal";
import type { PreviousStackState } from "./index";
import { throwWithoutStackTrace } from "./preview/diff";

/**
 * Tracks how many server replacements the current run may make in a cluster. The limit blocks replacements that bypass
 * the safety checks, such as those from `--replace` and `pulumi state taint`.
 *
 * The provider cannot see which server Pulumi is about to replace. It only sees one `diff` call on the cluster for each
 * replacement, in which `members` is unknown. So it counts those calls, and allows one for each member whose
 * replacement has passed the checks of the `Requirements` resource.
 */
interface Allowance {
  /** The `replace` argument of this run. */
  replace: string[];
  before?: PreviousStackState;
  used: number;
}

const allowances = new Map<string, Allowance>();

/** Records which members' servers this run may replace. */
export function allowServerReplacements(
  cluster: InputsForPlanning,
  replace: string[] = [],
  before?: PreviousStackState,
): void {
  allowances.set(journalIdOf(cluster), { replace, before, used: 0 });
}

/** Counts one server replacement. Throws if the run replaces more servers than have passed the safety checks. */
export function enforceServerReplacementLimit(state: Outputs): void {
  const allowance = allowances.get(journalIdOf(state));
  if (!allowance) return refuseIfProtected(state);
  if (++allowance.used <= replaceableMembers(state, allowance).length) return;
  throwWithoutStackTrace(
    `cannot replace a server, port or volume of ${state.owner.cluster} unless its member is in \`replace\`. ` +
      "Pulumi's --replace and `pulumi state taint` skip the safety checks, so drop the flag or run " +
      "`pulumi state untaint`. Then add the member to the `replace` argument. If it is already listed, first " +
      "take it off the list and run `pulumi up`",
  );
}

/**
 * Refuses to delete or replace a resource through `--target` or `--target-replace` if its cluster has
 * `deletionProtection`. Such commands skip the `Requirements` resource and its safety checks. A replacement is refused
 * like a deletion, because the provider cannot tell the two apart.
 */
function refuseIfProtected({ owner, deletionProtection }: Outputs): void {
  if (!deletionProtection) return;
  throwWithoutStackTrace(
    `cannot delete or replace a targeted server, port or volume, because ${owner.cluster} is protected from deletion. ` +
      "To get a new server, add its member to `replace` and run `pulumi up` without targets. To delete the cluster, " +
      "set deletionProtection to false, run `pulumi up`, then destroy",
  );
}

/** Returns the members whose servers may be replaced: those just added to `replace`, and those whose server is gone. */
function replaceableMembers(state: Outputs, { replace, before }: Allowance): Outputs["known"] {
  const isRequested = (name: string) => replace.includes(name) && !state.replace?.includes(name);
  const isGone = (server: string) => before?.cluster !== undefined && before.servers[server] === undefined;
  return state.known.filter(({ name, server }) => isRequested(name) || isGone(server));
}
