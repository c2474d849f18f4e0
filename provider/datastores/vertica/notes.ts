import { scryptSync } from "node:crypto";
import type { Guest } from "../../guest/guest";
import { sh } from "../../guest/shell";
import { dataPath, type Vertica } from "./places";

/** What is noted on each volume, for Vertica does not tell it: digests of password and licence, and our parameters. */
type Note = "password" | "license" | "parameters";

const fileOf = (note: Note): string => `${dataPath}/${note}.note`;

/** Tells one secret from another, and gives neither away. */
export const digestOf = ({ spec }: Vertica, secret: string): string =>
  scryptSync(secret, JSON.stringify([spec.owner.project, spec.owner.stack, spec.owner.cluster]), 16).toString("hex");

export const noteOn = (guest: Guest, note: Note): Promise<string> =>
  guest.probe(sh`cat ${fileOf(note)} 2>/dev/null || true`);

/** Writes a note on the volumes of all wanted members. */
export async function noteOnAll({ spec, guest }: Vertica, note: Note, text: string): Promise<void> {
  await Promise.all(
    spec.members.map(async ({ name }) => (await guest(name)).write(fileOf(note), text, { mode: "600" })),
  );
}
