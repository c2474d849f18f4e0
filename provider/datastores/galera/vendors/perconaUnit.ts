import { dataPath } from "../settings/configuration";
import type { Vendor } from "./vendor";

/** A script that is installed on a member for its systemd unit. */
interface UnitScript {
  path: string;
  text: string;
}

/**
 * A script that recovers the Galera position (state UUID and seqno) of the data, and passes it to the server through
 * systemd's environment. It wraps Percona's own recovery script, and skips it on a member without data, where it would
 * fail.
 *
 * It first deletes the partial copy that an interrupted state transfer has left, because Percona's transfer script
 * exits if that directory exists. Percona's own unit empties the whole data directory instead.
 */
const startPositionScript: UnitScript = {
  path: "/usr/local/lib/datastores/note-position",
  text: `#!/bin/sh
systemctl unset-environment _WSREP_START_POSITION
rm -rf ${dataPath}/sst-xb-tmpdir
[ -e ${dataPath}/ibdata1 ] && [ ! -e ${dataPath}/sst_in_progress ] || exit 0
position=$(/usr/bin/mysql-systemd galera-recovery) || exit 1
systemctl set-environment _WSREP_START_POSITION="$position"
`,
};

/**
 * A `galera_new_cluster` script for Percona, which bootstraps a cluster like MariaDB's script of that name.
 *
 * It replaces Percona's `mysql@bootstrap` unit, which is masked. A server in that unit would bypass this package's
 * checks against unsafe starts, and would be reported as down.
 */
const bootstrapScript: UnitScript = {
  path: "/usr/local/sbin/galera_new_cluster",
  text: `#!/bin/sh
systemctl set-environment _WSREP_NEW_CLUSTER=--wsrep-new-cluster
systemctl start mysql
ended=$?
systemctl unset-environment _WSREP_NEW_CLUSTER
exit $ended
`,
};

/**
 * systemd unit lines that make Percona XtraDB Cluster start the way MariaDB does. The provider can then pass extra
 * flags for a single start in `MYSQLD_OPTS`, and can bootstrap a cluster with the same unit.
 *
 * They replace Percona's own pre-start commands (`build-ps/debian/extra/mysql.service`), which have two problems:
 * - They initialize data on a member that should receive it from a donor.
 * - In the first minutes after a boot, they refuse to start a member that lost power (see `mysql-systemd`).
 */
const startLines = [
  "RuntimeDirectory=mysqld",
  "RuntimeDirectoryPreserve=yes",
  `ExecStartPre=+${startPositionScript.path}`,
  "ExecStart=",
  "ExecStart=/usr/sbin/mysqld $MYSQLD_OPTS $_WSREP_NEW_CLUSTER $_WSREP_START_POSITION",
];

/**
 * systemd unit lines that clear Percona's own `ExecStartPre` and `ExecStop`. Percona's `ExecStop` would stop the server
 * before this package can ask it whether the member was evicted. That command is not needed, because systemd stops the
 * server with a signal.
 */
const resetLines = ["ExecStartPre=", "ExecStop="];

/** Returns a vendor's additions to the common systemd unit: lines to put first, lines to put last, and scripts. */
export const systemdUnitAdditions = ({
  name,
}: Vendor): { before: string[]; after: string[]; programs: UnitScript[] } =>
  name === "percona"
    ? { before: resetLines, after: startLines, programs: [startPositionScript, bootstrapScript] }
    : { before: [], after: [], programs: [] };
