import { Refused } from "../../errors";
import type { Guest } from "../../guest/guest";
import { assignments, sh } from "../../guest/shell";
import { isDown, stateOf } from "../../guest/unit";
import { rackFile, rackOf, runningFile, settingsIn } from "./configuration";
import type { Cassandra } from "./cql";
import { mibOf } from "./options";
import { unit } from "./unit";

/** Refuses options with which a server would not come back from its next boot. Call it before they are written. */
export async function refuseUnfitOptions(cluster: Cassandra, guest: Guest): Promise<void> {
  await refuseLargeHeap(cluster, guest);
  await refuseOtherPlacement(cluster, guest);
}

/** Refuses a heap that a member's memory cannot hold. A flavor that is still to come was judged by the preview. */
async function refuseLargeHeap(cluster: Cassandra, guest: Guest): Promise<void> {
  const { heap } = cluster.spec.options;
  if (heap === undefined) return;
  const mib = Math.floor(Number(await guest.probe("awk '/^MemTotal:/ { print $2 }' /proc/meminfo")) / 1024);
  if (mibOf(heap) < mib || (await cluster.pendingServerChanges?.())?.resize[guest.name] !== undefined) return;
  throw new Refused(
    "`heap` must fit into a member's memory",
    `heap is ${heap}, and ${guest.name} has ${mib} MiB`,
    "set a smaller `heap`, such as half of the memory, or a larger `flavor`",
  );
}

/**
 * Refuses other tokens, or another data center or rack, than a running server has. The preview refuses these too, but
 * after a failed run its state does not tell which values the servers got.
 */
async function refuseOtherPlacement({ spec: { options } }: Cassandra, guest: Guest): Promise<void> {
  if (isDown(await stateOf(guest, unit))) return;
  const read = (file: string) => guest.probe(sh`cat ${file} 2>/dev/null || true`);
  const { dc, rack } = assignments(await read(rackFile));
  const changed = [
    { argument: "numTokens", has: settingsIn(await read(runningFile)).num_tokens, wanted: String(options.numTokens) },
    { argument: "dataCenter", has: dc, wanted: options.dataCenter },
    { argument: "availabilityZones", has: rack, wanted: rackOf(options, guest.name) },
  ].find(({ has, wanted }) => has !== undefined && has !== wanted);
  if (!changed) return;
  throw new Refused(
    `\`${changed.argument}\` decides where rows lie, and cannot change`,
    `${guest.name} runs with ${changed.has}, and would get ${changed.wanted}`,
    "set it back, or give it to a new cluster and load the data there",
  );
}
