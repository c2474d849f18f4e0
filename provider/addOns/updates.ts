import type { Guest } from "../guest/guest";

/** The updates that a member lacks, according to its last `apt update`. */
export interface PendingUpdates {
  /** The number of packages with a security update, including the database's own. */
  security: number;
  needsReboot: boolean;
}

/** Prints the number of security updates, and then 1 if the system needs a reboot or else 0. */
export const pendingUpdatesScript = `LC_ALL=C apt list --upgradable 2>/dev/null | grep -c '^[^ ]*/[^ ]*-security' || true
running=/boot/vmlinuz-$(uname -r); newest=$(find /boot -maxdepth 1 -name 'vmlinuz-*' | sort -V | tail -n 1)
if [ -e /run/reboot-required ] || [ "\${newest:-$running}" != "$running" ]; then echo 1; else echo 0; fi`;

export async function readPendingUpdates(guest: Guest): Promise<PendingUpdates | undefined> {
  const [, count, reboot] = /^(\d+)\n([01])$/m.exec(await guest.probe(pendingUpdatesScript)) ?? [];
  return count === undefined ? undefined : { security: Number(count), needsReboot: reboot === "1" };
}
