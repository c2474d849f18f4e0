import { scryptSync } from "node:crypto";
import type { Guest } from "../../guest/guest";
import { sh } from "../../guest/shell";
import { dataPath, type VerticaContext } from "./layout";

/**
 * The kinds of note stored on each volume. They record facts that Vertica does not report: the digests of the password
 * and the licence, and the names of the parameters that this package has set.
 */
type Note = "password" | "license" | "parameters";

const notePath = (note: Note): string => `${dataPath}/${note}.note`;

/** Returns a salted hash of a secret, which detects a change without revealing the secret. */
export const secretDigest = ({ spec }: VerticaContext, secret: string): string =>
  scryptSync(secret, JSON.stringify([spec.owner.project, spec.owner.stack, spec.owner.cluster]), 16).toString("hex");

export const readNote = (guest: Guest, note: Note): Promise<string> =>
  guest.probe(sh`cat ${notePath(note)} 2>/dev/null || true`);

/** Writes a note to the volumes of all desired members. */
export async function writeNoteOnAllMembers({ spec, guest }: VerticaContext, note: Note, text: string): Promise<void> {
  await Promise.all(
    spec.members.map(async ({ name }) => (await guest(name)).write(notePath(note), text, { mode: "600" })),
  );
}
