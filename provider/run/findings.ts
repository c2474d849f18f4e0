import { ofAll, ofNewcomers, type Complaint, type Machine, type Severity } from "../member/preflight";

export interface Finding extends Omit<Complaint, "grave"> {
  severity: Severity;
}

/**
 * Runs the preflight checks and returns their findings, errors first. Identical findings on several hosts are merged.
 */
export function findings(machines: Machine[]): Finding[] {
  // New hosts are compared with an existing member, if there is one.
  const first = machines.find(({ newcomer }) => !newcomer) ?? machines[0];
  const same = new Map<string, { finding: Finding; names: string[] }>();
  for (const demand of [...ofNewcomers, ...ofAll]) {
    for (const machine of machines.filter(({ newcomer }) => newcomer || ofAll.includes(demand))) {
      const complaint = demand(
        machine,
        machines.filter((each) => each !== machine),
        machine === first ? undefined : first,
      );
      if (!complaint) continue;
      const { grave, ...rest } = complaint;
      const finding: Finding = { severity: grave && mayHold(machine) ? "error" : "warning", ...rest };
      const key = JSON.stringify(finding);
      same.set(key, { finding, names: [...(same.get(key)?.names ?? []), machine.name] });
    }
  }
  const all = [...same.values()].map(({ finding, names }) => ({
    ...finding,
    saw: `${names.join(", ")}: ${finding.saw}`,
  }));
  return [
    ...all.filter(({ severity }) => severity === "error"),
    ...all.filter(({ severity }) => severity === "warning"),
  ];
}

/**
 * Checks whether a finding on this host may block the run. A host that an earlier run started to change never blocks
 * it: the step that fails reports the cause.
 */
const mayHold = ({ newcomer, sight: status }: Machine): boolean => newcomer === "error" && !status.begun;
