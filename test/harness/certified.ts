import { trustsObsoleteCa, type CertificateStatus } from "../../provider/security/authorities";
import type { Step } from "../../provider/planning/step";

type Statuses = Record<string, object & CertificateStatus>;

const starts = ["bootstrap", "recover", "join", "start", "restart"];

/** Predicts the members' CAs after a step. `forgets` means that the server stops trusting a removed CA at once. */
export function certifiedAfter<Seen extends Statuses>(
  before: Seen,
  step: Step,
  then: Seen,
  authorities: string[],
  forgets: boolean,
): Seen {
  for (const [name, status] of Object.entries(then) as [string, CertificateStatus & object][]) {
    if (!("installed" in status)) continue;
    const { authorities: were, unloaded, remembers } = before[name] ?? {};
    const isOn = step.on.includes(name);
    const is =
      isOn && step.do === "configure"
        ? {
            authorities: afterStep(step.argument, authorities, were ?? []),
            unloaded: undefined,
            remembers:
              remembers ??
              (!forgets && step.argument === "drop" && trustsObsoleteCa(authorities, { authorities: were })
                ? true
                : undefined),
          }
        : isOn && step.do === "rebuild"
          ? { authorities: undefined, unloaded: undefined, remembers: undefined }
          : { authorities: were, unloaded, remembers: isOn && starts.includes(step.do) ? undefined : remembers };
    for (const [key, value] of Object.entries(is))
      if (value === undefined) delete status[key as keyof CertificateStatus];
      else Object.assign(status, { [key]: value });
    // Its options file names the authorities that it has.
    if (isOn && step.do === "configure" && is.authorities!.join() !== authorities.join())
      Object.assign(status, { configured: false });
  }
  return then;
}

function afterStep(what: string | undefined, wanted: string[], were: string[]): string[] {
  if (what === "trust") return [...new Set([...were, ...wanted])];
  return what === "sign" ? [...new Set([...wanted.slice(0, 1), ...were, ...wanted])] : wanted;
}
