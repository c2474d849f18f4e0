import { createHash } from "node:crypto";
import { errorMessage, Refused, TimedOut } from "../errors";
import type { Member, ClusterIdentity } from "../planning/spec";
import { findVolumeDeviceScript } from "./device";
import { waitUntil } from "../waiting";
import type { Guest } from "./guest";
import { parseKeyValues, sh } from "./shell";

/** The mount point of a member's data volume. It contains the volume's metadata files and the data directory. */
export const mountPoint = "/var/lib/datastore";
/** The name of the marker file: the JSON file at a volume's root that records the volume's owner and state. */
export const volumeMarkerFileName = ".datastore.json";
/** The file at a volume's root that records which major version of the database last opened the data. */
export const dataVersionFileName = ".written-by";
const mountUnit = "var-lib-datastore.mount";
/** Shell condition that is true if the volume's marker file says that the volume has held the cluster's data. */
export const volumeHadDataShellCondition = `grep -Eq '"hasHadData"[[:space:]]*:[[:space:]]*true' ${mountPoint}/${volumeMarkerFileName}`;
/** Shell condition that is true if the volume's marker file says that the cluster was stopped on purpose. */
export const markedStoppedShellCondition = `grep -Eq '"held"[[:space:]]*:[[:space:]]*true' ${mountPoint}/${volumeMarkerFileName}`;

/**
 * Returns the UUID for a member's file system, derived from the names of its stack, cluster and member and its volume
 * ID.
 *
 * A run may be interrupted after formatting a volume but before writing the marker file that names its owner. The UUID
 * lets the next run recognize that file system as its own.
 */
function fileSystemUuid(owner: ClusterIdentity, member: Member): string {
  const hex = createHash("sha256")
    .update(JSON.stringify([owner.project, owner.stack, owner.cluster, member.name, member.volume]))
    .digest("hex");
  return `${hex.slice(0, 8)}-${hex.slice(8, 12)}-5${hex.slice(13, 16)}-8${hex.slice(17, 20)}-${hex.slice(20, 32)}`;
}

/** The member's state, as recorded in the marker file (.datastore.json) at the root of its data volume. */
export interface VolumeMarker {
  /**
   * Whether the volume has ever held the member's complete data. If so, the database refuses to start with an empty
   * data directory.
   */
  hasHadData: boolean;
  /** Whether a run removed the member from the cluster. If so, the member does not start until it rejoins. */
  left: boolean;
  /**
   * Set after a user forced the cluster to recover from this member's data, and to discard the data of other members.
   * Maps the name of each of those members to a fingerprint of its discarded data.
   */
  chosenOver?: Record<string, string>;
  /** Set if a run stopped the cluster. The member then stays down across reboots until another run starts it. */
  held?: true;
}

export interface VolumeStatus extends VolumeMarker {
  /**
   * The volume's content:
   * - `absent`: the volume is not attached.
   * - `new`: it is blank, or this package formatted it but has not yet written the marker file.
   * - `ours`: its marker file names this member as the owner.
   * - `foreign`: it holds anything else.
   */
  disk: "absent" | "new" | "ours" | "foreign";
  /** The reason why the volume is not recognized as this member's. Set only if `disk` is `foreign`. */
  why?: string;
  /** The UUID of the volume's file system. */
  uuid?: string;
  mounted: boolean;
  /** The major version that last opened the data. An older version may be unable to read it. */
  writtenBy?: string;
  /** The sizes of a mounted volume's block device and file system, as the guest sees them. */
  bytes?: { device: number; fileSystem: number };
}

/**
 * Inspects a member's volume, and returns its status and the output of `extraScript`. In that script, `$root` is the
 * volume's root directory. An unmounted volume is temporarily mounted read-only, in a private mount namespace.
 */
