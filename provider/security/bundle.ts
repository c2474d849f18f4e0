import { createHash, X509Certificate } from "node:crypto";
import { orphanedAuthorityName, type CertificateStatus } from "./authorities";
import type { Authority } from "../document/inputs";

/** Returns a cluster's CAs as a list, in the order of `authorities`. All are trusted, and the first signs. */
export const listAuthorities = ({ trusted = [], ...signer }: Authority): Authority[] => [signer, ...trusted];

/** Combines a list of CAs into one `Authority`, in which the first signs and the others are only trusted. */
export const combineAuthorities = ([signer, ...trusted]: Authority[]): Authority => ({
  ...signer!,
  ...(trusted.length > 0 && { trusted }),
});

/** Returns the PEM bundle of CA certificates with which members and clients verify members. */
export const trustBundleOf = ({ certificate, trusted = [] }: Pick<Authority, "certificate" | "trusted">): string =>
  [certificate, ...trusted.map((other) => other.certificate)]
    .map((text, index, all) => (index < all.length - 1 ? `${text.trimEnd()}\n` : text))
    .join("");

/** Splits a PEM bundle into its certificates. */
export const splitCertificates = (text: string): string[] =>
  text.match(/-----BEGIN CERTIFICATE-----[^-]*-----END CERTIFICATE-----/g) ?? [];

export const isSameCertificate = (one: string, other: string): boolean => one.trim() === other.trim();

/**
 * Returns the name in the subject of a CA that this run does not know. If a desired CA has the same name, this one was
 * left by an interrupted run and is named as such.
 */
function nameFromSubject(pem: string, names: string[]): string {
  const [, name = "1"] = /^CN=\S+ authority(?: (\S+))?$/m.exec(new X509Certificate(pem).subject) ?? [];
  return names.includes(name) ? orphanedAuthorityName(name) : name;
}

/**
 * Builds a member's certificate status from its CA bundle, the checksum of the bundle that its server has loaded
 * (`record`), and the checksums of removed CAs that the server still trusts (`dropped`).
 */
export function certificateStatusOf(
  names: string[],
  authority: Authority,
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
 * Returns the CAs that a member has after a rotation stage, given the desired CAs and its current bundle. A CA in the
 * bundle that this run does not know has no key. It signs nothing, and stays trusted while other members may still
 * present its certificates.
 */
export function authoritiesAfterStage(stage: string | undefined, desired: Authority, currentBundle: string): Authority {
  if (stage !== "trust" && stage !== "sign") return desired;
  const known = listAuthorities(desired);
  const findIn = (authorities: Authority[], pem: string) =>
    authorities.find(({ certificate }) => isSameCertificate(certificate, pem));
  const current = splitCertificates(currentBundle).map(
    (pem) => findIn(known, pem) ?? { certificate: `${pem}\n`, key: "" },
  );
  const [first, second] = stage === "trust" ? [current, known] : [known.slice(0, 1), [...current, ...known]];
  return combineAuthorities(second.reduce((all, one) => (findIn(all, one.certificate) ? all : [...all, one]), first));
}
