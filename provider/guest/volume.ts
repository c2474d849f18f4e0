import { createHash } from "node:crypto";
import { reason, Refused, TimedOut } from "../errors";
import type { Member, Owner } from "../planning/spec";
import { findDevice } from "./device";
import { eventually } from "../eventually";
import type { Guest } from "./guest";
import { assignments, sh } from "./shell";

/** Where a member's data volume is mounted. The datastore's own directory lies below it, beside the marker. */
export const mountPoint = "/var/lib/datastore";
/** The file at a volume's root that says whose it is. */
export const marker = ".datastore.json";
/** The file beside the marker that says which major version opened the data last. */
export const writtenBy = ".written-by";
const unit = "var-lib-datastore.mount";
/** A shell condition, which the guard asks too: the marker says that the member has had data of a verified cluster. */
export const hasMarkedData = `grep -Eq '"hasHadData"[[:space:]]*:[[:space:]]*true' ${mountPoint}/${marker}`;
/** A shell condition, likewise: the marker says that the cluster was stopped. */
export const isMarkedHeld = `grep -Eq '"held"[[:space:]]*:[[:space:]]*true' ${mountPoint}/${marker}`;

/**
 * The UUID that a member's file system is made with. It follows from the owner, so that a file system is known as ours
 * also when a run was cut between formatting and marking it; any other without a marker is somebody else's.
 */
function uuidFor(owner: Owner, member: Member): string {
  const hex = createHash("sha256")
    .update(JSON.stringify([owner.project, owner.stack, owner.cluster, member.name, member.volume]))
    .digest("hex");
  return `${hex.slice(0, 8)}-${hex.slice(8, 12)}-5${hex.slice(13, 16)}-8${hex.slice(17, 20)}-${hex.slice(20, 32)}`;
}

/** What a volume's marker says of its member. */
export interface Mark {
  /** Whether the volume ever held the member's whole data. If so, the datastore does not start once it is empty. */
  hasHadData: boolean;
  /** Whether a run took the member out of the cluster. If so, it does not start before it joins again. */
  left: boolean;
  /** What other members held when a person decided that the cluster goes on from this member's data, without theirs. */
  chosenOver?: Record<string, string>;
  /** A run stopped the cluster: no boot starts the member before another run does. */
  held?: true;
}

export interface VolumeSight extends Mark {
  /** `new`: no signature, or formatted by us and not yet marked. `ours`: its marker names this member. */
  disk: "absent" | "new" | "ours" | "foreign";
  /** Why the disk is foreign. */
  why?: string;
  /** The UUID of its file system. */
  uuid?: string;
  mounted: boolean;
  /** The major version that opened its data last: an older one may not be able to read them. */
  writtenBy?: string;
  /** How large a mounted volume is to its guest, and how large its file system is. */
  bytes?: { device: number; fileSystem: number };
}

/**
 * Looks at the volume and runs `below` at its root, which is `$root` there. A volume that is not mounted yet is mounted
 * for this, read-only, in a mount namespace that ends with the look. What `below` prints is the second answer.
 */
