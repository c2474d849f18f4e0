import type { ClusterDocument } from "./document/changes";
import type { Outputs } from "./document/inputs";
import { journalIdOf } from "./document/journal";
import type { Before } from "./index";
import { throwRefusal } from "./preview/diff";

/**
 * Keeps Pulumi from replacing servers that no safety check has seen, as `--replace` and `pulumi state taint` would.
 *
 * Before the engine deletes a resource in order to replace it, it diffs each dependent resource with the dependent
 * inputs unknown. That call does not name the server, so this module counts the calls and allows one for each member
 * whose replacement the Requirements resource has checked.
 */
interface Allowance {
  /** The `replace` argument of this run. */
  replace: string[];
  before?: Before;
  used: number;
}

const allowances = new Map<string, Allowance>();

/** Records the replacements that this run has checked. */
export function allowReplacements(cluster: ClusterDocument, replace: string[] = [], before?: Before): void {
  allowances.set(journalIdOf(cluster), { replace, before, used: 0 });
}

/** Counts one replacement, and refuses it if the run has checked no more. */
export function countReplacement(state: Outputs): void {
  const allowance = allowances.get(journalIdOf(state));
  if (!allowance) return refuseIfProtected(state);
  if (++allowance.used <= replaceableMembers(state, allowance).length) return;
  throwRefusal(
    `cannot replace a server, port or volume of ${state.owner.cluster} unless its member is in \`replace\`, because only ` +
      "that checks whether the cluster can spare the member. Run `pulumi up` without --replace, after " +
      "`pulumi state untaint` if a resource is tainted. To get a new server, add its member to `replace`. If the " +
      "member is already there, remove it, run `pulumi up`, and add it again",
  );
}

/**
 * Handles a command that skips the Requirements resource. `up --target-replace` and `destroy --target` make the same
 * call, so only `deletionProtection` can decide.
 */
function refuseIfProtected({ owner, deletionProtection }: Outputs): void {
  if (!deletionProtection) return;
  throwRefusal(
    `cannot delete or replace a targeted server, port or volume, because ${owner.cluster} is protected from deletion. ` +
      "To get a new server, add its member to `replace` and run `pulumi up` without targets. To delete the cluster, " +
      "set deletionProtection to false, run `pulumi up`, then destroy",
  );
}

/** Returns the members that are new in `replace`, and those whose last known server is already gone. */
function replaceableMembers(state: Outputs, { replace, before }: Allowance): Outputs["known"] {
  const isRequested = (name: string) => replace.includes(name) && !state.replace?.includes(name);
  const isGone = (server: string) => before?.cluster !== undefined && before.servers[server] === undefined;
  return state.known.filter(({ name, server }) => isRequested(name) || isGone(server));
}
