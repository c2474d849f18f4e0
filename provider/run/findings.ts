import {
  checksForEveryHost,
  checksForNewHosts,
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
  for (const check of [...checksForNewHosts, ...checksForEveryHost]) {
    for (const machine of machines.filter(({ newcomer }) => newcomer || checksForEveryHost.includes(check))) {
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
 * Checks whether a preflight problem on this host can be an error, which stops the run. This is true only for a new
 * host without data, and only until a run has started to set it up. After that, the problem is a warning, and the step
 * that fails reports the cause.
 */
const canBlockRun = ({ newcomer, sight: status }: PreflightHost): boolean => newcomer === "error" && !status.begun;
