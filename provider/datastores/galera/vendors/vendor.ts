import type { Guest } from "../../../guest/guest";
import type { Source } from "../../../guest/sources";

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
  /** The package's other units that would hold the server's port, or run a server that no look sees. */
  masked: string[];
  /**
   * Begins each session of the package. What is set for clients does not bind it: another `sql_mode` reads its
   * statements otherwise, and nobody could take a limit back that holds for all. And it reads at once where a member is
   * behind: it asks why. No `GRANT` makes a user, who would need no password.
   */
  sessionStart: string;
  /** Has the server tell the position of its data, and end. */
  recover: string;
  /** Options with which the server judges its other options, and ends. */
  validate: string;
  /** Options with which it prints the values that it would start with, and ends. */
  listValues: string;
  /** The file in the data directory that has the names of time zones, and the pattern of a name in it. */
  zones: { file: string; row(name: string): string };
  /** The file in the data directory in which a donor says why it could not give its data. */
  donorLog: string;
  /** MiB beside the buffer pool: connections, dictionaries, and writes that are under way. */
  memory: number;
  /** The vendor's own package source, for what Debian has not. Without a version it is that of the newest. */
  repository?(version: string | undefined, suite: string): Source;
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
  masked: ["mariadb.socket", "mariadb-extra.socket"],
  sessionStart: `SET SESSION sql_mode = NO_AUTO_CREATE_USER, sql_big_selects = ON, max_statement_time = 0, wsrep_sync_wait = 0; ${reading}`,
  // Without TLS, so that a member that has lost its key still tells its position.
  recover: "mariadbd --user=mysql --wsrep-recover --skip-ssl --disable-log-error",
  validate: "--help --verbose",
  listValues: "--help --verbose",
  zones: { file: "mysql/time_zone_name.MAD", row: (name) => `\\x00\\Q${name}\\E\\x00` },
  donorLog: "mariabackup.backup.log",
  memory: 256,
  upgradesItself: false,
};

/** `docs/percona.md` names the source of each difference. */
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
  masked: ["mysql@.service"],
  sessionStart: `SET SESSION sql_mode = '', sql_big_selects = ON, max_execution_time = 0, wsrep_sync_wait = 0; ${reading}`,
  recover: "mysqld --user=mysql --wsrep-recover --log-error-verbosity=3 --skip-log-error",
  // With `--help` MySQL says nothing of an unknown option. A server that is only asked does not load Galera.
  validate: "--validate-config --log-error-verbosity=2 --wsrep-provider=none",
  listValues: "--help --verbose --wsrep-provider=none",
  zones: { file: "mysql.ibd", row: (name) => `\\Q${name.padEnd(64)}\\E` },
  donorLog: "innobackup.backup.log",
  memory: 512,
  repository: (version, suite) => ({
    // The server's package depends on the telemetry agent, which has a repository of its own.
    source: [version === "8.0" ? "pxc-80" : "pxc-84-lts", "telemetry"]
      .map((name) => `deb https://repo.percona.com/${name}/apt ${suite} main`)
      .join("\n"),
    key: "https://repo.percona.com/yum/PERCONA-PACKAGING-KEY",
  }),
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
