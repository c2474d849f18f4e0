import { Refused } from "../errors";
import { parallelSteps, type Step } from "../planning/step";

/** The CA names of a cluster that does not set `authorities`. */
export const defaultAuthorities = ["1"];

/**
 * Returns the reason why an existing cluster cannot make this change of CAs in one run, if there is one. Members and
 * clients need time to trust a CA before it signs.
 */
export function checkAuthorityChange(previous: string[], desired: string[]): string | undefined {
  const [[currentSigner], [signer]] = [previous as [string], desired as [string]];
  const list = (names: string[]) => JSON.stringify(names);
  if (!previous.includes(signer))
    return `cannot list "${signer}" first, because members and clients do not trust it yet and would reject its certificates. Apply ${list([...previous, signer])} first, then move it to the front in the next change`;
  if (!desired.includes(currentSigner))
    return `cannot remove "${currentSigner}" yet, because it signed the current certificates. Apply ${list([signer, ...previous.filter((name) => name !== signer)])} first so that "${signer}" signs, then remove "${currentSigner}" in the next change`;
  return undefined;
}

/** The observed state of a member's certificates. All fields are absent if it has none yet. */
export interface CertificateStatus {
  /** The names of the CAs that the member trusts. The first one signed the member's own certificate. */
  authorities?: string[];
  /** Set if the files changed and the server may not have reloaded them, because a run was interrupted. */
  unloaded?: true;
  /** Set if the running server still trusts a removed CA. It does so until it restarts. */
  remembers?: true;
}

type Statuses = [name: string, status: object & CertificateStatus & { is: string; hasHadData?: boolean }][];

/**
 * Returns the name for a CA that a run created and lost, because the run was interrupted before the CA was saved in the
 * state. Its key is gone, and it has signed nothing.
 */
export const orphanedAuthorityName = (name: string): string => `${name} of another run`;

/** Checks whether a member trusts a CA that is no longer desired. */
export const trustsUndesiredAuthority = (desired: string[], { authorities = [] }: CertificateStatus): boolean =>
  authorities.some((name) => ![...desired, ...desired.map(orphanedAuthorityName)].includes(name));

/** Checks whether a member's certificates need no change. */
const isUpToDate = (desired: string[], { authorities, unloaded }: CertificateStatus): boolean =>
  authorities === undefined || (!unloaded && authorities.join() === desired.join());

/** Checks whether any member's certificates need to change. */
export const isRotatingAuthorities = (desired: string[], observed: Record<string, unknown>): boolean =>
  Object.values(observed).some((status) => !isUpToDate(desired, status as CertificateStatus));

/** A member that has certificates. */
type CertifiedMember = CertificateStatus & { name: string; authorities: string[] };

/**
 * Returns the `configure` steps that move members to the desired CAs. The last step also writes the rest of the
 * configuration.
 *
 * Every member must be able to verify every other member's certificate at all times. So all members trust the new
 * signer before any gets a certificate from it, and all have such a certificate before any drops an old CA. A cluster
 * that was never verified has no clients, so it needs only the last step.
 *
 * `settings` describes the changed settings, and `evidence` describes the members for a refusal.
 */
export function planConfigureSteps(
  desired: string[],
  statuses: Statuses,
  membersWhere: (predicate: (status: { configured: boolean } & CertificateStatus) => boolean) => string[],
  { settings, evidence }: { settings: string | undefined; evidence: string },
): Step<"configure">[] {
  const members = statuses.some(([, { hasHadData }]) => hasHadData) ? certifiedMembers(statuses) : [];
  const isChanging = members.some((member) => !isUpToDate(desired, member));
  if (isChanging && statuses.some(([, { is }]) => is === "silent" || is === "starting"))
    throw new Refused(
      "cannot change certificates while a member is starting or unresponsive",
      evidence,
      "wait for members that are starting. Fix or restart any unresponsive database. Then run `pulumi up` again",
    );
  const { trusting, signing, dropped, last } = rotationStages(desired, members);
  const note = [settings, ...last].filter((each) => each !== undefined);
  const lastStep = parallelSteps(
    "configure" as const,
    membersWhere((status) => !status.configured || !isUpToDate(desired, status)),
  ).map((step) => ({
    ...step,
    ...(dropped.length > 0 && { argument: "drop" }),
    ...(note.length > 0 && { note: note.join(", ") }),
  }));
  return [
    ...stageSteps("trust", trusting, trustNote(desired)),
    ...stageSteps("sign", signing, signNote(desired[0] ?? "")),
    ...lastStep,
  ];
}

const certifiedMembers = (statuses: Statuses): CertifiedMember[] =>
  statuses.flatMap(([name, { authorities, unloaded }]) => (authorities ? [{ name, authorities, unloaded }] : []));

/**
 * Splits a CA rotation into stages. `trusting` lists the members that must first trust all desired CAs, and `signing`
 * the members that then need a certificate from the new signer. `last` describes the work left for the final step, and
 * `dropped` names the CAs that it removes.
 */
function rotationStages(desired: string[], members: CertifiedMember[]) {
  const [signer = ""] = desired;
  const isSigned = ({ authorities }: CertifiedMember) => authorities[0] === signer;
  const lacksAuthority = ({ authorities }: CertifiedMember) => !desired.every((name) => authorities.includes(name));
  const trusted = new Set(members.flatMap(({ authorities }) => authorities));
  const dropped = [...trusted].filter((name) => !desired.includes(name));
  const allSigned = members.every(isSigned);
  const trusting = allSigned ? [] : members.filter((member) => member.unloaded || lacksAuthority(member));
  const signing = dropped.length === 0 ? [] : members.filter((member) => member.unloaded || !isSigned(member));
  const last = [
    trusting.length === 0 && members.some(lacksAuthority) && trustNote(desired),
    signing.length === 0 && !allSigned && signNote(signer),
    dropped.length > 0 && `drops authority ${dropped.join(", ")}`,
  ].filter((each) => each !== false);
  const namesOf = (group: CertifiedMember[]) => group.map(({ name }) => name);
  return { trusting: namesOf(trusting), signing: namesOf(signing), dropped, last };
}

const stageSteps = (argument: string, on: string[], note: string): Step<"configure">[] =>
  parallelSteps("configure" as const, on).map((step) => ({ ...step, argument, note }));
const trustNote = (desired: string[]) =>
  desired.length === 1 ? `trusts authority ${desired[0]}` : `trusts authorities ${desired.join(", ")}`;
const signNote = (signer: string) => `certificates signed by authority ${signer}`;

/**
 * Returns a status for storage, without its `authorities` if they are the default. That keeps it equal to the states
 * that were stored before CAs had names.
 */
export function omitDefaultAuthorities<Status extends object>(status: Status): Status {
  const { authorities, unloaded, configured } = status as CertificateStatus & { configured?: boolean };
  if (!configured || unloaded || authorities?.join() !== defaultAuthorities.join()) return status;
  const { authorities: _, ...rest } = status as CertificateStatus;
  return rest as Status;
}

/**
 * Restores the CA names that `omitDefaultAuthorities` left out. A member without a stored status is assumed to have the
 * previously desired CAs.
 */
export function restoreAuthorities<Status extends object>(
  status: Status,
  stored: object | undefined,
  previous: string[],
): Status {
  if ((status as CertificateStatus).authorities !== undefined || !(status as { configured?: boolean }).configured)
    return status;
  return { ...status, authorities: stored !== undefined && "configured" in stored ? defaultAuthorities : previous };
}
