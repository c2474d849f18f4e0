import { Refused } from "../errors";
import { parallelSteps, type Step } from "../planning/step";

/** The CA names of a cluster that does not set `authorities`. */
export const defaultCaNames = ["1"];

/**
 * Returns an error message if a change to the list of CAs must be split across several runs of `pulumi up`. The first
 * CA in the list signs the certificates. Two rules apply:
 * - A CA must be trusted by members and clients before it starts signing, so a new CA cannot be listed first.
 * - A CA must stop signing before it is removed, so the current signer cannot be removed.
 */
export function checkCaListChange(previous: string[], desired: string[]): string | undefined {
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
  /** Set if the database may not have reloaded its changed certificate files, because a run was interrupted. */
  unloaded?: true;
  /**
   * Set if the running database still trusts a CA that was removed from its files. Only a restart clears that trust.
   */
  remembers?: true;
}

type Statuses = [name: string, status: object & CertificateStatus & { is: string; hasHadData?: boolean }][];

/**
 * Returns the name to use for an orphaned CA, which tells it apart from the desired CA of the same name.
 *
 * A CA is orphaned if a run installed it on members, but was interrupted before saving it in Pulumi's state. Its
 * private key is lost, and it has signed nothing.
 */
export const nameForOrphanedCa = (name: string): string => `${name} of another run`;

/** Checks whether a member trusts a CA that is no longer desired. */
export const trustsObsoleteCa = (desired: string[], { authorities = [] }: CertificateStatus): boolean =>
  authorities.some((name) => ![...desired, ...desired.map(nameForOrphanedCa)].includes(name));

/** Checks whether a member's certificates need no change. */
const isUpToDate = (desired: string[], { authorities, unloaded }: CertificateStatus): boolean =>
  authorities === undefined || (!unloaded && authorities.join() === desired.join());

/** Checks whether any member's certificates need to change. */
export const isRotatingAuthorities = (desired: string[], observed: Record<string, unknown>): boolean =>
  Object.values(observed).some((status) => !isUpToDate(desired, status as CertificateStatus));

/** A member that has certificates. */
type CertifiedMember = CertificateStatus & { name: string; authorities: string[] };

/**
 * Plans the `configure` steps that bring the members' CAs and settings up to date.
 *
 * Members must be able to verify each other's certificates at all times, so a CA rotation has up to three steps:
 * 1. All members trust the new CA.
 * 2. All members get a certificate from the new CA.
 * 3. All members drop the old CAs. This step also writes the rest of the configuration.
 *
 * A cluster that is still being created has no clients, so it needs only step 3.
 *
 * `settings` is the plan's note about the changed settings. `evidence` is a summary of the members' statuses, which is
 * quoted if the change is refused.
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
 * Works out what each stage of a CA rotation must do. The result has these fields:
 * - `trusting`: the members that must first trust all desired CAs.
 * - `signing`: the members that then need a certificate from the new signing CA.
 * - `dropped`: the CAs that the final step removes.
 * - `last`: the descriptions of the final step's work, for the plan.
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
 * Removes the CA names from a member's status if they are the default, before the status is stored. The stored status
 * then matches those from older releases, in which CAs had no names.
 */
export function omitDefaultCaNames<Status extends object>(status: Status): Status {
  const { authorities, unloaded, configured } = status as CertificateStatus & { configured?: boolean };
  if (!configured || unloaded || authorities?.join() !== defaultCaNames.join()) return status;
  const { authorities: _, ...rest } = status as CertificateStatus;
  return rest as Status;
}

/**
 * Adds back the CA names that `omitDefaultCaNames` removed from a member's stored status. A member without a stored
 * status is assumed to trust the CAs in `previous`, which the last run requested.
 */
export function restoreOmittedCaNames<Status extends object>(
  status: Status,
  stored: object | undefined,
  previous: string[],
): Status {
  if ((status as CertificateStatus).authorities !== undefined || !(status as { configured?: boolean }).configured)
    return status;
  return { ...status, authorities: stored !== undefined && "configured" in stored ? defaultCaNames : previous };
}
