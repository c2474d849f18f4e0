import type { BackupSupport } from "../../../backup/support";
import { closePort, openClosedPort } from "../../../guest/closedPort";
import { memberNamesOf } from "../../../planning/spec";
import { caCertificateFile, cassandraYamlPath, clientPort, dataPath, deriveProviderRoleLogins } from "../configuration";
import { nodetoolCommand } from "../nodetool";
import type { Options } from "../options";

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
    ...(spec.backups?.restore && { version: spec.options.version }),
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
  async aroundRestoreStep({ spec, guest }, step, runOnMembers) {
    if (step === "download") return runOnMembers();
    const guests = await Promise.all(memberNamesOf(spec).map(guest));
    const addresses = spec.members.map(({ address }) => address);
    const tellAll = (command: string) => Promise.all(guests.map((each) => each.run(nodetoolCommand(command))));
    await Promise.all(guests.map((each) => closePort(each, clientPort, addresses)));
    if (step === "load") await tellAll("disableautocompaction");
    await runOnMembers();
    if (step === "load") await tellAll("enableautocompaction");
  },
  afterRestore: openClosedPort,
};
