import { createHash, X509Certificate } from "node:crypto";
import { nameForOrphanedCa, type CertificateStatus } from "./authorities";
import type { CertificateAuthority } from "../document/inputs";

/** Returns a cluster's CAs as a list. The CA that signs certificates comes first, then those that are only trusted. */
export const listAuthorities = ({ trusted = [], ...signer }: CertificateAuthority): CertificateAuthority[] => [
  signer,
  ...trusted,
];

/** Combines a list of CAs into one `CertificateAuthority`, in which the first signs and the others are only trusted. */
export const combineAuthorities = ([signer, ...trusted]: CertificateAuthority[]): CertificateAuthority => ({
  ...signer!,
  ...(trusted.length > 0 && { trusted }),
});

/** Returns a PEM bundle of all the cluster's CA certificates. Members and clients use it to verify TLS peers. */
export const trustBundleOf = ({
  certificate,
  trusted = [],
}: Pick<CertificateAuthority, "certificate" | "trusted">): string =>
  [certificate, ...trusted.map((other) => other.certificate)]
    .map((text, index, all) => (index < all.length - 1 ? `${text.trimEnd()}\n` : text))
    .join("");

/** Splits a PEM bundle into its certificates. */
export const splitCertificates = (text: string): string[] =>
  text.match(/-----BEGIN CERTIFICATE-----[^-]*-----END CERTIFICATE-----/g) ?? [];

export const isSameCertificate = (one: string, other: string): boolean => one.trim() === other.trim();

/**
 * Returns the name of a CA that a member trusts but Pulumi's state lacks. The name comes from the certificate's
 * subject. If `names` already contains it, the CA is left over from an interrupted run, and is renamed with
 * `nameForOrphanedCa`.
 */
function nameFromSubject(pem: string, names: string[]): string {
  const [, name = "1"] = /^CN=\S+ authority(?: (\S+))?$/m.exec(new X509Certificate(pem).subject) ?? [];
  return names.includes(name) ? nameForOrphanedCa(name) : name;
}

/**
 * Determines which CAs a member trusts, and whether its database must reload or restart. It uses these values from the
 * member:
 * - `bundle`: the contents of its CA file.
 * - `record`: the checksum of the CA file that the database last loaded.
 * - `dropped`: the checksums of removed CAs that the running database still trusts.
 */
export function certificateStatusOf(
  names: string[],
  authority: CertificateAuthority,
  { bundle: text = "", record, dropped = "" }: { bundle?: string; record?: string; dropped?: string },
): CertificateStatus {
  if (text === "") return {};
  const known = listAuthorities(authority);
  const authorityName = (pem: string): string =>
    names[known.findIndex(({ certificate }) => isSameCertificate(certificate, pem))] ?? nameFromSubject(pem, names);
  const trusted = known.map(({ certificate }) => certificateChecksum(certificate));
  return {
    authorities: splitCertificates(text).map(authorityName),
    ...(record !== sha256(text) && { unloaded: true as const }),
    ...(dropped.split(" ").some((checksum) => checksum !== "" && !trusted.includes(checksum)) && {
      remembers: true as const,
    }),
  };
}

const sha256 = (text: string): string => createHash("sha256").update(text).digest("hex");
export const certificateChecksum = (certificate: string): string => sha256(certificate.trim());

/**
 * Returns the CAs to install on a member at one stage of a CA rotation:
 * - `trust`: the member's current CAs and the desired ones. The current signing CA stays first.
 * - `sign`: the same CAs, with the new signing CA first.
 * - Any other stage: only the desired CAs.
 *
 * A current CA that is no longer desired is returned without a private key. It stays trusted during the first two
 * stages, because other members may still present its certificates.
 */
export function authoritiesForRotationStage(
  stage: string | undefined,
  desired: CertificateAuthority,
  currentBundle: string,
): CertificateAuthority {
  if (stage !== "trust" && stage !== "sign") return desired;
  const known = listAuthorities(desired);
  const findIn = (authorities: CertificateAuthority[], pem: string) =>
    authorities.find(({ certificate }) => isSameCertificate(certificate, pem));
  const current = splitCertificates(currentBundle).map(
    (pem) => findIn(known, pem) ?? { certificate: `${pem}\n`, key: "" },
  );
  const [first, second] = stage === "trust" ? [current, known] : [known.slice(0, 1), [...current, ...known]];
  return combineAuthorities(second.reduce((all, one) => (findIn(all, one.certificate) ? all : [...all, one]), first));
}
