import { mkdirSync, symlinkSync, writeFileSync } from "node:fs";
import { basename, join } from "node:path";
import { cached } from "./cache";
import { unpackCondaPackages } from "./conda";
import type { Progress } from "./progress";

/** The MySQL release that the tests use for each major version. */
export const releases: Record<string, string> = { "8.0": "8.0.33", "8.4": "8.4.2" };

const programs = ["sbin/mysqld", "bin/mysql", "bin/my_print_defaults", "bin/mysql_tzinfo_to_sql"];

/**
 * The contents of my.cnf: the paths that Percona's packages use, and the character set that is the default in every
 * build except conda-forge's.
 */
const options = `[client]
socket = /run/mysqld/mysqld.sock
[mysqld]
socket = /run/mysqld/mysqld.sock
character_set_server = utf8mb4
log_error = /var/log/mysql/error.log
!includedir /etc/mysql/mysql.conf.d/
`;

/** Returns a folder with conda-forge's MySQL programs at Debian's paths. Percona XtraDB Cluster is based on MySQL. */
export const unpackMySql = (release: string, progress: Progress): Promise<string> =>
  cached(
    {
      name: "mysql",
      title: `unpacking MySQL ${release}`,
      from: { release, programs, options },
      build: async (folder, run) => {
        for (const path of ["usr/lib", "usr/bin", "usr/sbin", "etc/mysql/mysql.conf.d", "var/log/mysql"])
          mkdirSync(join(folder, path), { recursive: true });
        await unpackCondaPackages(
          [`mysql-server=${release}`, `mysql-client=${release}`],
          join(folder, "usr/lib/conda"),
          run,
        );
        for (const path of programs) symlinkSync(`/usr/lib/conda/bin/${basename(path)}`, join(folder, "usr", path));
        writeFileSync(join(folder, "etc/mysql/my.cnf"), options);
      },
    },
    progress,
  );
