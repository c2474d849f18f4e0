import { Refused } from "../../errors";
import type { Guest } from "../../guest/guest";
import { parseKeyValues, sh } from "../../guest/shell";
import { isUnitDown, readUnitState } from "../../guest/unit";
import { rackPropertiesFile, runningConfigSnapshotPath, parseCassandraYaml } from "./configuration";
import type { CassandraContext } from "./cql";
import { heapSizeInMib } from "./options";
import { rackOfMember } from "./replicas";
import { refuseUnusableRuntimes } from "./runtimes";
import { systemdUnitName } from "./unit";

/** Refuses options that would prevent a server from starting at its next boot. Call it before writing them. */
export async function refuseUnusableOptions(cluster: CassandraContext, guest: Guest): Promise<void> {
  if (isUnitDown(await readUnitState(guest, systemdUnitName))) await refuseUnusableRuntimes(guest);
  await refuseLargeHeap(cluster, guest);
  await refusePlacementChange(cluster, guest);
}

/**
 * Throws if `heap` does not fit in a member's memory. A member that is about to be resized is exempt, because the
 * preview has already checked its new flavor.
 */
async function refuseLargeHeap(cluster: CassandraContext, guest: Guest): Promise<void> {
  const { heap } = cluster.spec.options;
  if (heap === undefined) return;
  const mib = Math.floor(Number(await guest.probe("awk '/^MemTotal:/ { print $2 }' /proc/meminfo")) / 1024);
  if (heapSizeInMib(heap) < mib || (await cluster.pendingServerChanges?.())?.resize[guest.name] !== undefined) return;
  throw new Refused(
    "`heap` must be smaller than a member's memory",
    `heap is ${heap}, and ${guest.name} has ${mib} MiB`,
    "set a smaller `heap`, such as half of the memory. Or choose a larger `flavor`",
  );
}

/**
 * Throws if the arguments would change the token count, data center or rack of a running server.
 *
 * The preview makes the same check against Pulumi's state. After a failed update, however, that state may not show
 * which values the servers actually use.
 */
async function refusePlacementChange({ spec: { options } }: CassandraContext, guest: Guest): Promise<void> {
  if (isUnitDown(await readUnitState(guest, systemdUnitName))) return;
  const read = (file: string) => guest.probe(sh`cat ${file} 2>/dev/null || true`);
  const { dc, rack } = parseKeyValues(await read(rackPropertiesFile));
  const changed = [
    {
      argument: "numTokens",
      has: parseCassandraYaml(await read(runningConfigSnapshotPath)).num_tokens,
      wanted: String(options.numTokens),
    },
    { argument: "dataCenter", has: dc, wanted: options.dataCenter },
    { argument: "availabilityZones", has: rack, wanted: rackOfMember(options, guest.name) },
  ].find(({ has, wanted }) => has !== undefined && has !== wanted);
  if (!changed) return;
  throw new Refused(
    `cannot change \`${changed.argument}\`, because it determines data placement`,
    `${guest.name} runs with ${changed.has}, but the new value is ${changed.wanted}`,
    "restore the previous value. To use the new value, create a new cluster and load the data into it",
  );
}
