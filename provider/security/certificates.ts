import { createPrivateKey, KeyObject, randomBytes, webcrypto } from "node:crypto";
import { isIP } from "node:net";
import type { CertificateAuthority } from "../document/inputs";

/** Loads the X.509 library on first use, so that a preview without changes does not have to wait for it. */
async function loadX509(): Promise<typeof import("@peculiar/x509")> {
  await import("reflect-metadata");
  return import("@peculiar/x509");
}

const algorithm = { name: "ECDSA", namedCurve: "P-256", hash: "SHA-256" } as const;
const day = 24 * 60 * 60 * 1000;
const lifetime = 10 * 365 * day;
/** A member's certificate is reissued by the next run if it expires within this many milliseconds. */
const renewBefore = 365 * day;

const generateKeyPair = () =>
  webcrypto.subtle.generateKey(algorithm, true, ["sign", "verify"]) as Promise<webcrypto.CryptoKeyPair>;
const serialNumber = () => `00${randomBytes(15).toString("hex")}`;
const validityPeriod = () => ({ notBefore: new Date(Date.now() - day), notAfter: new Date(Date.now() + lifetime) });

const exportKey = (key: webcrypto.CryptoKey) => KeyObject.from(key).export({ type: "pkcs8", format: "pem" }) as string;
const importKey = (pem: string) =>
  webcrypto.subtle.importKey("pkcs8", createPrivateKey(pem).export({ type: "pkcs8", format: "der" }), algorithm, true, [
    "sign",
  ]) as Promise<webcrypto.CryptoKey>;

/**
 * Creates a self-signed CA for one cluster. `name` is its entry in the `authorities` argument. The CA's private key
 * stays encrypted in Pulumi's state, and is never sent to the members.
 */
export async function newAuthority(cluster: string, name = "1"): Promise<CertificateAuthority> {
  const x509 = await loadX509();
  const keys = await generateKeyPair();
  const title = name === "1" ? "authority" : `authority ${name}`;
  const certificate = await x509.X509CertificateGenerator.createSelfSigned({
    serialNumber: serialNumber(),
    name: `CN=${cluster} ${title}`,
    ...validityPeriod(),
    signingAlgorithm: algorithm,
    keys,
    extensions: [
      new x509.BasicConstraintsExtension(true, 0, true),
      new x509.KeyUsagesExtension(x509.KeyUsageFlags.keyCertSign | x509.KeyUsageFlags.cRLSign, true),
      await x509.SubjectKeyIdentifierExtension.create(keys.publicKey),
    ],
  });
  return { certificate: certificate.toString("pem"), key: exportKey(keys.privateKey) };
}

/** The name, address and further names or addresses of a member, which its certificate lists as subject alternative names. */
type MemberIdentity = Record<"name" | "address", string> & { aliases?: string[] };

/** Issues a member's certificate for server and client authentication, because members also connect to each other. */
export const newLeafCertificate = async (
  authority: CertificateAuthority,
  name: string,
  address: string,
  aliases?: string[],
) => issueLeaf(authority, name, [{ name, address, aliases }], await generateKeyPair());

/** Issues one RSA certificate that all members share, for a database that cannot use per-member ECDSA certificates. */
export async function newSharedLeafCertificate(
  authority: CertificateAuthority,
  cluster: string,
  members: MemberIdentity[],
) {
  const rsa = {
    name: "RSASSA-PKCS1-v1_5",
    modulusLength: 3072,
    publicExponent: new Uint8Array([1, 0, 1]),
    hash: "SHA-256",
  };
  return issueLeaf(authority, cluster, members, await webcrypto.subtle.generateKey(rsa, true, ["sign", "verify"]));
}

async function issueLeaf(
  authority: CertificateAuthority,
  name: string,
  members: MemberIdentity[],
  keys: webcrypto.CryptoKeyPair,
) {
  const x509 = await loadX509();
  const issuer = new x509.X509Certificate(authority.certificate);
  const certificate = await x509.X509CertificateGenerator.create({
    serialNumber: serialNumber(),
    subject: `CN=${name}`,
    issuer: issuer.subject,
    ...validityPeriod(),
    signingKey: await importKey(authority.key),
    publicKey: keys.publicKey,
    signingAlgorithm: algorithm,
    extensions: [
      new x509.BasicConstraintsExtension(false, undefined, true),
      new x509.ExtendedKeyUsageExtension([x509.ExtendedKeyUsage.serverAuth, x509.ExtendedKeyUsage.clientAuth]),
      new x509.SubjectAlternativeNameExtension([
        ...members.map((member) => ({ type: "dns" as const, value: member.name })),
        { type: "dns", value: "localhost" },
        ...members.map(({ address }) => ({ type: "ip" as const, value: address })),
        { type: "ip", value: "127.0.0.1" },
        ...members
          .flatMap(({ aliases = [] }) => aliases)
          .map((value) => ({ type: isIP(value) ? ("ip" as const) : ("dns" as const), value })),
      ]),
      await x509.AuthorityKeyIdentifierExtension.create(issuer),
    ],
  });
  return { certificate: certificate.toString("pem"), key: exportKey(keys.privateKey) };
}

/** Checks that `certificate` was signed by `authority`, has all `required` names and addresses, and is valid for at least another year. */
export async function isValidLeafCertificate(
  certificate: string,
  authority: CertificateAuthority,
  ...required: string[]
): Promise<boolean> {
  const x509 = await loadX509();
  try {
    const leaf = new x509.X509Certificate(certificate);
    const issuer = new x509.X509Certificate(authority.certificate);
    const names = leaf.getExtension(x509.SubjectAlternativeNameExtension)?.names.items.map(({ value }) => value) ?? [];
    return (
      required.every((name) => names.includes(name)) &&
      leaf.notAfter.getTime() - Date.now() > renewBefore &&
      (await leaf.verify({ publicKey: issuer.publicKey, signatureOnly: true }))
    );
  } catch {
    return false;
  }
}
