import {
  allHostChecks,
  newHostChecks,
  type PreflightProblem,
  type PreflightHost,
  type Severity,
} from "../member/preflight";

export interface PreflightFinding extends Omit<PreflightProblem, "grave"> {
  severity: Severity;
}

/**
 * Runs the preflight checks and returns their findings, errors first. Identical findings on several hosts are merged.
 */
export function collectPreflightFindings(machines: PreflightHost[]): PreflightFinding[] {
  // New hosts are compared with an existing member, if there is one.
  const reference = machines.find(({ newcomer }) => !newcomer) ?? machines[0];
  const merged = new Map<string, { finding: PreflightFinding; names: string[] }>();
  for (const check of [...newHostChecks, ...allHostChecks]) {
    for (const machine of machines.filter(({ newcomer }) => newcomer || allHostChecks.includes(check))) {
      const complaint = check(
        machine,
        machines.filter((each) => each !== machine),
        machine === reference ? undefined : reference,
      );
      if (!complaint) continue;
      const { grave, ...rest } = complaint;
      const finding: PreflightFinding = { severity: grave && canBlockRun(machine) ? "error" : "warning", ...rest };
      const key = JSON.stringify(finding);
      merged.set(key, { finding, names: [...(merged.get(key)?.names ?? []), machine.name] });
    }
  }
  const all = [...merged.values()].map(({ finding, names }) => ({
    ...finding,
    saw: `${names.join(", ")}: ${finding.saw}`,
  }));
  return [
    ...all.filter(({ severity }) => severity === "error"),
    ...all.filter(({ severity }) => severity === "warning"),
  ];
}

/**
 * Checks whether a failed preflight check on this host may stop the run. Only a new host without data may stop it. A
 * host that an earlier run started to set up never does, because the failing step reports the cause.
 */
const canBlockRun = ({ newcomer, sight: status }: PreflightHost): boolean => newcomer === "error" && !status.begun;