export async function lookAtVolume(
  guest: Guest,
  owner: Owner,
  member: Member,
  below: string,
): Promise<[VolumeSight, string]> {
  const names = sh`root=${mountPoint}; marker=${marker}; ours=${uuidFor(owner, member)}`;
  const answer = await guest.probe(`${findDevice(member.volume)}${names}
look() {
  # A cut may leave a marker half written, under its other name.
  echo "files=$(ls -A "$root" | grep -cv "^$marker[.]" || true)"
  [ ! -s "$root/$marker" ] || echo "marker=$(tr -d '\\n' <"$root/$marker")"
  [ ! -s "$root/${writtenBy}" ] || echo "writtenBy=$(cat "$root/${writtenBy}")"
  echo ---
  ${below}
}
mounted=no
[ -e "$device" ] || { echo disk=absent; exit; }
if mountpoint -q "$root"; then
  mounted=yes
  [ "$(stat -L -c %Hr:%Lr "$device")" = "$(mountpoint -d "$root")" ] || { echo disk=other; exit; }
fi
# For a device that cannot be read blkid answers as for one without a signature.
dd if="$device" of=/dev/null bs=4096 count=1 status=none || { echo disk=ambiguous; exit; }
code=0; signature=$(blkid -p -o export "$device") || code=$?
case $code in 0) ;; 2) echo disk=blank; exit;; *) echo disk=ambiguous; exit;; esac
grep -E '^(TYPE|UUID|PTTYPE)=' <<<"$signature" || true
echo "mounted=$mounted"
if [ $mounted = yes ]; then
  echo "device=$(blockdev --getsize64 "$device")"
  echo "blocks=$(xfs_info "$root" 2>/dev/null | sed -n 's/^data .*bsize=\\([0-9]*\\) *blocks=\\([0-9]*\\),.*/\\1*\\2/p')"
  look; exit
fi
peek() {
  root=$(mktemp -d); trap 'umount "$root"; rmdir "$root"' EXIT
  mount -t xfs -o "$options" "$device" "$root"
  look
}
# What lost power is as its log says: of a file system that we made it is replayed, as any mount would. Another's stays as it is.
options=ro,norecovery; ! grep -qx "UUID=$ours" <<<"$signature" || options=ro
export -f look peek; export device marker options
case "$signature" in *TYPE=xfs*) unshare --mount --propagation private /bin/bash -euc peek;; esac`);
  const [head = "", ...rest] = answer.split("---\n");
  return [volumeSightOf(assignments(head), owner, member), rest.join("---\n")];
}

/** What a look at the device printed, as `key=value`. */
type Answers = Record<string, string | undefined>;

/** Judges from what was printed of a device whose volume it is, and what its marker says. */
function volumeSightOf(answers: Answers, owner: Owner, member: Member): VolumeSight {
  const status = { mounted: answers.mounted === "yes", hasHadData: false, left: false, ...sizesOf(answers) };
  if (answers.disk === "absent") return { ...status, disk: "absent" };
  if (answers.disk === "blank") return { ...status, disk: "new" };
  const content = otherContent(answers);
  if (content !== undefined) return { ...status, disk: "foreign", why: content };
  if (answers.marker === undefined) {
    const why = whyUnmarked(answers, owner, member);
    return why === undefined ? { ...status, disk: "new" } : { ...status, disk: "foreign", why };
  }
  const found = readMark(answers.marker, owner, member);
  if (typeof found === "string") return { ...status, disk: "foreign", why: found };
  const { writtenBy: version } = answers;
  return { ...status, disk: "ours", uuid: answers.UUID, ...found, ...(version && { writtenBy: version }) };
}

/** The sizes of a mounted volume; the script prints none of another. */
function sizesOf({ device, blocks: product = "" }: Answers): Pick<VolumeSight, "bytes"> {
  const [blockSize = 0, blocks = 0] = product.split("*").map(Number);
  return blocks > 0 ? { bytes: { device: Number(device), fileSystem: blockSize * blocks } } : {};
}

/** What is there in place of one file system of our kind; undefined where that is there. */
function otherContent({ disk, PTTYPE: partitions, TYPE: type }: Answers): string | undefined {
  if (disk === "other") return `another file system is mounted at ${mountPoint}`;
  if (partitions) return `it holds a ${partitions} partition table`;
  if (disk === "ambiguous" || type !== "xfs") return `it holds ${type ?? "several signatures"}`;
  return undefined;
}

/**
 * Why a file system without a marker is not a new one of ours; undefined where it is, and only its marker is missing.
 */
function whyUnmarked({ UUID: uuid, files }: Answers, owner: Owner, member: Member): string | undefined {
  if (uuid !== uuidFor(owner, member)) return "it holds a file system without our marker";
  if (files === "0") return undefined;
  const content = JSON.stringify({ ...owner, member: member.name, hasHadData: true, left: false });
  return `we formatted it, but its marker is gone: with ${content} in ${marker} at its root it is taken as it is`;
}

