import { installStartGuard } from "../../guest/guard";
import type { Guest } from "../../guest/guest";
import { sh } from "../../guest/shell";
import type { CassandraContext } from "./cql";
import {
  dataDirectoryName,
  cassandraYamlPath,
  clientPort,
  rackPropertiesFile,
  runningConfigSnapshotPath,
  serverPackage,
} from "./configuration";
import { heapSizeInMib } from "./options";
import { installStartRetryService } from "./retryService";

export const systemdUnitName = `${serverPackage.name}.service`;
export const unitFilePath = `/etc/systemd/system/${systemdUnitName}`;
/** The file with JVM options for a single start. It is under /run, so a reboot removes it. */
export const oneTimeJvmOptionsFile = "/run/datastores/once";

/** Returns the environment variables that set the JVM heap size. Cassandra 4.1 needs `HEAP_NEWSIZE`; 5.0 ignores it. */
const heapSizes = (heap: string | undefined): string =>
  heap === undefined ? "" : `MAX_HEAP_SIZE=${heap} HEAP_NEWSIZE=${Math.ceil(heapSizeInMib(heap) / 4)}M`;

/**
 * A shell expression for the JVM option that makes Cassandra assume at least two processors.
 *
 * With one processor, Cassandra has a single response thread. In 5.0, each write to the repair history table blocks
 * that thread until the write times out. Repairing even an empty table then takes minutes.
 */
const minProcessorsOption = "$$([ $$(nproc) -gt 2 ] || echo -Dcassandra.available_processors=2)";

/**
 * Returns the text of Cassandra's systemd unit. It replaces Apache's init script, which does not report readiness. The
 * unit stays `activating` until the client port opens. A joining member opens that port only after streaming.
 */
export const renderUnit = (heap: string | undefined, address: string): string => `[Unit]
Description=Apache Cassandra
After=network-online.target
Wants=network-online.target

[Service]
Type=exec
SyslogIdentifier=cassandra
User=cassandra
Group=cassandra
LimitNOFILE=1048576
LimitNPROC=32768
LimitMEMLOCK=infinity
LimitAS=infinity
Environment=${heapSizes(heap)}
EnvironmentFile=-${oneTimeJvmOptionsFile}
ExecStart=/bin/sh -c 'exec /usr/sbin/cassandra -f -Dcassandra.config=file://${cassandraYamlPath} -Dcassandra-rackdc.properties=file://${rackPropertiesFile} ${minProcessorsOption}'
ExecStartPost=/bin/bash -c 'while kill -0 $MAINPID 2>/dev/null; do (exec 3<>/dev/tcp/${address}/${clientPort}) 2>/dev/null && exit; sleep 1; done; exit 1'
SuccessExitStatus=143

[Install]
WantedBy=multi-user.target
`;

/**
 * Installs Cassandra's systemd unit, without affecting a running server. An existing unit file is kept: it holds the
 * heap size, so it changes together with cassandra.yaml. This function also installs:
 * - The start guard, which lets Cassandra start only on the member's own data volume.
 * - The retry service, which starts Cassandra again if it failed to start at boot.
 */
export async function installSystemdUnit(cluster: CassandraContext, guest: Guest, address: string): Promise<void> {
  if ((await guest.probe(sh`ls ${unitFilePath} 2>/dev/null || true`)) === "")
    await guest.write(unitFilePath, renderUnit(cluster.spec.options.heap, address));
  const snapshotOptions = `mkdir -p /run/datastores; cp ${cassandraYamlPath} ${runningConfigSnapshotPath}`;
  await installStartGuard(guest, systemdUnitName, {
    server: serverPackage.name,
    user: "cassandra",
    configured: cassandraYamlPath,
    data: `${dataDirectoryName}/data`,
    first: `/bin/sh -c "${snapshotOptions}"`,
  });
  await installStartRetryService(guest);
  await guest.run(sh`systemctl daemon-reload`);
}
