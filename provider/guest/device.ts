import { sh } from "./shell";

/**
 * Returns shell commands that set `$device` to the device path of a Cinder volume. `$device` is empty if the volume is
 * not attached, or if `volume` is empty.
 *
 * The device is found by volume ID, because kernel names such as vdb may change at each boot.
 */
export function findVolumeDeviceScript(volume: string): string {
  // An empty ID would match every device.
  if (volume === "") return "device=\n";
  // udev's names contain the ID after a prefix that depends on the bus: virtio-…, scsi-0QEMU_QEMU_HARDDISK_…, wwn-0x….
  // Some names omit the ID's dashes, and some truncate the ID. If udev has no such name, the kernel may still report
  // the ID as the disk's serial number.
  const idPrefix = volume.slice(0, 20);
  const namePattern = sh`*${idPrefix.replaceAll("-", "")}*`;
  const grepForId = sh`grep -qaF ${idPrefix}`;
  return `device=$(shopt -s nullglob
for path in /dev/disk/by-id/*; do
  case "\${path//-/}" in *part[0-9]*) ;; ${namePattern}) echo "$path"; exit;; esac
done
for file in /sys/block/*/serial /sys/block/*/device/serial /sys/block/*/device/vpd_pg80; do
  ! ${grepForId} "$file" 2>/dev/null || { cut -d / -f 4 <<<"$file" | sed 's|^|/dev/|'; exit; }
done)
`;
}
