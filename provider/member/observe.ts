import { areRead } from "../guest/certificates";
import { guard } from "../guest/guard";
import type { Guest } from "../guest/guest";
import { installedVersion, majorOf, unheld } from "../guest/packages";
import { isReady, lookAtVolume, lookOnceAttached, type Mark } from "../guest/volume";
import type { Member } from "../planning/spec";
import { softwareOf } from "../planning/versions";
import { defaultAuthorities, type Certified } from "../security/authorities";
import { certified } from "../security/bundle";
import type { RunContext } from "./runContext";
import { isVersion } from "./versions";

/** A member that is not looked at any further: its volume is not there, or is another's. */
export interface Unseen {
  is: "unreachable" | "foreign";
  why: string;
}

/** What a member's volume shows: the marks on it, and what `below` printed in its root. */
export interface OwnVolume {
  marks: Mark & { mounted: boolean; writtenBy?: string };
  answer: string;
}

/**
 * Looks at a member's volume. `below` are commands that look at the data there. `server` says in words how a server is
 * that runs, and is left out where it is down: one that runs on another's volume is no state to plan from.
 */
export async function lookAtOwnVolume(
  guest: Guest,
  { spec, passive }: RunContext,
  member: Member,
  { below, server }: { below: string; server?: string },
): Promise<OwnVolume | Unseen> {
  const look = passive ? lookAtVolume : lookOnceAttached;
  const [volume, answer] = await look(guest, spec.owner, member, below);
  const { disk, why, hasHadData, left, chosenOver, held, writtenBy } = volume;
  if (disk === "absent") return { is: "unreachable", why: `its volume ${member.volume} is not attached` };
  if (disk === "foreign" && server === undefined) return { is: "foreign", why: why ?? "unknown" };
  if (disk === "foreign") throw new Error(`${server}, and its volume is not ours: ${why}`);
  const marks = {
    // A cut between mounting and marking is mended by mounting again: what an unmarked volume holds is nobody's.
    mounted: isReady(volume, spec.volumeSizes?.[member.name]),
    hasHadData,
    left,
    ...(chosenOver && { chosenOver }),
    ...(held && { held }),
    ...(writtenBy && { writtenBy }),
  };
  return { marks, answer };
}

/** Commands that say which version of a server is installed, and whether its unit is guarded. */
export const tellInstalled = (server: string): string => `echo "version=$(${installedVersion(server)} || true)"
[ ! -e ${guard} ] || echo guarded=yes`;

/** A command that names one of the packages which anybody may upgrade. */
export const tellUnheld = (families: string[]): string => `echo "unheld=$(${unheld(families)} | head -n 1)"`;

/**
 * Commands that print the certificates which a member trusts, and the sum of those that its server has taken: that
 * stands in its options file, in a comment that begins with `title`. They print `keyless` where its own key or
 * certificate is gone: such a member is not configured.
 */
export const tellCertificates = (folder: string, optionsFile: string, title: string): string =>
  `echo "bundle=$(base64 -w 0 ${folder}/ca.pem 2>/dev/null)"
[ -s ${folder}/server.key ] && [ -s ${folder}/server.pem ] || echo keyless=yes
! ${areRead(folder)} || echo "record=$(sed -n 's/^# ${title} //p' ${optionsFile} 2>/dev/null)"`;

type Answers = Record<string, string | undefined>;

/** What those commands said of a member's packages. `missing` are those that are not wholly installed. */
export const packagesIn = (
  { version = "", guarded, unheld: loose = "" }: Answers,
  missing: string[],
  { spec }: RunContext,
): { installed: boolean; version?: string; unheld?: true } => ({
  installed: missing.length === 0 && isVersion(softwareOf(spec.options), version) && guarded === "yes",
  ...(version !== "" && { version: majorOf(version) }),
  ...(loose !== "" && { unheld: true as const }),
});

/** What those commands said of a member's certificates. */
export const certificatesIn = ({ bundle = "", record, dropped }: Answers, { spec, authority }: RunContext): Certified =>
  certified(spec.authorities ?? defaultAuthorities, authority, {
    bundle: Buffer.from(bundle, "base64").toString(),
    record,
    dropped,
  });
