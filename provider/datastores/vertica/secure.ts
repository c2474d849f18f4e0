import { randomBytes } from "node:crypto";
import { openClosedPort } from "../../guest/closedPort";
import type { Guest } from "../../guest/guest";
import { trustBundleOf, listAuthorities, certificateChecksum } from "../../security/bundle";
import { newSharedLeafCertificate } from "../../security/certificates";
import { findRespondingNode } from "./gates";
import { connectToMembers } from "./hosts";
import { secretDigest, readVolumeMetadata, writeMetadataToAllVolumes } from "./volumeNotes";
import { adminUser, type VerticaContext } from "./layout";
import { runQueries, executeStatements, sqlLiteral } from "./vsql";

export const securityQueries = {
  tls: "SELECT lower(name), certificate, ca_certificate, mode FROM tls_configurations",
  certificates: "SELECT name, expiration_date FROM certificates WHERE name LIKE 'datastores%'",
  keys: "SELECT name FROM cryptographic_keys WHERE name LIKE 'datastores%'",
  records: "SELECT auth_name FROM client_auth",
};
type SecurityRows = Record<keyof typeof securityQueries, string[][]>;

/**
 * The client authentication records, by name. A local `dbadmin` login needs no password. Vertica's tools accept a
 * password only as a command-line argument, where other processes could read it.
 */
const authenticationRecords = {
  datastores_local: { method: "'trust' LOCAL", to: adminUser },
  datastores_tls: { method: "'hash' HOST TLS '0.0.0.0/0'", to: "public" },
  datastores_tls6: { method: "'hash' HOST TLS '::/0'", to: "public" },
  datastores_plain: { method: "'reject' HOST NO TLS '0.0.0.0/0'", to: "public" },
  datastores_plain6: { method: "'reject' HOST NO TLS '::/0'", to: "public" },
};

/** The TLS mode for client connections (`server`) and for connections between nodes (`data_channel`). */
const tlsModes = { server: "ENABLE", data_channel: "VERIFY_CA" };
const yearMilliseconds = 365 * 24 * 60 * 60 * 1000;

/**
 * Returns the name prefix of the database's TLS certificate. The prefix contains a hash of the trusted CAs and the
 * members' addresses, so an outdated certificate can be recognised by its name.
 */
const certificatePrefix = ({ authority, spec }: VerticaContext): string =>
  `datastores_${certificateChecksum(trustBundleOf(authority) + spec.members.map(({ address }) => address).join()).slice(0, 12)}_`;

/** Checks whether client and internode TLS both use the desired certificate, with at least a year of validity left. */
function hasDesiredCertificate(cluster: VerticaContext, { tls, certificates }: SecurityRows): boolean {
  const isValidForAYear = (name: string) =>
    certificates.some(
      ([other, expiry = ""]) => other === name && Date.parse(expiry.slice(0, 10)) > Date.now() + yearMilliseconds,
    );
  return Object.entries(tlsModes).every(([tlsName, desiredMode]) =>
    tls.some(
      ([name, certificate = "", , mode]) =>
        name === tlsName &&
        mode === desiredMode &&
        certificate.startsWith(certificatePrefix(cluster)) &&
        isValidForAYear(certificate),
    ),
  );
}

/** Returns whether the password, the authentication records and the certificate are up to date. */
export async function areSecuritySettingsApplied(
  cluster: VerticaContext,
  guest: Guest,
  rows: SecurityRows,
): Promise<boolean> {
  const hasRecords = Object.keys(authenticationRecords).every((name) => rows.records.flat().includes(name));
  return (
    hasRecords &&
    hasDesiredCertificate(cluster, rows) &&
    (await readVolumeMetadata(guest, "password")) === secretDigest(cluster, cluster.passwords[0])
  );
}

