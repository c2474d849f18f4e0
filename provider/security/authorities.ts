import { Refused } from "../errors";
import { together, type Step } from "../planning/step";

/** The authorities of a cluster that names none. */
export const defaultAuthorities = ["1"];

/**
 * Why a cluster that exists cannot go from some authorities to others in one step: each step leaves members and clients
 * time to trust who signs next.
 */
export function wrongStep(was: string[], wanted: string[]): string | undefined {
  const [[signs], [signer]] = [was as [string], wanted as [string]];
  const list = (names: string[]) => JSON.stringify(names);
  if (!was.includes(signer))
    return `cannot begin with "${signer}", which nobody trusts yet: members and clients would refuse its certificates. Trust it first, ${list([...was, signer])}, and let it sign with the next change`;
  if (!wanted.includes(signs))
    return `cannot drop "${signs}", which signs until now, in the same change: let "${signer}" sign first, ${list([signer, ...was.filter((name) => name !== signer)])}, and drop it with the next change`;
  return undefined;
}

/** What is seen of a member's certificates. Left out where there are none yet. */
export interface Certified {
  /** The authorities that it trusts, by name; the first has signed its own certificate. */
  authorities?: string[];
  /** Whether its files were changed and its server may not have read them: a run was cut before it knew. */
  unloaded?: true;
  /** Whether its server still trusts an authority that was dropped: it does until it is started anew. */
  remembers?: true;
}

type Statuses = [name: string, sight: object & Certified & { is: string; hasHadData?: boolean }][];

/**
 * What an authority is called that a run made and lost, for it was cut before the state had it. Its key is gone, and it
 * has signed nothing.
 */
export const ofAnotherRun = (name: string): string => `${name} of another run`;

/** Whether a member trusts an authority that is no longer wanted. */
export const drops = (wanted: string[], { authorities = [] }: Certified): boolean =>
  authorities.some((name) => ![...wanted, ...wanted.map(ofAnotherRun)].includes(name));

/** Whether nothing is to change about a member's certificates. */
const isSettled = (wanted: string[], { authorities, unloaded }: Certified): boolean =>
  authorities === undefined || (!unloaded && authorities.join() === wanted.join());

/** Whether certificates of any member are to change. */
export const rotates = (wanted: string[], observed: Record<string, unknown>): boolean =>
  Object.values(observed).some((status) => !isSettled(wanted, status as Certified));

/** A member that has certificates. */
type CertifiedMember = Certified & { name: string; authorities: string[] };

/**
 * Pure: the steps by which members come to the wanted authorities. The last of them also writes the rest of their
 * configuration. A member can at any moment verify whatever certificate another may show: all trust the new signer
 * before the first of them has a certificate of it, and all have one before any drops another authority. A cluster that
 * was never verified has no clients, so it takes the last step alone. `settings` says which settings change, `evidence`
 * what is seen, in words.
 */
export function configures(
  wanted: string[],
  statuses: Statuses,
  on: (holds: (status: { configured: boolean } & Certified) => boolean) => string[],
  { settings, evidence }: { settings: string | undefined; evidence: string },
): Step<"configure">[] {
  const members = statuses.some(([, { hasHadData }]) => hasHadData) ? certifiedMembers(statuses) : [];
  const isChanging = members.some((member) => !isSettled(wanted, member));
  if (isChanging && statuses.some(([, { is }]) => is === "silent" || is === "starting"))
    throw new Refused(
      "certificates change only while every server that runs answers",
      evidence,
      "wait for those that start; mend or restart the server of one that runs and does not answer; then run `pulumi up` again",
    );
  const { trusting, signing, dropped, last } = stagesOf(wanted, members);
  const note = [settings, ...last].filter((each) => each !== undefined);
  const lastStep = together(
    "configure" as const,
    on((status) => !status.configured || !isSettled(wanted, status)),
  ).map((step) => ({
    ...step,
    ...(dropped.length > 0 && { argument: "drop" }),
    ...(note.length > 0 && { note: note.join(", ") }),
  }));
  return [...stage("trust", trusting, trusts(wanted)), ...stage("sign", signing, signs(wanted[0] ?? "")), ...lastStep];
}

const certifiedMembers = (statuses: Statuses): CertifiedMember[] =>
  statuses.flatMap(([name, { authorities, unloaded }]) => (authorities ? [{ name, authorities, unloaded }] : []));

/**
 * Which members first come to trust all wanted authorities, and which then get a certificate of the first of these.
 * `last` says what is left for the step after that, and `dropped` names the authorities that go with it.
 */
function stagesOf(wanted: string[], members: CertifiedMember[]) {
  const [signer = ""] = wanted;
  const isSigned = ({ authorities }: CertifiedMember) => authorities[0] === signer;
  const lacksOne = ({ authorities }: CertifiedMember) => !wanted.every((name) => authorities.includes(name));
  const trusted = new Set(members.flatMap(({ authorities }) => authorities));
  const dropped = [...trusted].filter((name) => !wanted.includes(name));
  const allSigned = members.every(isSigned);
  const trusting = allSigned ? [] : members.filter((member) => member.unloaded || lacksOne(member));
  const signing = dropped.length === 0 ? [] : members.filter((member) => member.unloaded || !isSigned(member));
  const last = [
    trusting.length === 0 && members.some(lacksOne) && trusts(wanted),
    signing.length === 0 && !allSigned && signs(signer),
    dropped.length > 0 && `drops authority ${dropped.join(", ")}`,
  ].filter((each) => each !== false);
  const namesOf = (some: CertifiedMember[]) => some.map(({ name }) => name);
  return { trusting: namesOf(trusting), signing: namesOf(signing), dropped, last };
}

const stage = (argument: string, on: string[], note: string): Step<"configure">[] =>
  together("configure" as const, on).map((step) => ({ ...step, argument, note }));
const trusts = (wanted: string[]) =>
  wanted.length === 1 ? `trusts authority ${wanted[0]}` : `trusts authorities ${wanted.join(", ")}`;
const signs = (signer: string) => `certificates by authority ${signer}`;

/**
 * What the state keeps of a member's sight. Where a cluster names no authorities, theirs are left out: states that were
 * stored before authorities had names have none either.
 */
export function kept<Status extends object>(status: Status): Status {
  const { authorities, unloaded, configured } = status as Certified & { configured?: boolean };
  if (!configured || unloaded || authorities?.join() !== defaultAuthorities.join()) return status;
  const { authorities: _, ...rest } = status as Certified;
  return rest as Status;
}

/**
 * Adds the authorities that `kept` left out. Where nothing is remembered of a member, it is taken to have those that
 * were wanted then.
 */
export function recalled<Status extends object>(status: Status, memory: object | undefined, was: string[]): Status {
  if ((status as Certified).authorities !== undefined || !(status as { configured?: boolean }).configured)
    return status;
  return { ...status, authorities: memory !== undefined && "configured" in memory ? defaultAuthorities : was };
}