export async function observeDataVolume(
  guest: Guest,
  owner: ClusterIdentity,
  member: Member,
  extraScript: string,
): Promise<[VolumeStatus, string]> {
  const variables = sh`root=${mountPoint}; marker=${volumeMarkerFileName}; ours=${fileSystemUuid(owner, member)}`;
  const output = await guest.probe(`${findVolumeDeviceScript(member.volume)}${variables}
look() {
  # A cut may leave a marker half written, under its other name.
  echo "files=$(ls -A "$root" | grep -cv "^$marker[.]" || true)"
  [ ! -s "$root/$marker" ] || echo "marker=$(tr -d '\\n' <"$root/$marker")"
  [ ! -s "$root/${dataVersionFileName}" ] || echo "writtenBy=$(cat "$root/${dataVersionFileName}")"
  echo ---
  ${extraScript}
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
  const [head = "", ...rest] = output.split("---\n");
  return [parseVolumeStatus(parseKeyValues(head), owner, member), rest.join("---\n")];
}

/** The `key=value` output of the script that inspects the device. */
type DeviceFacts = Record<string, string | undefined>;

/** Builds a volume's status, including who owns the volume, from the output of the script that inspects the device. */
function parseVolumeStatus(facts: DeviceFacts, owner: ClusterIdentity, member: Member): VolumeStatus {
  const status = { mounted: facts.mounted === "yes", hasHadData: false, left: false, ...parseSizes(facts) };
  if (facts.disk === "absent") return { ...status, disk: "absent" };
  if (facts.disk === "blank") return { ...status, disk: "new" };
  const content = describeForeignContent(facts);
  if (content !== undefined) return { ...status, disk: "foreign", why: content };
  if (facts.marker === undefined) {
    const why = checkUnmarkedFileSystem(facts, owner, member);
    return why === undefined ? { ...status, disk: "new" } : { ...status, disk: "foreign", why };
  }
  const parsed = parseMarker(facts.marker, owner, member);
  if (typeof parsed === "string") return { ...status, disk: "foreign", why: parsed };
  const { writtenBy: version } = facts;
  return { ...status, disk: "ours", uuid: facts.UUID, ...parsed, ...(version && { writtenBy: version }) };
}

/** Returns the sizes of a mounted volume. The script prints no sizes for an unmounted one. */
function parseSizes({ device, blocks: product = "" }: DeviceFacts): Pick<VolumeStatus, "bytes"> {
  const [blockSize = 0, blocks = 0] = product.split("*").map(Number);
  return blocks > 0 ? { bytes: { device: Number(device), fileSystem: blockSize * blocks } } : {};
}

/** Describes what the device holds instead of a single XFS file system. Returns undefined if it holds exactly that. */
function describeForeignContent({ disk, PTTYPE: partitions, TYPE: type }: DeviceFacts): string | undefined {
  if (disk === "other") return `another file system is mounted at ${mountPoint}`;
  if (partitions) return `it holds a ${partitions} partition table`;
  if (disk === "ambiguous" || type !== "xfs") return `it holds ${type ?? "several signatures"}`;
  return undefined;
}

/**
 * Checks whether a file system that has no marker file is safe to use. Returns undefined if this package formatted it
 * and it is still empty. Otherwise returns the reason why it must not be used.
 */
function checkUnmarkedFileSystem(
  { UUID: uuid, files }: DeviceFacts,
  owner: ClusterIdentity,
  member: Member,
): string | undefined {
  if (uuid !== fileSystemUuid(owner, member)) return "it holds a file system without our marker";
  if (files === "0") return undefined;
  const content = JSON.stringify({ ...owner, member: member.name, hasHadData: true, left: false });
  return `we formatted it, but its marker is gone: with ${content} in ${volumeMarkerFileName} at its root it is taken as it is`;
}

/** Parses a volume's marker file. Returns a problem description if the file is invalid or names another member. */
function parseMarker(text: string, owner: ClusterIdentity, member: Member): VolumeMarker | string {
  const invalid = (why: string) => `its marker, ${volumeMarkerFileName} at its root, ${why}`;
  let parsed: Record<string, unknown>;
  try {
    parsed = Object(JSON.parse(text)) as Record<string, unknown>;
  } catch (error) {
    return invalid(`is not JSON: ${errorMessage(error)}`);
  }
  const expected: Record<string, unknown> = { ...owner, member: member.name };
  const missingKeys = Object.keys(expected).filter((key) => typeof parsed[key] !== "string");
  if (missingKeys.length > 0) return invalid(`does not name its ${missingKeys.join(", ")}`);
  if (Object.keys(expected).some((key) => parsed[key] !== expected[key]))
    return `its marker says it is ${parsed.member} of ${parsed.project}/${parsed.stack}/${parsed.cluster}`;
  const { hasHadData, left, chosenOver, held } = parsed;
  if (typeof hasHadData !== "boolean" || typeof left !== "boolean")
    return invalid("does not say true or false of hasHadData and of left");
  return { hasHadData, left, ...(isRecord(chosenOver) && { chosenOver }), ...(held === true && { held }) };
}

const isRecord = (value: unknown): value is Record<string, string> => typeof value === "object" && value !== null;

/**
 * The minimum fraction of a volume that its file system must fill. An encrypted volume loses some MiB to its header.
 */
export const minUsableVolumeFraction = 0.95;
/** The bytes that XFS may leave unused at the end of a device, because they are too few for an allocation group. */
const maxUnusedBytes = 2 ** 20;

/**
 * Checks that all of these are true:
 * - The volume belongs to the member and is mounted.
 * - The file system fills the device.
 * - The file system has the requested size.
 */
export function isVolumeReady({ disk, mounted, bytes }: VolumeStatus, desiredGiB = 0): boolean {
  if (!mounted || disk !== "ours") return false;
  if (bytes === undefined) return true;
  return (
    bytes.device - bytes.fileSystem < maxUnusedBytes &&
    bytes.fileSystem >= desiredGiB * 2 ** 30 * minUsableVolumeFraction
  );
}

/**
 * Waits for the volume's device to appear, then inspects it like `observeDataVolume`. The guest sees an attachment
 * shortly after the cloud reports it as complete.
 */
export async function waitForAndObserveDataVolume(
  guest: Guest,
  owner: ClusterIdentity,
  member: Member,
  extraScript: string,
): Promise<[VolumeStatus, string]> {
  let observation!: [VolumeStatus, string];
  await waitUntil(
    `the volume ${member.volume} to appear on ${member.name}`,
    { seconds: 30, log: guest.log },
    async () => {
      observation = await observeDataVolume(guest, owner, member, extraScript);
      return observation[0].disk === "absent" ? "no such device" : true;
    },
  ).catch((error) => {
    if (!(error instanceof TimedOut)) throw error;
  });
  return observation;
}

/**
 * Mounts a member's volume now and at each boot. A new volume is formatted first, and gets a marker file that names its
 * owner. The file system is grown to the volume's size, which is safe while the database is running.
 */
export async function mountVolume(
  guest: Guest,
  owner: ClusterIdentity,
  member: Member,
  desiredGiB?: number,
): Promise<void> {
  const [status] = await observeDataVolume(guest, owner, member, ":");
  if (status.disk === "foreign")
    throw new Refused(
      "cannot use a volume that this package did not format for this member",
      `the volume ${member.volume} of ${member.name}: ${status.why}`,
      "if the volume's metadata file (.datastore.json) is wrong, fix it. If the data is not needed, wipe the volume yourself. Otherwise give the member another volume",
    );
  // A volume restored from a backup is recognized by its marker, and keeps the original volume's UUID.
  const uuid = status.uuid ?? fileSystemUuid(owner, member);
  const formatScript = sh`
dd if="$device" of=/dev/null bs=4096 count=1 status=none
code=0; blkid -p "$device" >/dev/null || code=$?
if [ $code = 2 ]; then mkfs.xfs -q -m uuid=${uuid} "$device"; fi
mkdir -p ${mountPoint}
[ "$(stat -c %a ${mountPoint})" = 700 ] || mountpoint -q ${mountPoint} || chmod 700 ${mountPoint}`;
  await guest.run(`${findVolumeDeviceScript(member.volume)}${formatScript}`);
  const device = `/dev/disk/by-uuid/${uuid}`;
  await guest.write(
    `/etc/systemd/system/${mountUnit}`,
    `[Unit]\nDescription=Data volume of ${member.name}\n\n[Mount]\nWhat=${device}\nWhere=${mountPoint}\nType=xfs\n\n[Install]\nWantedBy=local-fs.target\n`,
  );
  await guest.run(sh`
systemctl daemon-reload
for i in $(seq 50); do [ -e ${device} ] && break; sleep 0.2; done
systemctl enable --now ${mountUnit}
chmod 755 ${mountPoint}`);
  // Inspect the volume again: the first inspection may not have replayed the file system's log.
  const [mounted] = await observeDataVolume(guest, owner, member, ":");
  const wasOnlyMarked = status.disk === "new" && mounted.disk === "ours" && !mounted.hasHadData;
  if (mounted.disk !== status.disk && !wasOnlyMarked)
    throw new Refused(
      "cannot continue, because the mounted volume does not hold what was found before it was mounted",
      `the status of the volume ${member.volume} of ${member.name} changed from "${status.disk}" to "${mounted.disk}"`,
      "run `pulumi up` again to plan from the current state",
    );
  if (mounted.disk === "new") await writeVolumeMarker(guest, owner, member, { hasHadData: false, left: false });
  if (!isVolumeReady({ ...mounted, disk: "ours" }, desiredGiB)) await growFileSystem(guest, member, desiredGiB ?? 0);
}

/** Waits until the guest sees the volume's new size, which lags behind the cloud, and then grows the file system. */
async function growFileSystem(guest: Guest, member: Member, desiredGiB: number): Promise<void> {
  await waitUntil(
    `the volume of ${member.name} to have ${desiredGiB} GiB`,
    { seconds: 60, log: guest.log },
    async () => {
      const bytes = Number(await guest.probe(`${findVolumeDeviceScript(member.volume)}blockdev --getsize64 "$device"`));
      if (bytes >= desiredGiB * 2 ** 30 * minUsableVolumeFraction) return true;
      return `${member.name} sees ${(bytes / 2 ** 30).toFixed(1)} GiB; check the actual size with \`openstack volume show ${member.volume}\``;
    },
  );
  await guest.run(sh`xfs_growfs ${mountPoint} >/dev/null`);
}

