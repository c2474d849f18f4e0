import { runJob } from "../../../backup/jobs";
import { installProgram } from "../../../backup/program";
import { commonSettings } from "../../../backup/settings";
import type { BackupSupport } from "../../../backup/support";
import { closePort, openClosedPort } from "../../../guest/closedPort";
import type { RunContext } from "../../../member/runContext";
import { memberNamesOf, type Member } from "../../../planning/spec";
import { runClient } from "../addOns/client";
import { caCertificateFile, cassandraYamlPath, clientPort, dataPath, deriveProviderRoleLogins } from "../configuration";
import { nodetoolCommand, systemKeyspaces } from "../nodetool";
import type { Options } from "../options";

/** Waits until a member has built its indexes and views, and compares what it serves with the backup's record. */
async function checkMember(cluster: RunContext<Options>, member: Member): Promise<void> {
  const guest = await cluster.guest(member.name);
  const settings = commonSettings({ name: "cassandra", support: backupSupport }, cluster, member);
  await installProgram(guest, backupSupport);
  const remark = await runJob<string | null>(guest, {
    command: "restore",
    input: { step: "check", source: cluster.restoreFrom, settings },
    description: "the indexes and views to be built",
  });
  if (remark) guest.log(remark);
}

/**
 * Returns the arguments of `nodetool` that name the tables and views of each keyspace. It leaves out those whose schema
 * disables compaction, because `enableautocompaction` would override that.
 */
async function compactedTables(cluster: RunContext<Options>): Promise<string[][]> {
  const statements = ["table", "view"].map(
    (kind) => `SELECT JSON keyspace_name, ${kind}_name AS name, compaction FROM system_schema.${kind}s`,
  );
  type Row = { keyspace_name: string; name: string; compaction: { enabled?: string } };
  const { rows } = await runClient<Row[][]>(cluster, cluster.spec.members[0]!, "probe", { statements });
  const tables = new Map<string, string[]>();
  for (const { keyspace_name: keyspace, name, compaction } of rows.flat())
    if (!systemKeyspaces.includes(keyspace) && compaction.enabled?.toLowerCase() !== "false")
      tables.set(keyspace, [...(tables.get(keyspace) ?? ["--", keyspace]), name]);
  return [...tables.values()];
}

export const backupSupport: BackupSupport<Options> = {
  programFolder: __dirname,
  packages: ["python3-cassandra"],
  parts: (members) => Object.fromEntries(members.map((name) => [name, [name]])),
  hasRedundantParts: true,
  pointInTime: () => "no",
  logsInWithAuthority: true,
  settings: ({ spec, authority }, { address }) => ({
    ...{ address, port: clientPort, caFile: caCertificateFile, yaml: cassandraYamlPath, data: `${dataPath}/data` },
    logins: deriveProviderRoleLogins(authority),
    dataCenter: spec.options.dataCenter,
    addresses: spec.members.map((member) => member.address),
    ...(spec.backups?.restore && { version: spec.options.version, configuration: spec.options.configuration }),
  }),
  restoreSteps: (members) => [
    { do: "download", on: members, stage: "before start" },
    { do: "create-schema", on: members.slice(0, 1), stage: "after start" },
    { do: "load", on: members, stage: "after start" },
    { do: "create-indexes", on: members.slice(0, 1), stage: "after start" },
  ],
  /**
   * Keeps clients out, and pauses compaction during the load. A compaction could drop one old replica's tombstone
   * before another replica's copy of the deleted row arrives.
   */
  async aroundRestoreStep(cluster, step, runOnMembers) {
    if (step === "download") return runOnMembers();
    const { spec, guest } = cluster;
    const guests = await Promise.all(memberNamesOf(spec).map(guest));
    const addresses = spec.members.map(({ address }) => address);
    const tables = step === "load" ? await compactedTables(cluster) : [];
    const tellAll = async (command: string) => {
      for (const words of tables) await Promise.all(guests.map((each) => each.run(nodetoolCommand(command, ...words))));
    };
    await Promise.all(guests.map((each) => closePort(each, clientPort, addresses)));
    await tellAll("disableautocompaction");
    await runOnMembers();
    await tellAll("enableautocompaction");
    // One member creates the indexes and views, but all build them, and at the same time.
    if (step === "create-indexes") for (const member of spec.members) await checkMember(cluster, member);
  },
  afterRestore: openClosedPort,
};
