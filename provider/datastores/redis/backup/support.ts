import type { BackupSupport } from "../../../backup/support";
import { closePort, openClosedPort } from "../../../guest/closedPort";
import { memberNamesOf } from "../../../planning/spec";
import { waitForClusterAgreement } from "../cluster/agreement";
import { adminCredentials } from "../cluster/client";
import type { Options } from "../options";
import { saveToDisk } from "../persistence/saving";
import { configDirectory, dataPath, port, vendorPackagesAndUser } from "../settings/configuration";
import { shardOf } from "../status";

/** The last member of a shard is usually a replica, so it comes first. */
const membersByShard = (members: string[]): Record<string, string[]> =>
  Object.fromEntries(
    [...new Set(members.map(shardOf))].map((shard) => [
      `shard-${shard}`,
      members.filter((name) => shardOf(name) === shard).reverse(),
    ]),
  );

export const backupSupport: BackupSupport<Options> = {
  programFolder: __dirname,
  parts: membersByShard,
  pointInTime: () => "no",
  logsInWithAuthority: true,
  settings: ({ spec, authority }, { address }) => ({
    vendor: spec.options.vendor,
    server: vendorPackagesAndUser(spec.options).server,
    ...{ address, port, data: dataPath, certificates: configDirectory, logins: adminCredentials(authority) },
    members: Object.fromEntries(spec.members.map((member) => [member.address, member.name])),
    ...(spec.backups?.restore && { version: spec.options.version }),
  }),
  restoreSteps(members) {
    const on = Object.values(membersByShard(members)).map((shard) => shard.at(-1)!);
    return [
      { do: "download", on, stage: "before start" },
      { do: "load", on, stage: "after start" },
    ];
  },
  /** Keeps clients out until all keys are loaded and saved, because the load would overwrite what they write. */
  async aroundRestoreStep(cluster, step, runOnMembers) {
    const [names, addresses] = [memberNamesOf(cluster.spec), cluster.spec.members.map(({ address }) => address)];
    const guests = await Promise.all(names.map(cluster.guest));
    await Promise.all(guests.map((guest) => closePort(guest, port, addresses)));
    await runOnMembers();
    if (step !== "load") return;
    await waitForClusterAgreement(cluster, names, guests[0]!, "in");
    await saveToDisk(cluster, names, guests[0]!);
  },
  afterRestore: openClosedPort,
};