/** Writes the marker file, which records a volume's owner and state. Returns false if it was already up to date. */
export function writeVolumeMarker(
  guest: Guest,
  owner: ClusterIdentity,
  member: Member,
  facts: VolumeMarker,
): Promise<boolean> {
  const { hasHadData, left, chosenOver, held } = facts;
  const content = JSON.stringify({ ...owner, member: member.name, hasHadData, left, chosenOver, held });
  return guest.write(`${mountPoint}/${volumeMarkerFileName}`, `${content}\n`);
}

/**
 * Records on a member's volume that the member is stopped. Its database then starts neither at boot nor with `systemctl
 * start`. Throws unless the member's own volume is mounted.
 */
export async function markMemberStopped(guest: Guest, owner: ClusterIdentity, member: Member): Promise<void> {
  const [status] = await observeDataVolume(guest, owner, member, ":");
  if (status.disk !== "ours" || !status.mounted)
    throw new Refused(
      "cannot mark a member as stopped unless its own volume is mounted",
      `the volume ${member.volume} of ${member.name} has the status "${status.disk}"${status.mounted ? "" : " and is not mounted"}`,
      "run `pulumi up` again to plan from the current state",
    );
  await writeVolumeMarker(guest, owner, member, { ...status, held: true });
}

/** Checks whether a member's volume records that the member must stay stopped. The volume must be mounted. */
export const isMemberMarkedStopped = async (guest: Guest): Promise<boolean> =>
  (await guest.probe(`! ${markedStoppedShellCondition} 2>/dev/null || echo held`)) !== "";

/** Removes the "stay stopped" flag from a member's volume, so that its database can start again. */
export async function clearMemberStoppedMark(guest: Guest, owner: ClusterIdentity, member: Member): Promise<void> {
  const [{ held, ...status }] = await observeDataVolume(guest, owner, member, ":");
  if (held) await writeVolumeMarker(guest, owner, member, status);
}

/** Returns the used and total bytes of the data volume, or undefined if it is not mounted. */
export async function readVolumeUsage(guest: Guest): Promise<{ used: number; size: number } | undefined> {
  const output = await guest.probe(
    sh`! mountpoint -q ${mountPoint} || df --block-size=1 --output=used,size ${mountPoint} | tail -n 1`,
  );
  const [used, size] = output.trim().split(/\s+/).map(Number);
  return size === undefined ? undefined : { used: used!, size };
}
