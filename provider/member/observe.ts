import { certificatesLoadedCondition } from "../guest/certificates";
import { startGuardPath } from "../guest/guard";
import type { Guest } from "../guest/guest";
import { printInstalledVersionScript, parseMajorVersion, listUnheldPackagesScript } from "../guest/packages";
import { isVolumeReady, observeDataVolume, observeDataVolumeOnceAttached, type VolumeMarker } from "../guest/volume";
import type { Member } from "../planning/spec";
import { softwareOf } from "../planning/versions";
import { defaultAuthorities, type CertificateStatus } from "../security/authorities";
import { certificateStatusOf } from "../security/bundle";
import type { RunContext } from "./runContext";
import { matchesMajorVersion } from "./versions";

/** The status of a member whose volume is not attached or belongs to something else. Observation stops there. */
export interface UnusableVolumeStatus {
  is: "unreachable" | "foreign";
  why: string;
}

/** The markers on a member's volume, and the output of the commands that ran in the volume's root directory. */
export interface ObservedVolume {
  marks: VolumeMarker & { mounted: boolean; writtenBy?: string };
  answer: string;
}

/**
 * Observes a member's volume and runs the shell commands in `below` to inspect the data on it. `server` describes the
 * running database server, and is omitted if it is down. Throws if the server is running on a foreign volume, because
 * no safe plan exists for that state.
 */
export async function observeMemberVolume(
  guest: Guest,
  { spec, passive }: RunContext,
  member: Member,
  { below, server }: { below: string; server?: string },
): Promise<ObservedVolume | UnusableVolumeStatus> {
  const observeVolumeOf = passive ? observeDataVolume : observeDataVolumeOnceAttached;
  const [volume, answer] = await observeVolumeOf(guest, spec.owner, member, below);
  const { disk, why, hasHadData, left, chosenOver, held, writtenBy } = volume;
  if (disk === "absent") return { is: "unreachable", why: `its volume ${member.volume} is not attached` };
  if (disk === "foreign" && server === undefined) return { is: "foreign", why: why ?? "unknown" };
  if (disk === "foreign") throw new Error(`${server}, but its volume is not recognized as this member's: ${why}`);
  const marks = {
    // If a run was interrupted between mounting and marking, the mount step runs again. Data on an unmarked volume
    // belong to no cluster.
    mounted: isVolumeReady(volume, spec.volumeSizes?.[member.name]),
    hasHadData,
    left,
    ...(chosenOver && { chosenOver }),
    ...(held && { held }),
    ...(writtenBy && { writtenBy }),
  };
  return { marks, answer };
}

/** Returns shell commands that print the installed server version, and whether the unit's start guard is installed. */
export const printServerVersionAndGuardScript = (
  server: string,
): string => `echo "version=$(${printInstalledVersionScript(server)} || true)"
[ ! -e ${startGuardPath} ] || echo guarded=yes`;

/** Returns a shell command that prints the first of these packages that apt does not hold, if there is one. */
export const printUnheldPackageScript = (families: string[]): string =>
  `echo "unheld=$(${listUnheldPackagesScript(families)} | head -n 1)"`;

/**
 * Returns shell commands that print a member's CA bundle and the checksum of the bundle that its server has loaded. The
 * checksum is recorded in the options file, in a comment that begins with `title`. The commands print `keyless` if the
 * member's own key or certificate is missing, in which case the member counts as not configured.
 */
export const printCertificatesScript = (folder: string, optionsFile: string, title: string): string =>
  `echo "bundle=$(base64 -w 0 ${folder}/ca.pem 2>/dev/null)"
[ -s ${folder}/server.key ] && [ -s ${folder}/server.pem ] || echo keyless=yes
! ${certificatesLoadedCondition(folder)} || echo "record=$(sed -n 's/^# ${title} //p' ${optionsFile} 2>/dev/null)"`;

type ScriptOutput = Record<string, string | undefined>;

/** Parses the output of the package commands above. `missing` lists the packages that are not fully installed. */
export const parsePackageStatus = (
  { version = "", guarded, unheld: unheldPackage = "" }: ScriptOutput,
  missing: string[],
  { spec }: RunContext,
): { installed: boolean; version?: string; unheld?: true } => ({
  installed: missing.length === 0 && matchesMajorVersion(softwareOf(spec.options), version) && guarded === "yes",
  ...(version !== "" && { version: parseMajorVersion(version) }),
  ...(unheldPackage !== "" && { unheld: true as const }),
});

/** Parses the output of `printCertificatesScript` into a member's certificate status. */
export const parseCertificateStatus = (
  { bundle = "", record, dropped }: ScriptOutput,
  { spec, authority }: RunContext,
): CertificateStatus =>
  certificateStatusOf(spec.authorities ?? defaultAuthorities, authority, {
    bundle: Buffer.from(bundle, "base64").toString(),
    record,
    dropped,
  });
