import { selectMembersForPreflight } from "../core/predict";
import type { Datastore } from "../datastores/datastore";
import type { RunContext } from "../member/runContext";
import type { PreflightHost, Severity } from "../member/preflight";
import { describeRoundTrips } from "../member/preflight/regions";
import { Refused, errorMessage } from "../errors";
import { collectPreflightFindings } from "./findings";
import { observeMachine } from "../guest/machine";
import type { MemberStatus } from "../member/status";
import type { Member } from "../planning/spec";

/**
 * Runs the preflight checks on the members' machines before any new machine is set up. Logs every warning, then throws
 * all errors together. An unreachable machine causes only a warning, because a later step reports it.
 *
 * Returns whether the checks ran. They are skipped if no machine is new.
 */
export async function runPreflightChecks<O, S extends MemberStatus, Action extends string>(
  datastore: Datastore<O, S, Action>,
  cluster: RunContext<O>,
  observed: Record<string, S>,
  log: (line: string) => void,
): Promise<boolean> {
  const { members, options, volumeSizes } = cluster.spec;
  const severities = selectMembersForPreflight(
    datastore.model,
    members.map(({ name }) => name),
    observed,
  );
  if (Object.keys(severities).length === 0) return false;
  const requirementsOf = (name: string) => datastore.requirements(options, name);
  // Probe only the ports of new hosts, never those of a running server. Galera has crashed on a connection that sent
  // nothing (MDEV-25068), and a joiner treats any incoming connection as its donor.
  const probeTargets = members.map(({ name, address, region }) => ({
    name,
    address,
    region,
    ports: severities[name] ? requirementsOf(name).ports.members : [],
  }));
  const inspectHost = async (member: Member): Promise<PreflightHost[]> => {
    const needs = requirementsOf(member.name);
    try {
      const status = await observeMachine(await cluster.guest(member.name), {
        member,
        needs,
        others: probeTargets.filter(({ name }) => name !== member.name),
      });
      return [
        { ...member, needs, volumeSize: volumeSizes?.[member.name], newcomer: severities[member.name], sight: status },
      ];
    } catch (error) {
      log(`warning: cannot run the preflight checks on ${member.name}: ${errorMessage(error)}`);
      return [];
    }
  };
  reportFindings((await Promise.all(members.map(inspectHost))).flat(), log);
  return true;
}

/** Logs the measured latencies and every warning, and throws all errors together. */
function reportFindings(hosts: PreflightHost[], log: (line: string) => void): void {
  describeRoundTrips(hosts).forEach((line) => log(line));
  const found = collectPreflightFindings(hosts);
  const withSeverity = (wanted: Severity) => found.filter(({ severity }) => severity === wanted);
  for (const { rule, saw, wayForward } of withSeverity("warning"))
    log(`warning: ${rule}. Seen: ${saw}. Way forward: ${wayForward}.`);
  const errors = withSeverity("error").map(({ rule, saw, wayForward }) => new Refused(rule, saw, wayForward));
  if (errors.length > 0) throw new AggregateError(errors, errors.map(errorMessage).join("\n"));
}
