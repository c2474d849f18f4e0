import execa from "execa";
import { queryServers } from "../../../../provider/datastores/redis/cluster/polling";
import { buildSlotMoverInput, renderSlotMoverFiles } from "../../../../provider/datastores/redis/slots/move";
import { slotCount, type Slots } from "../../../../provider/datastores/redis/slots/slots";
import { cluster } from "../../../support/cluster";
import type { Lab } from "./lab";

/** The slot of a key: its CRC-16 (Redis: Cluster specification, Appendix A). */
export function slotOf(key: string): number {
  let crc = 0;
  for (const byte of Buffer.from(key)) {
    crc ^= byte << 8;
    for (let bit = 0; bit < 8; bit++) crc = ((crc & 0x8000) === 0 ? crc << 1 : (crc << 1) ^ 0x1021) & 0xffff;
  }
  return crc % slotCount;
}

/** The first number whose decimal string hashes to each slot, among those tried so far. */
const numbers = new Map<number, number>();
let next = 0;

/** Returns a key prefix that hashes to this slot. */
export function keyIn(slot: number): string {
  for (; !numbers.has(slot); next++) if (!numbers.has(slotOf(`${next}`))) numbers.set(slotOf(`${next}`), next);
  return `{${numbers.get(slot)}}`;
}

/** Starts the program that moves slots, as the package does, on a member of a third shard. */
export async function moving(
  lab: Lab,
  from: string,
  to: string,
  slots: Slots,
): Promise<{ ended: execa.ExecaChildProcess }> {
  const guest = async (name: string) => lab.guest(name);
  const of = cluster([], {}, guest);
  const redis = {
    ...of,
    authority: lab.authority,
    spec: {
      ...of.spec,
      members: lab.members,
      options: { vendor: "redis" as const, persistence: "every-second" as const, configuration: {} },
    },
  };
  const said = await queryServers(
    redis,
    lab.members.map(({ name }) => name),
  );
  const files = Object.entries(renderSlotMoverFiles()).map(([name, text]) => lab.program("db-3-1", name, text));
  return {
    ended: execa("python3", ["-B", files.at(-1)!], {
      input: buildSlotMoverInput(redis, said, { from, to, slots }),
      reject: false,
      all: true,
    }),
  };
}