/** What a marker says; or, where it is not this member's or cannot be understood, why not. */
function readMark(text: string, owner: Owner, member: Member): Mark | string {
  const wrong = (why: string) => `its marker, ${marker} at its root, ${why}`;
  let found: Record<string, unknown>;
  try {
    found = Object(JSON.parse(text)) as Record<string, unknown>;
  } catch (error) {
    return wrong(`is not JSON: ${reason(error)}`);
  }
  const wanted: Record<string, unknown> = { ...owner, member: member.name };
  const unnamed = Object.keys(wanted).filter((key) => typeof found[key] !== "string");
  if (unnamed.length > 0) return wrong(`does not name its ${unnamed.join(", ")}`);
  if (Object.keys(wanted).some((key) => found[key] !== wanted[key]))
    return `its marker says it is ${found.member} of ${found.project}/${found.stack}/${found.cluster}`;
  const { hasHadData, left, chosenOver, held } = found;
  if (typeof hasHadData !== "boolean" || typeof left !== "boolean")
    return wrong("does not say true or false of hasHadData and of left");
  return { hasHadData, left, ...(isTable(chosenOver) && { chosenOver }), ...(held === true && { held }) };
}

const isTable = (value: unknown): value is Record<string, string> => typeof value === "object" && value !== null;

/** The share of a volume that its file system has at least: some MiB of an encrypted volume are its header. */
export const usable = 0.95;
/** Bytes at a device's end that xfs may leave unused: too few for an allocation group of their own. */
const unusedBytes = 2 ** 20;

/** Whether a volume is mounted, with a file system that fills it and is as large as was asked for. */
export function isReady({ disk, mounted, bytes }: VolumeSight, wantedGiB = 0): boolean {
  if (!mounted || disk !== "ours") return false;
  if (bytes === undefined) return true;
  return bytes.device - bytes.fileSystem < unusedBytes && bytes.fileSystem >= wantedGiB * 2 ** 30 * usable;
}

/**
 * Looks at the volume as `lookAtVolume` does, once its device is there: the guest sees an attachment a moment after the
 * cloud says that it is done.
 */
export async function lookOnceAttached(
  guest: Guest,
  owner: Owner,
  member: Member,
  below: string,
): Promise<[VolumeSight, string]> {
  let look!: [VolumeSight, string];
  await eventually(
    `the volume ${member.volume} to appear on ${member.name}`,
    { seconds: 30, log: guest.log },
    async () => {
      look = await lookAtVolume(guest, owner, member, below);
      return look[0].disk === "absent" ? "no such device" : true;
    },
  ).catch((error) => {
    if (!(error instanceof TimedOut)) throw error;
  });
  return look;
}

/**
 * Formats the volume when it is new, mounts it now and at each boot, marks it, and makes its file system as large as
 * the volume, also while a server runs on it.
 */
export async function mountVolume(guest: Guest, owner: Owner, member: Member, wantedGiB?: number): Promise<void> {
  const [status] = await lookAtVolume(guest, owner, member, ":");
  if (status.disk === "foreign")
    throw new Refused(
      "a volume that we did not format is never touched",
      `the volume ${member.volume} of ${member.name}: ${status.why}`,
      "mend its marker if that is what is wrong; else empty the volume yourself if its data may go, or give the member another volume",
    );
  // A volume that was restored from a backup of another one is ours by its marker, and keeps the other's UUID.
  const uuid = status.uuid ?? uuidFor(owner, member);
  const format = sh`
dd if="$device" of=/dev/null bs=4096 count=1 status=none
code=0; blkid -p "$device" >/dev/null || code=$?
if [ $code = 2 ]; then mkfs.xfs -q -m uuid=${uuid} "$device"; fi
mkdir -p ${mountPoint}
[ "$(stat -c %a ${mountPoint})" = 700 ] || mountpoint -q ${mountPoint} || chmod 700 ${mountPoint}`;
  await guest.run(`${findDevice(member.volume)}${format}`);
  const device = `/dev/disk/by-uuid/${uuid}`;
  await guest.write(
    `/etc/systemd/system/${unit}`,
    `[Unit]\nDescription=Data volume of ${member.name}\n\n[Mount]\nWhat=${device}\nWhere=${mountPoint}\nType=xfs\n\n[Install]\nWantedBy=local-fs.target\n`,
  );
  await guest.run(sh`
systemctl daemon-reload
for i in $(seq 50); do [ -e ${device} ] && break; sleep 0.2; done
systemctl enable --now ${unit}
chmod 755 ${mountPoint}`);
  // The first look may not have replayed the file system's log: only a mounted volume shows what it really holds.
  const [mounted] = await lookAtVolume(guest, owner, member, ":");
  const wasOnlyMarked = status.disk === "new" && mounted.disk === "ours" && !mounted.hasHadData;
  if (mounted.disk !== status.disk && !wasOnlyMarked)
    throw new Refused(
      "a plan holds only while a volume is what it was seen to be",
      `the volume ${member.volume} of ${member.name} is ${mounted.disk} now, and was ${status.disk}`,
      "run `pulumi up` again: it plans from what it then sees",
    );
  if (mounted.disk === "new") await mark(guest, owner, member, { hasHadData: false, left: false });
  if (!isReady({ ...mounted, disk: "ours" }, wantedGiB)) await growFileSystem(guest, member, wantedGiB ?? 0);
}