/** Sets the database's certificate, its authentication records and its password. Then it lets clients in. */
export async function applySecuritySettings(cluster: VerticaContext): Promise<void> {
  const { guest } = await findRespondingNode(cluster);
  const rows = await runQueries(guest, securityQueries);
  if (!hasDesiredCertificate(cluster, rows)) await executeStatements(guest, await certificateStatements(cluster, rows));
  const [password] = cluster.passwords;
  const digest = secretDigest(cluster, password);
  const isPasswordSet = (await readVolumeMetadata(guest, "password")) === digest;
  // Clear the note first, so that an interrupted run does not leave the digest of a password that was replaced.
  if (!isPasswordSet) await writeMetadataToAllVolumes(cluster, "password", "");
  const missing = Object.entries(authenticationRecords).filter(([name]) => !rows.records.flat().includes(name));
  await executeStatements(guest, [
    ...missing.map(([name, { method }]) => `CREATE AUTHENTICATION ${name} METHOD ${method}`),
    ...Object.entries(authenticationRecords).map(([name, { to }]) => `GRANT AUTHENTICATION ${name} TO ${to}`),
    "ALTER AUTHENTICATION datastores_local PRIORITY 1000",
  ]);
  if (!isPasswordSet) await executeStatements(guest, [`ALTER USER ${adminUser} IDENTIFIED BY ${sqlLiteral(password)}`]);
  await Promise.all((await connectToMembers(cluster)).map(openClosedPort));
  await writeMetadataToAllVolumes(cluster, "password", digest);
}

/**
 * Returns the SQL statements that switch all nodes to a new certificate. Vertica uses one certificate for all nodes and
 * accepts only RSA keys.
 */
async function certificateStatements(
  cluster: VerticaContext,
  { tls, certificates, keys }: SecurityRows,
): Promise<string[]> {
  const { authority, spec } = cluster;
  const leaf = await newSharedLeafCertificate(authority, spec.owner.cluster, spec.members);
  const name = certificatePrefix(cluster) + randomBytes(4).toString("hex");
  const authorities = listAuthorities(authority).map(
    ({ certificate }) => [`datastores_ca_${certificateChecksum(certificate).slice(0, 12)}`, certificate] as const,
  );
  const trusted = authorities.map(([objectName]) => objectName);
  const existing = certificates.map(([objectName]) => objectName!);
  const inUse = tls.find(([tlsName]) => tlsName === "data_channel")?.[2]?.match(/datastores_ca_\w+/g) ?? [];
  const added = trusted.filter((objectName) => !inUse.some((other) => other === objectName));
  const addCaClause = added.length > 0 ? ` ADD CA CERTIFICATES ${added.join(", ")}` : "";
  const isObsolete = (objectName: string) => !trusted.some((other) => other === objectName);
  return [
    ...authorities
      .filter(([objectName]) => !existing.includes(objectName))
      .map(([objectName, text]) => `CREATE CA CERTIFICATE ${objectName} AS ${sqlLiteral(text)}`),
    `CREATE KEY ${name} TYPE 'RSA' AS ${sqlLiteral(leaf.key)}`,
    `CREATE CERTIFICATE ${name} AS ${sqlLiteral(leaf.certificate)} SIGNED BY ${trusted[0]} KEY ${name}`,
    `ALTER TLS CONFIGURATION data_channel CERTIFICATE ${name}${addCaClause} TLSMODE '${tlsModes.data_channel}'`,
    ...inUse
      .filter(isObsolete)
      .map((objectName) => `ALTER TLS CONFIGURATION data_channel REMOVE CA CERTIFICATES ${objectName}`),
    `ALTER TLS CONFIGURATION server CERTIFICATE ${name} TLSMODE '${tlsModes.server}'`,
    ...keys.map(([objectName]) => `DROP KEY IF EXISTS ${objectName} CASCADE`),
    ...existing.filter(isObsolete).map((objectName) => `DROP CERTIFICATE IF EXISTS ${objectName} CASCADE`),
  ];
}
