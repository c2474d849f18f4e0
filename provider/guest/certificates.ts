import { afterStep, bundle, each } from "../security/bundle";
import { isLeaf, newLeaf } from "../security/certificates";
import type { Authority } from "../document/inputs";
import type { Member } from "../planning/spec";
import { eventually } from "../eventually";
import type { Guest } from "./guest";
import { sh } from "./shell";

/** Seconds that a server may take to show a certificate after it was told to read it. */
const showSeconds = 60;

/** Where a member's certificates lie, and whose files they are. */
interface Place {
  folder: string;
  /** User and group of the key's file: those of the server, which alone may read it. */
  owner: string;
  /** User and group of the files that anybody may read. */
  shared?: string;
}

/**
 * An empty file that lies beside a member's certificates from before they change until its server has read them. The
 * options file does not tell this: after two runs that were cut it may name certificates that lie there again.
 */
const unread = (folder: string): string => `${folder}/unread`;

/** A shell condition: the server has read the certificates that the options file names. */
export const areRead = (folder: string): string => sh`[ ! -e ${unread(folder)} ]`;

/** Notes that a server has read its certificates. Called once the options file names them. */
export const noteRead = (guest: Guest, folder: string): Promise<string> => guest.run(sh`rm -f ${unread(folder)}`);

/** The authorities that a member trusts now, as one PEM text; empty where it has none yet. */
export const presentBundle = (guest: Guest, { folder }: Pick<Place, "folder">): Promise<string> =>
  guest.probe(sh`cat ${folder}/ca.pem 2>/dev/null || true`);

/**
 * Writes the certificates that a member has after a step. The authorities that it trusts come first; the options file
 * does not name them until its server has read all. The old certificate is removed before the key changes: a run that is
 * cut between them must not leave a certificate and a key that do not belong together. `step` says which part of a
 * rotation this is.
 */
export async function writeCertificates(
  guest: Guest,
  member: Member,
  { wanted, step }: { wanted: Authority; step: string | undefined },
  { folder, owner, shared }: Place,
): Promise<{ authority: Authority; anew: boolean }> {
  const before = await presentBundle(guest, { folder });
  const authority = afterStep(step, wanted, before);
  if (before !== bundle(authority)) await guest.write(unread(folder), "");
  await guest.write(`${folder}/ca.pem`, bundle(authority), { owner: shared });
  const present = await guest.probe(sh`[ -s ${folder}/server.key ] && cat ${folder}/server.pem 2>/dev/null || true`);
  const anew = !(await isLeaf(present, authority, member.name, member.address));
  if (anew) {
    const leaf = await newLeaf(authority.key === "" ? wanted : authority, member.name, member.address);
    await guest.run(sh`rm -f ${folder}/server.pem`);
    await guest.write(`${folder}/server.key`, leaf.key, { mode: "600", owner });
    await guest.write(`${folder}/server.pem`, leaf.certificate, { owner: shared });
  }
  return { authority, anew };
}

/**
 * Waits until a server shows a certificate that the first of the authorities has signed, at each of these ends.
 * `openssl` asks with the member's own certificate, for a server may talk only to those who have one of the cluster.
 */
export async function showsCertificate(
  guest: Guest,
  authority: Authority,
  ends: string[],
  { folder }: Pick<Place, "folder">,
): Promise<void> {
  const [signer] = each(authority);
  for (const end of ends) {
    const connect = sh`timeout 10 openssl s_client ${end.split(" ")} -cert ${folder}/server.pem -key ${folder}/server.key -verify_return_error -CAfile /dev/stdin 2>&1 || true`;
    await eventually(
      `${guest.name} to show its new certificate (${end})`,
      { seconds: showSeconds, every: 1000, log: guest.log },
      async () => verdictOf(await guest.probe(connect, signer!.certificate)),
    );
  }
}

/** Whether `openssl s_client` accepted the server's certificate; if not, why. */
function verdictOf(answer: string): true | string {
  if (/^Verif(ication: OK|y return code: 0 )/m.test(answer)) return true;
  return /(verify error|error|errno).*/i.exec(answer)?.[0] ?? "no certificate";
}
