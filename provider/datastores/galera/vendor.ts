import type { Guest } from "../../guest/guest";
import type { Source } from "../../guest/sources";

/** What the vendors of servers with Galera call otherwise, or do otherwise. */
export interface Vendor {
  name: "mariadb" | "percona";
  /** As people call the server. */
  title: string;
  /** The package that gives the server its version. */
  server: string;
  /** What a member runs on. */
  packages: string[];
  /** How the names of those begin that are to be of one version on all members: the server, and what copies its data. */
  families: string[];
  /** What the server's packages depend on of each other, as apt's preferences name it. */
  related: string[];
  /** The unit that runs the server. */
  unit: string;
  /** The program by which root talks to the server, and the server's own. */
  client: string;
  daemon: string;
  /** The client's option by which it verifies whom it talks to. */
  verify: string;
  /** Read after the package's own option files. */
  optionsFile: string;
  /** The table of accounts. */
  users: string;
  /** Units that would hold the server's port. */
  sockets: string[];
  /**
   * Begins each session of the package. What is set for clients does not bind it: another `sql_mode` reads its
   * statements otherwise, and nobody could take a limit back that holds for all. And it reads at once where a member is
   * behind: it asks why. No `GRANT` makes a user, who would need no password.
   */
  sessionStart: string;
  /** Has the server tell the position of its data, and end. */
  recover: string;
  /** Starts the server as the first of a new cluster. */
  begin: string[];
  /** The vendor's own package source, for what Debian has not. */
  repository?(version: string, suite: string): Source;
  /** Whether the server upgrades its tables by itself, and makes the same ones whatever its version. */
  upgradesItself: boolean;
}

const reading = "SET SESSION TRANSACTION READ WRITE";

export const mariadb: Vendor = {
  name: "mariadb",
  title: "MariaDB",
  server: "mariadb-server",
  packages: ["mariadb-server", "galera-4", "mariadb-backup", "socat", "xfsprogs"],
  families: ["mariadb", "galera"],
  related: ["/^(lib)?mariadb/", "mysql-common"],
  unit: "mariadb",
  client: "mariadb",
  daemon: "mariadbd",
  verify: "--ssl-verify-server-cert",
  optionsFile: "/etc/mysql/mariadb.conf.d/99-datastore.cnf",
  users: "mysql.global_priv",
  sockets: ["mariadb.socket", "mariadb-extra.socket"],
  sessionStart: `SET SESSION sql_mode = NO_AUTO_CREATE_USER, sql_big_selects = ON, max_statement_time = 0, wsrep_sync_wait = 0; ${reading}`,
  // Without TLS, so that a member that has lost its key still tells its position.
  recover: "mariadbd --user=mysql --wsrep-recover --skip-ssl --disable-log-error",
  begin: ["galera_new_cluster"],
  upgradesItself: false,
};

/** Begins a cluster as MariaDB's `galera_new_cluster` does, by a word to systemd that the unit passes on. */
const beginCluster =
  "systemctl set-environment _WSREP_NEW_CLUSTER=--wsrep-new-cluster; systemctl start mysql; ended=$?; systemctl unset-environment _WSREP_NEW_CLUSTER; exit $ended";

/** Names of packages, places and the unit: `build-ps/debian` in github.com/percona/percona-xtradb-cluster. */
export const percona: Vendor = {
  name: "percona",
  title: "Percona XtraDB Cluster",
  server: "percona-xtradb-cluster-server",
  packages: ["percona-xtradb-cluster", "percona-xtradb-cluster-server", "socat", "xfsprogs"],
  families: ["percona"],
  related: ["/^percona-xtradb-cluster/"],
  unit: "mysql",
  client: "mysql",
  daemon: "mysqld",
  verify: "--ssl-mode=VERIFY_CA",
  // After `mysqld.cnf`, by its name.
  optionsFile: "/etc/mysql/mysql.conf.d/zz-datastore.cnf",
  users: "mysql.user",
  sockets: [],
  sessionStart: `SET SESSION sql_mode = '', sql_big_selects = ON, max_execution_time = 0, wsrep_sync_wait = 0; ${reading}`,
  recover: "mysqld --user=mysql --wsrep-recover --log-error-verbosity=3 --skip-log-error",
  repository: (version, suite) => ({
    source: `deb https://repo.percona.com/pxc-${version === "8.0" ? "80" : "84-lts"}/apt ${suite} main`,
    key: "https://repo.percona.com/yum/PERCONA-PACKAGING-KEY",
  }),
  begin: ["/bin/sh", "-c", beginCluster],
  upgradesItself: true,
};

export const vendors = { mariadb, percona };

/** A guest that knows whose server it has. */
export interface Server extends Guest {
  vendor?: Vendor;
}

/** Whose server a guest has. */
export const vendorOf = ({ vendor = mariadb }: Server): Vendor => vendor;

/** A guest that knows whose server it has: all else it does as before. */
export const withVendor = (guest: Guest, name: Vendor["name"]): Server =>
  name === "mariadb" ? guest : Object.assign(Object.create(guest) as Guest, { vendor: vendors[name] });
