import { guardUnit } from "../../guest/guard";
import type { Guest } from "../../guest/guest";
import { sh } from "../../guest/shell";
import type { Cassandra } from "./cql";
import { dataDirectory, optionsFile, port, rackFile, runningFile, server } from "./configuration";
import { mibOf } from "./options";
import { installRetry } from "./retry";

export const unit = `${server.name}.service`;
/** Options of the server's JVM for one start alone. A boot knows them no more. */
export const onceFile = "/run/datastores/once";

/** Apache's script of 4.1 takes a heap only with the size of its young generation. That of 5.0 ignores the second. */
const heapSizes = (heap: string | undefined): string =>
  heap === undefined ? "" : `MAX_HEAP_SIZE=${heap} HEAP_NEWSIZE=${Math.ceil(mibOf(heap) / 4)}M`;

/**
 * Has a server reckon with two processors at least. With one it has a single thread for replies, and a repair of 5.0 waits
 * on that very thread for each line of its history until the write times out: minutes for a table of no rows.
 */
const twoProcessors = "$$([ $$(nproc) -gt 2 ] || echo -Dcassandra.available_processors=2)";

/**
 * The unit that starts the server. Apache's package has an init script, which does not tell when a server is ready. This
 * one is `activating` until clients are answered: of a member that joins, for as long as it gets its rows.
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
EnvironmentFile=-${onceFile}
ExecStart=/bin/sh -c 'exec /usr/sbin/cassandra -f -Dcassandra.config=file://${optionsFile} -Dcassandra-rackdc.properties=file://${rackFile} ${twoProcessors}'
ExecStartPost=/bin/bash -c 'while kill -0 $MAINPID 2>/dev/null; do (exec 3<>/dev/tcp/${address}/${port}) 2>/dev/null && exit; sleep 1; done; exit 1'
SuccessExitStatus=143

[Install]
WantedBy=multi-user.target
`;

/** Writes the unit, which starts a server only where it may. On one that runs it changes nothing until then. */
export async function guarded(cluster: Cassandra, guest: Guest, address: string): Promise<void> {
  await guest.write(`/etc/systemd/system/${unit}`, unitText(cluster.spec.options.heap, address));
  const first = `mkdir -p /run/datastores; cp ${optionsFile} ${runningFile}`;
  await guardUnit(guest, unit, {
    server: server.name,
    user: "cassandra",
    configured: optionsFile,
    data: `${dataDirectory}/data`,
    first: `/bin/sh -c "${first}"`,
  });
  await installRetry(guest);
  await guest.run(sh`systemctl daemon-reload`);
}
