import type { Guest } from "../../guest/guest";
import { majorityWriteConcern, readOrThrow, runCommand, type CommandReply } from "./mongosh";

/**
 * Sets the default read and write concerns to majority, unless a user has already set a default write concern. `guest`
 * is a router, or the primary of a plain replica set.
 */
export async function setMajorityDefaults(guest: Guest): Promise<void> {
  const current = await readOrThrow<CommandReply & { defaultWriteConcernSource?: string }>(guest, {
    getDefaultRWConcern: 1,
  });
  if (current.defaultWriteConcernSource !== "implicit") return;
  const concerns = { defaultReadConcern: { level: "majority" }, defaultWriteConcern: { w: "majority" } };
  await runCommand(guest, { setDefaultRWConcern: 1, ...concerns, ...majorityWriteConcern });
}
