import { sh } from "../../../guest/shell";
import { writeMarker } from "../../../guest/volume";
import type { Member } from "../../../planning/spec";
import { dataPath as data, recoveredPositionFile } from "../settings/configuration";
import type { GaleraContext } from "../actions/gates";
import { recoverPosition } from "../observe";
import type { GaleraGuest } from "../guest";

/**
 * Returns a timestamped directory name for data that is taken out of use. It stays on the volume and is never deleted.
 */
const asideDirectoryFor = (cause: "left" | "given-up" | "differs" | "cut"): string =>
  `${data}.${cause}-${new Date().toISOString().slice(0, 19).replace(/\D/g, "")}`;

const causeDescriptions = {
  left: "had when it left the cluster",
  "given-up": "had when a recovery chose another member's data",
  differs: "had when it was evicted as inconsistent",
};

/**
 * Moves a member's data aside and marks its volume as new. This is done when the member has left the cluster, when an
 * operator chose another member's data in a recovery, or when the cluster evicted the member as inconsistent. No data
 * is lost if this is interrupted.
 */
export async function moveDataAside(
  guest: GaleraGuest,
  { spec }: GaleraContext,
  member: Member,
  cause: keyof typeof causeDescriptions,
): Promise<void> {
  const directory = asideDirectoryFor(cause);
  await writeMarker(guest, spec.owner, member, { hasHadData: false, left: true });
  const moved = await guest.run(sh`[ ! -e ${data} ] || { mv -T ${data} ${directory}; echo moved; }`);
  await writeMarker(guest, spec.owner, member, { hasHadData: false, left: false });
  if (moved !== "") guest.log(`the data that ${member.name} ${causeDescriptions[cause]} is kept in ${directory}`);
}

/**
 * Checks whether a member has data that MariaDB cannot open. Every start first recovers the data's Galera position, so
 * a member with such data fails before it can request a state transfer.
 */
export async function hasUnreadableData(guest: GaleraGuest): Promise<boolean> {
  if ((await guest.probe(sh`[ ! -e ${data}/ibdata1 ] || echo yes`)) === "") return false;
  await recoverPosition(guest);
  return (await guest.probe(sh`[ -s ${recoveredPositionFile} ] || echo unreadable`)) !== "";
}

/**
 * Moves aside an incomplete state transfer that MariaDB cannot open. The volume's `hasHadData` marker is cleared first,
 * because the server refuses to start on an empty volume that has it. The marker is set again once the member has
 * received its data.
 */
export async function moveUnreadableDataAside(
  guest: GaleraGuest,
  { spec }: GaleraContext,
  member: Member,
): Promise<void> {
  const directory = asideDirectoryFor("cut");
  await writeMarker(guest, spec.owner, member, { hasHadData: false, left: false });
  await guest.run(sh`mv -T ${data} ${directory}`);
  guest.log(
    `a power loss interrupted a state transfer to ${member.name}, and ${guest.vendor.title} cannot open the incomplete data. It is kept in ${directory}, which you can delete to free space`,
  );
}
