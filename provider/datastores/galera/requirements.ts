import type { MachineRequirements } from "../../guest/machine";
import type { Options } from "./options";
import { optionNameWithoutPrefixes, stripQuotes } from "./settings/spelling";
import { maxOpenFiles } from "./join/transfer";
import { vendors } from "./vendors/vendor";

/**
 * The disk space, in MiB, that installing the database needs. It covers the Debian packages, apt's archives and
 * indexes, and the unused data directory that the server package creates.
 */
const diskSpaceMib = 700;

/** The TCP port of the recovery agent, the service on each member that restarts the cluster after a full outage. */
export const recoveryAgentPort = 4570;

/** Database server packages that must not be on the host, because apt would remove them to install Galera's. */
const conflictingPackages = [
  "mariadb-server*",
  "mysql-server*",
  "mysql-community-server*",
  "percona-server-server*",
  "percona-xtradb-cluster-server*",
];

/** Returns the requirements that a member's host must meet. */
export function hostRequirements({ vendor: name, version, configuration }: Options): MachineRequirements {
  const vendor = vendors[name];
  const settings = new Map(
    Object.entries(configuration).map(([key, value]) => [optionNameWithoutPrefixes(key), stripQuotes(String(value))]),
  );
  const numericSetting = (option: string, fallback: number) => parseByteSize(settings.get(option)) ?? fallback;
  const bufferPoolSize = settings.get("innodb_buffer_pool_size") ?? "128M";
  const connections = numericSetting("max_connections", 151);
  return {
    server: vendor.title,
    release: version === "11.8" ? "13" : "12",
    unit: `${vendor.unit}.service`,
    processes: ["mariadbd", "mysqld"],
    packages: vendor.families,
    rivals: conflictingPackages.filter((pattern) => !pattern.startsWith(vendor.server)),
    ports: { clients: [3306], members: [4444, 4567, 4568, recoveryAgentPort] },
    memory: {
      mib: Math.ceil((parseByteSize(bufferPoolSize) ?? 0) / 2 ** 20) + vendor.memory,
      by: `innodb_buffer_pool_size = ${bufferPoolSize} and ${vendor.memory} MiB of overhead`,
    },
    // The same formula as MariaDB's (see Server System Variables: open_files_limit).
    files: {
      wanted: Math.max(
        numericSetting("open_files_limit", 0),
        5 * connections,
        10 + connections + 2 * numericSetting("table_open_cache", 2000),
      ),
      by: "max_connections, table_open_cache and open_files_limit",
      packaged: maxOpenFiles,
    },
    space: diskSpaceMib,
  };
}

/** Parses a size in MariaDB's notation, such as `128M`, into bytes. Returns undefined if it is not a size. */
export function parseByteSize(value: string | undefined): number | undefined {
  const [, digits, suffix = ""] = /^(\d+)([KMGTPE]?)$/i.exec(value?.trim() ?? "") ?? [];
  return digits === undefined ? undefined : Number(digits) * 1024 ** ["", ..."KMGTPE"].indexOf(suffix.toUpperCase());
}
