import type { Guest } from "../../../guest/guest";
import type { CertificateAuthority } from "../../../document/inputs";
import { runReadCommands, isErrorReply } from "../cluster/client";
import type { Node } from "../cluster/nodes";
import { complementSlots, parseSlots } from "./slots";

/**
 * A Lua script that returns the slots in which the server has keys. Its arguments are the first and last slot of each
 * range.
 */
const slotsWithKeysScript = `local held = {}
for at = 1, #ARGV, 2 do
  for slot = tonumber(ARGV[at]), tonumber(ARGV[at + 1]) do
    if redis.call('CLUSTER', 'COUNTKEYSINSLOT', slot) > 0 then held[#held + 1] = slot end
  end
end
return held`;

/**
 * Returns the slots in which a primary has keys although another node owns the slot. An interrupted slot migration
 * leaves such keys, and clients cannot find them. `CLUSTER NODES` is not enough to detect this: after both shards have
 * failed over, it no longer shows the slot as migrating.
 */
export async function findSlotsWithStrayKeys(
  guest: Guest,
  authority: CertificateAuthority,
  { of, slots }: Node,
): Promise<number[]> {
  if (of !== undefined) return [];
  const [reply] = await runReadCommands(guest, authority, [
    ["EVAL", slotsWithKeysScript, 0, ...complementSlots(parseSlots(slots)).flat()],
  ]);
  if (isErrorReply(reply)) throw new Error(`cannot list the slots in which ${guest.name} has keys: ${reply.error}`);
  return reply as number[];
}
