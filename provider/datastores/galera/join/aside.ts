import type { Guest } from "../../../guest/guest";
import { sh } from "../../../guest/shell";
import { mark } from "../../../guest/volume";
import type { Member } from "../../../planning/spec";
import { dataPath as data, positionFile } from "../settings/configuration";
import type { Galera } from "../actions/gates";
import { letTell } from "../observe";
import { vendorOf } from "../vendors/vendor";

/** The folder for data that no server is to use any more: they stay on their volume, and nothing deletes them. */
const asideOf = (why: "left" | "given-up" | "differs" | "cut"): string =>
  `${data}.${why}-${new Date().toISOString().slice(0, 19).replace(/\D/g, "")}`;

const words = {
  left: "held when it left",
  "given-up": "held, and the cluster goes on without,",
  differs: "held when the others threw it out, for its rows differ from theirs,",
};

/**
 * Moves a member's data aside, and makes its volume a new one: data that it took along when it left, that a person gave up
 * for those of another, or with which the others did not agree. A cut in the middle loses none of them.
 */
export async function setAside(guest: Guest, { spec }: Galera, member: Member, why: keyof typeof words): Promise<void> {
  const aside = asideOf(why);
  await mark(guest, spec.owner, member, { hasHadData: false, left: true });
  const moved = await guest.run(sh`[ ! -e ${data} ] || { mv -T ${data} ${aside}; echo moved; }`);
  await mark(guest, spec.owner, member, { hasHadData: false, left: false });
  if (moved !== "") guest.log(`what ${member.name} ${words[why]} is kept in ${aside}`);
}

/**
 * Whether a member has data that MariaDB cannot open. It is asked for their position at each start, and with such data it
 * never comes to ask for a state transfer.
 */
export async function isUnreadable(guest: Guest): Promise<boolean> {
  if ((await guest.probe(sh`[ ! -e ${data}/ibdata1 ] || echo yes`)) === "") return false;
  await letTell(guest);
  return (await guest.probe(sh`[ -s ${positionFile} ] || echo unreadable`)) !== "";
}

/**
 * Moves half a state transfer aside that MariaDB cannot open. The mark that the volume has had data goes first, for no
 * server starts from such a volume once it is empty. It comes back with the data.
 */
export async function setUnreadableAside(guest: Guest, { spec }: Galera, member: Member): Promise<void> {
  const aside = asideOf("cut");
  await mark(guest, spec.owner, member, { hasHadData: false, left: false });
  await guest.run(sh`mv -T ${data} ${aside}`);
  guest.log(
    `what a power cut left of a state transfer to ${member.name} is kept in ${aside}: ${vendorOf(guest).title} cannot open it, and where room is short it may go`,
  );
}
