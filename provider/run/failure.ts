import { isDeepStrictEqual } from "node:util";
import type { AnyDatastore } from "../datastores/datastore";
import { outdatedBy } from "../core/pending";
import { optionsOf, type Inputs, type Outputs } from "../document/inputs";
import { reason } from "../errors";
import { isAskedToEnd } from "../interruption";
import type { RunContext } from "../member/runContext";
import { sightsIn } from "../member/model";
import type { MemberStatus } from "../member/status";
import { names, type Member } from "../planning/spec";
import { outputsOf, remembering } from "./outputs";
import { observe } from "./reconcile";
import type { Run } from "./run";

/**
 * What is thrown when a run fails. Thrown with an id, Pulumi keeps its properties and calls update at the next `up`. It
 * prints only `reasons`.
 */
export async function failureOf(run: Run, error: unknown): Promise<Error> {
  const { news, olds, datastore, leaving, cluster } = run;
  const reasons = error instanceof AggregateError ? error.errors.map(reason) : [reason(error)];
  const before = olds ? sightsBefore(run, olds) : {};
  const still = olds && (await withFormerOptions(datastore, cluster, olds.options));
  const observed = still?.seen ?? (await observe(datastore, { ...cluster, ...(isAskedToEnd() && { passive: true }) }));
  const known = [...news.members, ...leaving];
  const properties = {
    ...(await outputsOf(run, "failed", known, remembering(datastore, before, observed))),
    ...(still && { options: still.options }),
    failure: reasons,
  };
  return Object.assign(new Error(reasons.join("\n"), { cause: error }), {
    id: news.owner.cluster,
    reasons,
    properties,
  });
}

/** What the state has of each member's server, as far as it still holds after a run that failed. */
function sightsBefore({ news, leaving }: Run, olds: Outputs): Record<string, MemberStatus> {
  const observed = sightsIn(olds);
  // What was seen of another server under the same name is nothing to remember.
  const isSame = ({ name, server }: Member) =>
    observed[name] !== undefined && olds.known.some((old) => old.name === name && old.server === server);
  // Of a member that is not reached now it is not known whether it has got what this run brought.
  const outdated = outdatedBy(olds, news);
  return Object.fromEntries([
    ...names({ members: news.members.filter(isSame) }).map((name) => [name, outdated(name, observed[name]!)]),
    ...names({ members: leaving.filter(isSame) }).map((name) => [name, observed[name]!]),
  ]);
}

/**
 * The former options and how members are seen by them, where a run was refused before any member got others: remembered
 * with the new ones, the next preview would take back what nobody has.
 */
async function withFormerOptions(
  datastore: AnyDatastore,
  cluster: RunContext<unknown>,
  former: Inputs["options"],
): Promise<{ options: Inputs["options"]; seen: Record<string, MemberStatus> } | undefined> {
  const options = optionsOf(datastore.options.schema, former);
  if (isDeepStrictEqual(options, cluster.spec.options)) return undefined;
  const observed = await observe(datastore, { ...cluster, spec: { ...cluster.spec, options }, passive: true });
  const runsByThem = (status: MemberStatus) => status.is === "up" && status.configured && status.current;
  return Object.values(observed).every(runsByThem) ? { options: former, seen: observed } : undefined;
}
