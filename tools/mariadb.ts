import { readFileSync } from "node:fs";
import { join } from "node:path";
import { cached } from "./cache";
import { updatePackageLists } from "./debian";
import type { Progress } from "./progress";

/**
 * The packages that a Galera member runs, including for state transfers, and their dependencies that a minimal Debian
 * installation lacks.
 */
const packages = [
  "mariadb-server",
  "mariadb-server-core",
  "mariadb-client",
  "mariadb-client-core",
  "mariadb-common",
  "mariadb-backup",
  "galera-4",
  "libmariadb3",
  "libaio1",
  "liburing2",
  "libnuma1",
  "libsnappy1v5",
  "libpmem1",
  "libdaxctl1",
  "libndctl6",
  "libwrap0",
  "socat",
];

/**
 * Returns a folder with Debian's MariaDB and Galera packages, unpacked without installing anything on this machine. Its
 * `data` subfolder is a newly initialized data directory.
 */
export const unpackMariaDb = (progress: Progress): Promise<string> =>
  cached(
    {
      name: "mariadb",
      title: "unpacking Debian's MariaDB",
      from: { packages, data: "new", release: readFileSync("/etc/os-release", "utf8") },
      build: async (folder, run) => {
        const download = () => run("apt-get", ["--quiet", "download", ...packages], { cwd: folder });
        // apt finds no packages if its lists are missing or stale.
        await download().catch(async () => {
          await updatePackageLists();
          await download();
        });
        await run("sh", ["-ec", 'for package in *.deb; do dpkg-deb --extract "$package" .; rm "$package"; done'], {
          cwd: folder,
        });
        await run(
          "mariadb-install-db",
          [
            "--no-defaults",
            "--user=root",
            `--basedir=${folder}/usr`,
            `--datadir=${folder}/data`,
            "--skip-test-db",
            "--auth-root-authentication-method=socket",
            "--auth-root-socket-user=root",
          ],
          { env: mariaDbEnvironment(folder) },
        );
      },
    },
    progress,
  );

/** Returns environment variables that give the unpacked programs and libraries priority over installed ones. */
export const mariaDbEnvironment = (folder: string): Record<string, string> => ({
  PATH: [...["usr/sbin", "usr/bin"].map((part) => join(folder, part)), process.env.PATH].join(":"),
  LD_LIBRARY_PATH: ["usr/lib/x86_64-linux-gnu", "lib/x86_64-linux-gnu"].map((part) => join(folder, part)).join(":"),
});
