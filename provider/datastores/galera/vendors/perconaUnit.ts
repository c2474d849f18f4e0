import { dataPath } from "../settings/configuration";
import type { Vendor } from "./vendor";

/** A program on a member that its unit runs. */
interface Program {
  path: string;
  text: string;
}

/**
 * Tells systemd from which position the server is to start, by the package's own script. That one looks into the data
 * directory, and fails where a member has still to get its data.
 */
const positionNote: Program = {
  path: "/usr/local/lib/datastores/note-position",
  text: `#!/bin/sh
systemctl unset-environment _WSREP_START_POSITION
[ -e ${dataPath}/ibdata1 ] || exit 0
position=$(/usr/bin/mysql-systemd galera-recovery) || exit 1
systemctl set-environment _WSREP_START_POSITION="$position"
`,
};

/**
 * Begins a cluster as MariaDB's program of this name does, for runs and for people. Percona's own `mysql@bootstrap` is
 * masked: a server in another unit would pass none of the guards, and its member would be taken for down.
 */
const newCluster: Program = {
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
 * Lines for the unit of Percona XtraDB Cluster, which then starts as MariaDB's does: a member joins with options for one
 * start, and one unit begins a cluster too. What the package's own unit does before a start it would do here as well:
 * it makes first data where a member is to get those of others, and in the first minutes after a boot it starts no member
 * that lost power (`build-ps/debian/extra/mysql.service` and `mysql-systemd`).
 */
const lines = [
  "RuntimeDirectory=mysqld",
  "RuntimeDirectoryPreserve=yes",
  `ExecStartPre=+${positionNote.path}`,
  "ExecStart=",
  "ExecStart=/usr/sbin/mysqld $MYSQLD_OPTS $_WSREP_NEW_CLUSTER $_WSREP_START_POSITION",
];

/** The package's own `ExecStop` would end the server before it is asked whether the others excluded it. systemd ends it too. */
const cleared = ["ExecStartPre=", "ExecStop="];

/** What a vendor's unit needs beside what all of them need: lines that come first, lines that come last, and programs. */
export const unitOf = ({ name }: Vendor): { before: string[]; after: string[]; programs: Program[] } =>
  name === "percona"
    ? { before: cleared, after: lines, programs: [positionNote, newCluster] }
    : { before: [], after: [], programs: [] };
