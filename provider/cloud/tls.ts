import { existsSync, readdirSync, readFileSync, statSync } from "node:fs";
import { homedir } from "node:os";
import { join } from "node:path";
import type { Environment } from "./settings";

/** TLS options for verifying the cloud and for client certificates. The names match Node's TLS options. */
export interface TlsOptions {
  /** The trusted CA certificates, in PEM. Defaults to Node's built-in list. */
  ca?: string;
  cert?: string;
  key?: string;
  rejectUnauthorized: boolean;
  /** Whether an intermediate certificate in `ca` is trusted without its root. */
  allowPartialTrustChain: boolean;
}

/**
 * Loads the TLS options of a login. Each value is either a file path or PEM content. A client certificate and its key
 * are ignored unless both are given.
 */
export function loadTlsOptions(
  { ca, cert, key, insecure }: { ca?: string; cert?: string; key?: string; insecure: boolean },
  environment: Environment,
): TlsOptions {
  const pem = (pathOrPem: string, label: string, name: string) => readPem(pathOrPem, label, name, environment);
  return {
    ca: ca ? pem(ca, "CERTIFICATE", "cacert (OS_CACERT)") : readSystemCaBundle(environment),
    ...(cert &&
      key && { cert: pem(cert, "CERTIFICATE", "cert (OS_CERT)"), key: pem(key, "PRIVATE KEY", "key (OS_KEY)") }),
    rejectUnauthorized: !insecure,
    allowPartialTrustChain: true,
  };
}

/** Returns PEM content, given directly or as a file path. The error does not quote the value, which may be a key. */
function readPem(pathOrPem: string, label: string, name: string, { HOME }: Environment): string {
  const path = pathOrPem.replace(/^~(?=\/|$)/, HOME || homedir());
  const text = existsSync(path) ? readFileSync(path, "utf8") : pathOrPem;
  if (!text.includes(`${label}-----`))
    throw new Error(
      `${name} must be a PEM ${label}, or the path of a file that contains one on the machine where \`pulumi\` runs`,
    );
  return text;
}

/** The paths at which Linux distributions keep the system CA bundle. Only the first file that exists is read. */
const caBundleFiles = [
  "/etc/ssl/certs/ca-certificates.crt",
  "/etc/pki/tls/certs/ca-bundle.crt",
  "/etc/ssl/ca-bundle.pem",
  "/etc/pki/tls/cacert.pem",
  "/etc/pki/ca-trust/extracted/pem/tls-ca-bundle.pem",
  "/etc/ssl/cert.pem",
];
const caDirectories = ["/etc/ssl/certs", "/etc/pki/tls/certs"];

/**
 * Returns the CA certificates that this Linux machine trusts. They may include corporate CAs, which Node's built-in
 * list lacks. Returns undefined on other operating systems, so that Node's list is used.
 */
function readSystemCaBundle({ SSL_CERT_FILE, SSL_CERT_DIR }: Environment): string | undefined {
  if (process.platform !== "linux") return undefined;
  const isFile = (path: string) => statSync(path, { throwIfNoEntry: false })?.isFile() === true;
  const file = (SSL_CERT_FILE ? [SSL_CERT_FILE] : caBundleFiles).find(isFile);
  const directoryEntries = (SSL_CERT_DIR ? SSL_CERT_DIR.split(":") : caDirectories)
    .filter((folder) => existsSync(folder))
    .flatMap((folder) => readdirSync(folder).map((name) => join(folder, name)));
  const paths = [file, ...directoryEntries.filter(isFile)].filter((path) => path !== undefined);
  const contents = paths.map((path) => readFileSync(path, "utf8"));
  const certificates = new Set(
    contents.flatMap((text) => text.match(/-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----/g) ?? []),
  );
  return certificates.size > 0 ? [...certificates].join("\n") : undefined;
}
