import type { Guest } from "./guest";

/** Makes a guest reboot in a moment. Its SSH server stops at once, so the next login can only be after the boot. */
export async function requestReboot(guest: Guest): Promise<void> {
  await guest.run(`systemd-run --quiet --on-active=3 --timer-property=AccuracySec=100ms systemctl reboot --check-inhibitors=no
systemctl stop ssh.socket ssh.service 2>/dev/null || true`);
}
