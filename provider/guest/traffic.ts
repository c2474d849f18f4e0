import type { ProgressCounters } from "../waiting";
import type { Guest } from "./guest";
import { sh } from "./shell";
import { mountPoint } from "./volume";

/**
 * The smallest amount of I/O, in MiB, that counts as progress. An idle server writes less than this in half an hour.
 */
const progressStepMib = 64;

/**
 * Returns the MiB read from and written to the data volume since boot, or an empty object if the kernel reports no I/O
 * statistics.
 *
 * Callers watch this number to tell a slow start from a stuck one. It grows during a state transfer, a data load or a
 * log replay. Do not use it while a member receives clients' writes, because those would extend the wait forever.
 */
export async function measureVolumeIo(guest: Guest): Promise<ProgressCounters> {
  const stat = await guest.probe(sh`cat "/sys/dev/block/$(mountpoint -d ${mountPoint})/stat" 2>/dev/null || true`);
  const [, , read = NaN, , , , written = NaN] = stat.trim().split(/\s+/).map(Number);
  // The kernel counts 512-byte sectors, regardless of the disk's sector size.
  const mib = (read + written) / 2048;
  return Number.isNaN(mib) ? {} : { "MiB of disk I/O": Math.floor(mib / progressStepMib) * progressStepMib };
}
