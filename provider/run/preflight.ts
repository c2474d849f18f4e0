import { newHosts } from "../core/predict";
import type { Datastore } from "../datastores/datastore";
import type { RunContext } from "../member/runContext";
import type { Machine, Severity } from "../member/preflight";
import { Refused, reason } from "../errors";
import { findings } from "./findings";
import { lookAtMachine } from "../guest/machine";
import type { MemberStatus } from "../member/status";
import type { Member } from "../planning/spec";

/**
 * Before the first change on machines that are new to the cluster, looks whether they, and the others, can bear it.
 * Says every warning, then throws every error. Without newcomers it asks nobody and answers false, and one who does not
 * answer holds nothing up: the steps will tell.
 */
export async function preflight<O, S extends MemberStatus, Action extends string>(
  datastore: Datastore<O, S, Action>,
  cluster: RunContext<O>,
  observed: Record<string, S>,
  log: (line: string) => void,
): Promise<boolean> {
  const { members, options, volumeSizes } = cluster.spec;
  const newcomers = newHosts(
    datastore.model,
    members.map(({ name }) => name),
    observed,
  );
  if (Object.keys(newcomers).length === 0) return false;
  const needsOf = (name: string) => datastore.requirements(options, name);
  // Where a server listens nobody calls: one has ended over a caller that said nothing (Galera: MDEV-25068), and one
  // that waits for its data takes whoever calls for its donor.
  const called = members.map(({ name, address }) => ({
    name,
    address,
    ports: newcomers[name] ? needsOf(name).ports.members : [],
  }));
  const look = async (member: Member): Promise<Machine[]> => {
    const needs = needsOf(member.name);
    try {
      const status = await lookAtMachine(await cluster.guest(member.name), {
        member,
        needs,
        others: called.filter(({ name }) => name !== member.name),
      });
      return [
        { ...member, needs, volumeSize: volumeSizes?.[member.name], newcomer: newcomers[member.name], sight: status },
      ];
    } catch (error) {
      log(`warning: the machine of ${member.name} could not be looked at: ${reason(error)}`);
      return [];
    }
  };
  const found = findings((await Promise.all(members.map(look))).flat());
  const all = (wanted: Severity) => found.filter(({ severity }) => severity === wanted);
  for (const { rule, saw, wayForward } of all("warning"))
    log(`warning: ${rule}. Seen: ${saw}. Way forward: ${wayForward}.`);
  const errors = all("error").map(({ rule, saw, wayForward }) => new Refused(rule, saw, wayForward));
  if (errors.length > 0) throw new AggregateError(errors, errors.map(reason).join("\n"));
  return true;
}
