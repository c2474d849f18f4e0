import type { Guest } from "../../../guest/guest";
import type { Authority } from "../../../document/inputs";
import { ask, isError } from "../cluster/client";
import type { Node } from "../cluster/nodes";
import { missing, read } from "./slots";

/** Says of which slots a server has keys; asked for the first and the last slot of each range. */
const held = `local held = {}
for at = 1, #ARGV, 2 do
  for slot = tonumber(ARGV[at]), tonumber(ARGV[at + 1]) do
    if redis.call('CLUSTER', 'COUNTKEYSINSLOT', slot) > 0 then held[#held + 1] = slot end
  end
end
return held`;

/**
 * The slots of which a primary has keys though another owns them. They came before a move was cut, and clients do not
 * find them. Where both shards have had a failover since, no member says any more that such a slot is on its way.
 */
export async function straysOf(guest: Guest, authority: Authority, { of, slots }: Node): Promise<number[]> {
  if (of !== undefined) return [];
  const [answer] = await ask(guest, authority, [["EVAL", held, 0, ...missing(read(slots)).flat()]]);
  if (isError(answer))
    throw new Error(`the server on ${guest.name} does not say of which slots it has keys: ${answer.error}`);
  return answer as number[];
}
