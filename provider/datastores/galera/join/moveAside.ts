import { sh } from "../../../guest/shell";
import { writeVolumeMarker } from "../../../guest/volume";
import type { Member } from "../../../planning/spec";
import { dataPath as data, recoveredPositionFile } from "../settings/configuration";
import type { GaleraContext } from "../actions/gates";
import { runWsrepRecovery } from "../observe";
import type { GaleraGuest } from "../guest";

/** Returns a timestamped path to which an unwanted data directory is moved. It is on the same volume. */
const asideDirectoryFor = (cause: "left" | "given-up" | "differs" | "cut"): string =>
  `${data}.${cause}-${new Date().toISOString().slice(0, 19).replace(/\D/g, "")}`;

const causeDescriptions = {
  left: "had when it left the cluster",
  "given-up": "had when a recovery chose another member's data",
  differs: "had when it was evicted as inconsistent",
};

/**
 * Renames a member's data directory and marks its volume as empty, so that the member can join without data. The old
 * data is never deleted, and an interruption loses nothing. `cause` is one of:
 *
 * - `left`: the member was removed from the cluster earlier.
 * - `given-up`: the operator forced a recovery from another member's data.
 * - `differs`: the cluster evicted the member as inconsistent.
 */
export async function moveDataAside(
  guest: GaleraGuest,
  { spec }: GaleraContext,
  member: Member,
  cause: keyof typeof causeDescriptions,
): Promise<void> {
  const directory = asideDirectoryFor(cause);
  await writeVolumeMarker(guest, spec.owner, member, { hasHadData: false, left: true });
  const moved = await guest.run(sh`[ ! -e ${data} ] || { mv -T ${data} ${directory}; echo moved; }`);
  await writeVolumeMarker(guest, spec.owner, member, { hasHadData: false, left: false });
  if (moved !== "") guest.log(`the data that ${member.name} ${causeDescriptions[cause]} is kept in ${directory}`);
}

/**
 * Checks whether a member has data that MariaDB cannot open. Such a member cannot repair itself: every start runs wsrep
 * recovery first, which fails before a state transfer can be requested.
 */
export async function hasUnreadableData(guest: GaleraGuest): Promise<boolean> {
  if ((await guest.probe(sh`[ ! -e ${data}/ibdata1 ] || echo yes`)) === "") return false;
  await runWsrepRecovery(guest);
  return (await guest.probe(sh`[ -s ${recoveredPositionFile} ] || echo unreadable`)) !== "";
}

/**
 * Moves aside the unreadable data that an incomplete state transfer left behind.
 *
 * The server refuses to start without data while the volume's marker file says `hasHadData`. This function therefore
 * clears that flag first. The caller sets it again after the member has received its data.
 */
export async function moveUnreadableDataAside(
  guest: GaleraGuest,
  { spec }: GaleraContext,
  member: Member,
): Promise<void> {
  const directory = asideDirectoryFor("cut");
  await writeVolumeMarker(guest, spec.owner, member, { hasHadData: false, left: false });
  await guest.run(sh`mv -T ${data} ${directory}`);
  guest.log(
    `a power loss interrupted a state transfer to ${member.name}, and ${guest.vendor.title} cannot open the incomplete data. It is kept in ${directory}, which you can delete to free space`,
  );
}
