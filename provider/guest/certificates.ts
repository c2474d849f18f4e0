import { authoritiesForRotationStage, trustBundleOf, listAuthorities } from "../security/bundle";
import { isValidLeafCertificate, newLeafCertificate } from "../security/certificates";
import type { CertificateAuthority } from "../document/inputs";
import type { Member } from "../planning/spec";
import { waitUntil } from "../waiting";
import type { Guest } from "./guest";
import { sh } from "./shell";

/** Timeout for a server to present a new certificate after a TLS reload. */
const reloadTimeoutSeconds = 60;

/** A member, with the further names and addresses under which clients reach it. */
type CertifiedMember = Member & { aliases?: string[] };

/** The directory and ownership of a member's certificate files. */
interface CertificateLocation {
  folder: string;
  /** `user:group` of the private key file. Only this user, which runs the database server, may read the key. */
  owner: string;
  /** `user:group` of the world-readable certificate files. */
  shared?: string;
}

/**
 * Returns the path of a flag file that exists while a certificate reload is pending. The file is created just before
 * the CA bundle changes, and removed after the server has reloaded.
 *
 * The server's options file also records which CAs are loaded, but interrupted runs can leave that record out of date.
 * It may then match the bundle on disk although the server still uses another bundle.
 */
const reloadPendingFile = (folder: string): string => `${folder}/unread`;

/** Returns a shell condition that is true if the server has no certificate reload pending. */
export const certificatesLoadedShellCondition = (folder: string): string => sh`[ ! -e ${reloadPendingFile(folder)} ]`;

/**
 * Clears the flag that marks a certificate reload as pending. Call this only after the server has reloaded its
 * certificates, and its options file records the loaded CAs.
 */
export const markCertificatesLoaded = (guest: Guest, folder: string): Promise<string> =>
  guest.run(sh`rm -f ${reloadPendingFile(folder)}`);

/** Returns the PEM bundle of the CAs that a member trusts, or an empty string if it has none yet. */
export const readCaBundle = (guest: Guest, { folder }: Pick<CertificateLocation, "folder">): Promise<string> =>
  guest.probe(sh`cat ${folder}/ca.pem 2>/dev/null || true`);

/**
 * Writes a member's CA bundle, and issues a new server certificate if the current one is not valid. `step` names the
 * phase of a CA rotation.
 *
 * The database server does not use the new files yet. The caller must make it reload them, then record the loaded CAs
 * in its options file, and finally call `markCertificatesLoaded`.
 */
export async function writeCertificates(
  guest: Guest,
  member: CertifiedMember,
  { wanted, step }: { wanted: CertificateAuthority; step: string | undefined },
  { folder, owner, shared }: CertificateLocation,
): Promise<{ authority: CertificateAuthority; isNewCertificate: boolean }> {
  const currentBundle = await readCaBundle(guest, { folder });
  const authority = authoritiesForRotationStage(step, wanted, currentBundle);
  if (currentBundle !== trustBundleOf(authority)) await guest.write(reloadPendingFile(folder), "");
  await guest.write(`${folder}/ca.pem`, trustBundleOf(authority), { owner: shared });
  const signer = authority.key === "" ? wanted : authority;
  return {
    authority,
    isNewCertificate: await renewCertificate(guest, member, { authority, signer }, { folder, owner, shared }),
  };
}

/**
 * Issues a new server certificate, unless the present one is from `authority` and has the member's names. Returns
 * whether it did.
 */
export async function renewCertificate(
  guest: Guest,
  { name, address, aliases = [] }: CertifiedMember,
  { authority, signer = authority }: { authority: CertificateAuthority; signer?: CertificateAuthority },
  { folder, owner, shared }: CertificateLocation,
): Promise<boolean> {
  const current = await guest.probe(sh`[ -s ${folder}/server.key ] && cat ${folder}/server.pem 2>/dev/null || true`);
  if (await isValidLeafCertificate(current, authority, name, address, ...aliases)) return false;
  const leaf = await newLeafCertificate(signer, name, address, aliases);
  // Remove the old certificate first, so that an interrupted run never leaves it next to the new key.
  await guest.run(sh`rm -f ${folder}/server.pem`);
  await guest.write(`${folder}/server.key`, leaf.key, { mode: "600", owner });
  await guest.write(`${folder}/server.pem`, leaf.certificate, { owner: shared });
  return true;
}

/**
 * Waits until each endpoint of the server presents a certificate that was issued by the current signing CA.
 *
 * The check connects with the member's own certificate, because the server may require a client certificate.
 */
export async function waitUntilCertificateIsServed(
  guest: Guest,
  authority: CertificateAuthority,
  endpoints: string[],
  { folder }: Pick<CertificateLocation, "folder">,
): Promise<void> {
  const [signer] = listAuthorities(authority);
  for (const endpoint of endpoints) {
    const connectCommand = sh`timeout 10 openssl s_client ${endpoint.split(" ")} -cert ${folder}/server.pem -key ${folder}/server.key -verify_return_error -CAfile /dev/stdin 2>&1 || true`;
    await waitUntil(
      `${guest.name} to present its new certificate (${endpoint})`,
      { seconds: reloadTimeoutSeconds, every: 1000, log: guest.log },
      async () => parseVerification(await guest.probe(connectCommand, signer!.certificate)),
    );
  }
}

/** Returns true if `openssl s_client` accepted the server's certificate, or else the error that it printed. */
function parseVerification(output: string): true | string {
  if (/^Verif(ication: OK|y return code: 0 )/m.test(output)) return true;
  return /(verify error|error|errno).*/i.exec(output)?.[0] ?? "no certificate";
}
