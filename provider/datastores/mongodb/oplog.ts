import { Refused } from "../../errors";
import type { Guest } from "../../guest/guest";
import { oplogSizeIn, oplogSizeSetting } from "./configuration";
import { runCommand, runReadCommands, type CommandReply } from "./mongosh";
import { settingsFor, type Options } from "./options";
import { memberHasDataVolume, roleOf } from "./roles";

/** The smallest size that `replSetResizeOplog` accepts. A new member can start with a smaller oplog. */
const minResizeMib = 990;

/**
 * Returns the size in MiB that a member's oplog should get, or undefined if it has the desired size or no oplog yet.
 * MongoDB reads `oplogSizeMB` only when it creates the oplog.
 */
async function pendingOplogSize(guest: Guest, options: Options): Promise<number | undefined> {
  const desired = Number(settingsFor(options, roleOf(guest.name))[oplogSizeSetting] ?? 0);
  if (!memberHasDataVolume(guest.name) || !(desired > 0)) return undefined;
  const command = { collStats: "oplog.rs", $db: "local" };
  const [{ maxSize }] = await runReadCommands<[CommandReply & { maxSize?: number }]>(guest, command);
  return maxSize && Math.round(maxSize / 2 ** 20) !== desired ? desired : undefined;
}

/** Checks whether `resizeOplog` would change the oplog of a running member. */
export const needsOplogResize = async (guest: Guest, options: Options): Promise<boolean> =>
  ((await pendingOplogSize(guest, options)) ?? 0) >= minResizeMib;

/** Gives the oplog of a running member the desired size. `installed` is the config file that the member has now. */
export async function resizeOplog(guest: Guest, options: Options, installed: string): Promise<void> {
  const size = await pendingOplogSize(guest, options);
  if (size === undefined) return;
  if (size >= minResizeMib) return runCommand(guest, { replSetResizeOplog: 1, size: { $numberDouble: String(size) } });
  if (Number(oplogSizeIn(installed)) === size) return;
  throw new Refused(
    `cannot resize an existing oplog to less than ${minResizeMib} MiB`,
    `${oplogSizeSetting} is ${size} for ${guest.name}`,
    `set it to at least ${minResizeMib}, or revert it`,
  );
}
