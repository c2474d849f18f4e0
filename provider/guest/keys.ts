import { withAuthorizedKey, withoutPreviousKeys } from "../security/sshKeys";
import type { Guest } from "./guest";
import { sh } from "./shell";

/** Reads a user's `authorized_keys` file from its default location on Debian. */
async function readAuthorizedKeys(guest: Guest, user: string): Promise<{ path: string; owner: string; text: string }> {
  const [home = "", group = "", ...lines] = (
    await guest.probe(sh`
home=$(getent passwd ${user} | cut -d : -f 6); echo "$home"; id -gn ${user}
[ ! -e "$home/.ssh/authorized_keys" ] || cat "$home/.ssh/authorized_keys"`)
  ).split("\n");
  return { path: `${home}/.ssh/authorized_keys`, owner: `${user}:${group}`, text: lines.join("\n") };
}

/** Adds a public key to the login user's `authorized_keys`, and keeps the existing keys. */
export async function authorizeSshKey(guest: Guest, user: string, key: string): Promise<void> {
  const { path, owner, text } = await readAuthorizedKeys(guest, user);
  const updated = withAuthorizedKey(text, key);
  if (updated === text) return;
  await guest.run(
    sh`home=$(getent passwd ${user} | cut -d : -f 6); [ -d "$home/.ssh" ] || install -d -m 700 -o ${user} -g ${owner.split(":")[1]!} "$home/.ssh"`,
  );
  await guest.write(path, updated, { mode: "600", owner });
}

/** Removes previous public keys from `authorized_keys`. The connection must already use the current key. */
export async function revokePreviousSshKeys(
  guest: Guest,
  user: string,
  previousKeys: string[],
  currentKey: string,
): Promise<void> {
  const { path, owner, text } = await readAuthorizedKeys(guest, user);
  const updated = withoutPreviousKeys(text, previousKeys, currentKey);
  if (updated !== text) await guest.write(path, updated, { mode: "600", owner });
}
