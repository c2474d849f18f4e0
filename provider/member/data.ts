import type { Guest } from "../guest/guest";
import { sh } from "../guest/shell";
import { mark, mountPoint } from "../guest/volume";
import type { Member } from "../planning/spec";
import type { RunContext } from "./runContext";

/** Bytes: what a member holds in a folder, but for subfolders of these names, and what is free on its volume. */
export async function spaceOn(
  guest: Guest,
  folder: string,
  without: string[] = [],
): Promise<{ held: number; free: number }> {
  const words = ["-sb", ...without.map((name) => `--exclude=${name}`), folder];
  const answer = await guest.probe(
    sh`df --block-size=1 --output=avail ${mountPoint} | tail -n 1; du ${words} 2>/dev/null | cut -f 1 || true`,
  );
  const [free = 0, held = 0] = answer.trim().split(/\s+/).map(Number);
  return { held, free };
}

/**
 * Sets aside the folder that a member took along when it left, and removes the files `notes` about it: it joins as a new
 * one. It is marked first, for a member whose data went without a word is taken for one that lost them.
 */
export async function setAside(
  cluster: RunContext,
  member: Member,
  folder: string,
  notes: string[] = [],
): Promise<void> {
  const { owner } = cluster.spec;
  const guest = await cluster.guest(member.name);
  await mark(guest, owner, member, { hasHadData: true, left: true });
  const aside = `${folder}.left-${new Date().toISOString().slice(0, 19).replace(/\D/g, "")}`;
  await guest.run(sh`[ ! -e ${folder} ] || mv -T ${folder} ${aside}
rm -f ${notes}; sync -f ${mountPoint}`);
  await mark(guest, owner, member, { hasHadData: false, left: false });
}
