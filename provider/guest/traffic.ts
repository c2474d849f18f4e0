import type { Progress } from "../eventually";
import type { Guest } from "./guest";
import { sh } from "./shell";
import { mountPoint } from "./volume";

/** MiB of which each step counts as progress: what an idle server writes in half an hour is less. */
const step = 64;

/**
 * How much was read from and written to a member's data volume since its guest booted: it grows while data arrive, are
 * loaded, or a log is replayed, whatever the database says of itself. Nothing where the kernel does not tell.
 */
export async function traffic(guest: Guest): Promise<Progress> {
  const stat = await guest.probe(sh`cat "/sys/dev/block/$(mountpoint -d ${mountPoint})/stat" 2>/dev/null || true`);
  const [, , read = NaN, , , , written = NaN] = stat.trim().split(/\s+/).map(Number);
  // The kernel's sectors have 512 bytes, whatever the disk's have.
  const mib = (read + written) / 2048;
  return Number.isNaN(mib) ? {} : { "MiB read and written there": Math.floor(mib / step) * step };
}
