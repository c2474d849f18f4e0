import type { Guest } from "../../../guest/guest";
import { sh } from "../../../guest/shell";
import { escapeRedisValue } from "../../../member/template";
import { configureSystemdUnit } from "../actions/prepare";
import type { RedisContext } from "../cluster/client";
import { vendorPackagesAndUser } from "../settings/configuration";

/** Formats a user's rules as a line of a configuration file. */
export const aclLine = (name: string, rules: string[]): string =>
  `user ${[name, ...rules].map(escapeRedisValue).join(" ")}\n`;

export const readAclFile = (guest: Guest, path: string): Promise<string> =>
  guest.probe(sh`[ ! -e ${path} ] || cat ${path}`);

/** Writes a file of users, which the server reads at its next start. */
export async function writeAclFile(cluster: RedisContext, guest: Guest, path: string, text: string): Promise<void> {
  const { user } = vendorPackagesAndUser(cluster.spec.options);
  // The unit of an earlier release does not include the file.
  if ((await readAclFile(guest, path)) === "") await configureSystemdUnit(cluster, guest);
  await guest.write(path, text, { mode: "600", owner: `${user}:${user}` });
}
