import { installStartGuard } from "../../guest/guard";
import type { Guest } from "../../guest/guest";
import { sh } from "../../guest/shell";
import type { CassandraContext } from "./cql";
import { dataDirectory, optionsFile, clientPort, rackFile, runningOptionsFile, serverPackage } from "./configuration";
import { heapSizeInMib } from "./options";
import { installRetryService } from "./retryService";

export const unit = `${serverPackage.name}.service`;
/** The file with JVM options for a single start. It is under /run, so a reboot removes it. */
export const oneTimeJvmOptionsFile = "/run/datastores/once";

/** Returns the heap variables. Cassandra 4.1 also requires the young generation's size, which 5.0 ignores. */
const heapSizes = (heap: string | undefined): string =>
  heap === undefined ? "" : `MAX_HEAP_SIZE=${heap} HEAP_NEWSIZE=${Math.ceil(heapSizeInMib(heap) / 4)}M`;

/**
 * A shell expression that makes Cassandra assume at least two processors. With one, it has a single response thread. A
 * repair in 5.0 then blocks that thread on each write to its history table until the write times out, so even an empty
 * table takes minutes.
 */
const minProcessorsOption = "$$([ $$(nproc) -gt 2 ] || echo -Dcassandra.available_processors=2)";

/**
 * Returns the systemd unit. It replaces Apache's init script, which does not report when a server is ready. The unit
 * stays `activating` until the client port is open, which for a joining member is after streaming ends.
 */
const unitText = (heap: string | undefined, address: string): string => `[Unit]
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
ExecStart=/bin/sh -c 'exec /usr/sbin/cassandra -f -Dcassandra.config=file://${optionsFile} -Dcassandra-rackdc.properties=file://${rackFile} ${minProcessorsOption}'
ExecStartPost=/bin/bash -c 'while kill -0 $MAINPID 2>/dev/null; do (exec 3<>/dev/tcp/${address}/${clientPort}) 2>/dev/null && exit; sleep 1; done; exit 1'
SuccessExitStatus=143

[Install]
WantedBy=multi-user.target
`;

/**
 * Installs the systemd unit, its start guard and the retry service. A running server is unaffected until it restarts.
 */
export async function installGuardedUnit(cluster: CassandraContext, guest: Guest, address: string): Promise<void> {
  await guest.write(`/etc/systemd/system/${unit}`, unitText(cluster.spec.options.heap, address));
  const snapshotOptions = `mkdir -p /run/datastores; cp ${optionsFile} ${runningOptionsFile}`;
  await installStartGuard(guest, unit, {
    server: serverPackage.name,
    user: "cassandra",
    configured: optionsFile,
    data: `${dataDirectory}/data`,
    first: `/bin/sh -c "${snapshotOptions}"`,
  });
  await installRetryService(guest);
  await guest.run(sh`systemctl daemon-reload`);
}
