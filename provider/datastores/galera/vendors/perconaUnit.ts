import { dataPath } from "../settings/configuration";
import type { Vendor } from "./vendor";

/** A script that is installed on a member for its systemd unit. */
interface UnitScript {
  path: string;
  text: string;
}

/**
 * A script that recovers the server's start position and passes it to systemd. It wraps Percona's own script, which
 * reads the data directory and fails if the member has no data yet.
 */
const startPositionScript: UnitScript = {
  path: "/usr/local/lib/datastores/note-position",
  text: `#!/bin/sh
systemctl unset-environment _WSREP_START_POSITION
[ -e ${dataPath}/ibdata1 ] || exit 0
position=$(/usr/bin/mysql-systemd galera-recovery) || exit 1
systemctl set-environment _WSREP_START_POSITION="$position"
`,
};

/**
 * A script that bootstraps a cluster like MariaDB's script of the same name, for the provider and for operators.
 * Percona's `mysql@bootstrap` unit is masked: a server in that unit would bypass the start guards, and its member would
 * appear to be down.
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
 * Lines that make the unit of Percona XtraDB Cluster start like MariaDB's: a member can join with one-time options, and
 * the same unit can bootstrap a cluster.
 *
 * They replace Percona's own pre-start commands, which would initialize data on a member that should receive it from a
 * donor. In the first minutes after a boot, those commands also refuse to start a member that lost power
 * (`build-ps/debian/extra/mysql.service` and `mysql-systemd`).
 */
const startLines = [
  "RuntimeDirectory=mysqld",
  "RuntimeDirectoryPreserve=yes",
  `ExecStartPre=+${startPositionScript.path}`,
  "ExecStart=",
  "ExecStart=/usr/sbin/mysqld $MYSQLD_OPTS $_WSREP_NEW_CLUSTER $_WSREP_START_POSITION",
];

/**
 * Lines that clear Percona's own commands. Its `ExecStop` would stop the server before the eviction check runs, and
 * systemd stops the server anyway.
 */
const resetLines = ["ExecStartPre=", "ExecStop="];

/** Returns a vendor's additions to the common systemd unit: lines to put first, lines to put last, and scripts. */
export const systemdUnitAdditions = ({
  name,
}: Vendor): { before: string[]; after: string[]; programs: UnitScript[] } =>
  name === "percona"
    ? { before: resetLines, after: startLines, programs: [startPositionScript, bootstrapScript] }
    : { before: [], after: [], programs: [] };