/** Makes the file system as large as its volume, once the guest sees the new size: a moment after the cloud has it. */
async function growFileSystem(guest: Guest, member: Member, wantedGiB: number): Promise<void> {
  await eventually(
    `the volume of ${member.name} to have ${wantedGiB} GiB`,
    { seconds: 60, log: guest.log },
    async () => {
      const bytes = Number(await guest.probe(`${findDevice(member.volume)}blockdev --getsize64 "$device"`));
      if (bytes >= wantedGiB * 2 ** 30 * usable) return true;
      return `${member.name} sees ${(bytes / 2 ** 30).toFixed(1)} GiB; \`openstack volume show ${member.volume}\` tells what it is`;
    },
  );
  await guest.run(sh`xfs_growfs ${mountPoint} >/dev/null`);
}

/** Writes the marker. */
export function mark(guest: Guest, owner: Owner, member: Member, facts: Mark): Promise<boolean> {
  const { hasHadData, left, chosenOver, held } = facts;
  const content = JSON.stringify({ ...owner, member: member.name, hasHadData, left, chosenOver, held });
  return guest.write(`${mountPoint}/${marker}`, `${content}\n`);
}

/**
 * Marks a member as stopped: from now on its unit does not start, neither at a boot nor by hand. Only a mounted volume
 * that is ours is written to.
 */
export async function hold(guest: Guest, owner: Owner, member: Member): Promise<void> {
  const [status] = await lookAtVolume(guest, owner, member, ":");
  if (status.disk !== "ours" || !status.mounted)
    throw new Refused(
      "only a member whose own volume is mounted is kept stopped",
      `the volume ${member.volume} of ${member.name} is ${status.disk}${status.mounted ? "" : ", and not mounted"}`,
      "run `pulumi up` again: it plans from what it then sees",
    );
  await mark(guest, owner, member, { ...status, held: true });
}

/** Whether a member is marked as stopped. Its volume has to be mounted. */
export const isHeld = async (guest: Guest): Promise<boolean> =>
  (await guest.probe(`! ${isMarkedHeld} 2>/dev/null || echo held`)) !== "";

/** Takes the mark of a stopped member away, if it has one: it may start again. */
export async function release(guest: Guest, owner: Owner, member: Member): Promise<void> {
  const [{ held, ...status }] = await lookAtVolume(guest, owner, member, ":");
  if (held) await mark(guest, owner, member, status);
}

/** Bytes of the data volume: those in use, and all. Undefined while it is not mounted. */
export async function usage(guest: Guest): Promise<{ used: number; size: number } | undefined> {
  const answer = await guest.probe(
    sh`! mountpoint -q ${mountPoint} || df --block-size=1 --output=used,size ${mountPoint} | tail -n 1`,
  );
  const [used, size] = answer.trim().split(/\s+/).map(Number);
  return size === undefined ? undefined : { used: used!, size };
}
