import type { Guest } from "../guest/guest";
import { sh } from "../guest/shell";
import { writeVolumeMarker, mountPoint } from "../guest/volume";
import type { Member } from "../planning/spec";
import type { RunContext } from "./runContext";

/**
 * Returns the size of a directory (`held`) and the free space on the data volume (`free`), both in bytes. The size
 * omits the `excluded` subdirectories.
 */
export async function measureDiskUsage(
  guest: Guest,
  folder: string,
  excluded: string[] = [],
): Promise<{ held: number; free: number }> {
  const duArguments = ["-sb", ...excluded.map((name) => `--exclude=${name}`), folder];
  const output = await guest.probe(
    sh`df --block-size=1 --output=avail ${mountPoint} | tail -n 1; du ${duArguments} 2>/dev/null | cut -f 1 || true`,
  );
  const [free = 0, held = 0] = output.trim().split(/\s+/).map(Number);
  return { held, free };
}

/**
 * Renames the data directory of a stopped member, so that the member can join its cluster without data. Also deletes
 * `stateFiles`, the files outside that directory that describe the old data.
 */
export async function moveOldDataAside(
  cluster: RunContext,
  member: Member,
  folder: string,
  stateFiles: string[] = [],
): Promise<void> {
  const { owner } = cluster.spec;
  const guest = await cluster.guest(member.name);
  // Mark the member as removed first. After an interruption, the missing directory would otherwise look like data loss.
  await writeVolumeMarker(guest, owner, member, { hasHadData: true, left: true });
  const destination = `${folder}.left-${new Date().toISOString().slice(0, 19).replace(/\D/g, "")}`;
  await guest.run(sh`[ ! -e ${folder} ] || mv -T ${folder} ${destination}
rm -f ${stateFiles}; sync -f ${mountPoint}`);
  await writeVolumeMarker(guest, owner, member, { hasHadData: false, left: false });
}
