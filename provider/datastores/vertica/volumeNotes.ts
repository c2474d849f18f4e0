import { scryptSync } from "node:crypto";
import type { Guest } from "../../guest/guest";
import { sh } from "../../guest/shell";
import { dataPath, type VerticaContext } from "./layout";

/**
 * The name of a small file on each data volume that records a fact that Vertica does not report:
 * - `password` holds a hash of the current password.
 * - `license` holds a hash of the installed licence.
 * - `parameters` lists the configuration parameters that this package has set.
 * - `users` holds a hash of each declared user's password.
 */
type Note = "password" | "license" | "parameters" | "users";

const notePath = (note: Note): string => `${dataPath}/${note}.note`;

/** Returns a salted hash of a secret, which detects a change without revealing the secret. */
export const secretDigest = ({ spec }: VerticaContext, secret: string): string =>
  scryptSync(secret, JSON.stringify([spec.owner.project, spec.owner.stack, spec.owner.cluster]), 16).toString("hex");

export const readVolumeMetadata = (guest: Guest, note: Note): Promise<string> =>
  guest.probe(sh`cat ${notePath(note)} 2>/dev/null || true`);

/** Writes `text` to one of the `Note` files, on the data volume of every desired member. */
export async function writeMetadataToAllVolumes(
  { spec, guest }: VerticaContext,
  note: Note,
  text: string,
): Promise<void> {
  await Promise.all(
    spec.members.map(async ({ name }) => (await guest(name)).write(notePath(note), text, { mode: "600" })),
  );
}
