import { certificatesLoadedShellCondition } from "../guest/certificates";
import { startGuardScriptPath } from "../guest/guard";
import type { Guest } from "../guest/guest";
import { printInstalledVersionScript, parseMajorVersion, listPackagesNotOnHoldScript } from "../guest/packages";
import { isVolumeReady, observeDataVolume, waitForAndObserveDataVolume, type VolumeMarker } from "../guest/volume";
import type { Member } from "../planning/spec";
import { vendorAndVersionOf } from "../planning/versions";
import { defaultCaNames, type CertificateStatus } from "../security/authorities";
import { certificateStatusOf } from "../security/bundle";
import type { RunContext } from "./runContext";
import { matchesMajorVersion } from "./versions";

/** The status of a member whose data volume is not attached, or is not recognized as that member's volume. */
export interface UnusableVolumeStatus {
  is: "unreachable" | "foreign";
  why: string;
}

/**
 * The state recorded on a member's volume (`marks`), and the output of the script that inspected its data (`answer`).
 */
export interface ObservedVolume {
  marks: VolumeMarker & { mounted: boolean; writtenBy?: string };
  answer: string;
}

/**
 * Inspects a member's volume and the data on it.
 * - `below` is a shell script that inspects the data. In it, `$root` is the volume's root directory.
 * - `server` is a phrase for error messages, such as "MongoDB is active". Omit it if the database is down.
 *
 * Throws if the database is running but the volume is not recognized as this member's, because no plan is safe then.
 */
export async function observeMemberVolume(
  guest: Guest,
  { spec, passive }: RunContext,
  member: Member,
  { below, server }: { below: string; server?: string },
): Promise<ObservedVolume | UnusableVolumeStatus> {
  const observeVolumeOf = passive ? observeDataVolume : waitForAndObserveDataVolume;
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

/** Returns shell commands that print the installed server version, and whether the start guard script exists. */
export const printInstallStatusScript = (
  server: string,
): string => `echo "version=$(${printInstalledVersionScript(server)} || true)"
[ ! -e ${startGuardScriptPath} ] || echo guarded=yes`;

/** Returns a shell command that prints the first installed database package that is not on hold (`apt-mark hold`). */
export const printPackageNotOnHoldScript = (families: string[]): string =>
  `echo "unheld=$(${listPackagesNotOnHoldScript(families)} | head -n 1)"`;

/**
 * Returns shell commands that print a member's certificate state as `key=value` lines:
 * - `bundle`: the CA bundle on disk, in base64.
 * - `record`: the checksum of the bundle that the server has loaded, from the line `# <title> …` in `optionsFile`.
 * - `keyless`: set if the member's own key or certificate is missing. The member then counts as not configured.
 */
export const printCertificateStatusScript = (folder: string, optionsFile: string, title: string): string =>
  `echo "bundle=$(base64 -w 0 ${folder}/ca.pem 2>/dev/null)"
[ -s ${folder}/server.key ] && [ -s ${folder}/server.pem ] || echo keyless=yes
! ${certificatesLoadedShellCondition(folder)} || echo "record=$(sed -n 's/^# ${title} //p' ${optionsFile} 2>/dev/null)"`;

type ScriptOutput = Record<string, string | undefined>;

/**
 * Parses the output of `printInstallStatusScript` and `printPackageNotOnHoldScript` into a member's package status.
 * `missing` lists the packages that are not fully installed.
 */
export const parsePackageStatus = (
  { version = "", guarded, unheld: unheldPackage = "" }: ScriptOutput,
  missing: string[],
  { spec }: RunContext,
): { installed: boolean; version?: string; unheld?: true } => ({
  installed:
    missing.length === 0 && matchesMajorVersion(vendorAndVersionOf(spec.options), version) && guarded === "yes",
  ...(version !== "" && { version: parseMajorVersion(version) }),
  ...(unheldPackage !== "" && { unheld: true as const }),
});

/** Parses the output of `printCertificateStatusScript` into a member's certificate status. */
export const parseCertificateStatus = (
  { bundle = "", record, dropped }: ScriptOutput,
  { spec, authority }: RunContext,
): CertificateStatus =>
  certificateStatusOf(spec.authorities ?? defaultCaNames, authority, {
    bundle: Buffer.from(bundle, "base64").toString(),
    record,
    dropped,
  });
