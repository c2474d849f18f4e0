import { writeFileSync } from "node:fs";
import { join } from "node:path";
import type { RunCommand } from "./cache";
import { unpackCondaPackages } from "./conda";
import type { Progress } from "./progress";
import { type Repository, buildRepository } from "./repository";

/** The packaged 5.0 releases, oldest first. There are two so that upgrades can be tested. */
export const releases = ["5.0.8", "5.0.9"] as const;

/** The settings of each major version. Apache publishes one apt suite per major version. */
const majorVersions = {
  "4.1": { suite: "41x", releases: ["4.1.10"], java: "11" },
  "5.0": { suite: "50x", releases, java: "17" },
};
export type Major = keyof typeof majorVersions;

/** The Java 11 release that the 4.1 repository includes, because Debian 12 has no Java 11. */
const java11 = "11.0.30";

const scripts = join(__dirname, "cassandra");

/**
 * Returns an apt repository that mimics Apache's for one major version of Cassandra. The package is built from the
 * published jars and has the same names, paths, users, settings and scripts. Unlike Apache's package, it omits:
 * - settings that are not needed to start (`Config` in the jar supplies the defaults);
 * - garbage collection logs, heap dumps, heap pre-touching, jemalloc, and kernel and user limits;
 * - the SSTable tools, the stress tool, documentation, and shell completions;
 * - in `cqlsh`: DESCRIBE, COPY, SOURCE, CAPTURE, TRACING, EXPAND, colors and the bundled driver (it uses Debian's).
 */
export const cassandraRepository = (major: Major, progress: Progress): Promise<Repository> =>
  buildRepository(
    {
      name: `cassandra-${major}`,
      product: "Cassandra",
      ...majorVersions[major],
      scripts,
      from: [pom(major === "4.1" ? major : ""), java11],
      programs: { mvn: "maven" },
      build: async (pool, folder, run) => {
        const { java } = majorVersions[major];
        if (java === "11") await packageJava(pool, folder, run);
        for (const version of majorVersions[major].releases) {
          const jars = join(folder, "jars");
          await fetchJars(version, jars, run);
          const name = join(pool, "main/c/cassandra", `cassandra_${version}_all.deb`);
          await run(join(scripts, "package.sh"), [version, java, jars, join(folder, "tree"), name]);
          await run("rm", ["--recursive", jars]);
        }
      },
    },
    progress,
  );

async function packageJava(pool: string, folder: string, run: RunCommand): Promise<void> {
  const unpacked = join(folder, "java");
  await unpackCondaPackages([`openjdk=${java11}`], unpacked, run);
  await run(join(scripts, "java.sh"), [java11, unpacked, join(folder, "tree"), join(pool, "openjdk-11.deb")]);
}

/** Downloads Cassandra and its runtime dependencies with Maven. */
async function fetchJars(version: string, jars: string, run: RunCommand): Promise<void> {
  const file = `${jars}.xml`;
  writeFileSync(file, pom(version));
  const plugin = "org.apache.maven.plugins:maven-dependency-plugin:2.8:copy-dependencies";
  const options = ["--batch-mode", "--quiet", "--file", file, "-DincludeScope=runtime", `-DoutputDirectory=${jars}`];
  try {
    await run("mvn", [...options, plugin]);
  } catch (error) {
    const { stdout } = error as { stdout?: string };
    const reason = stdout?.split("\n").find((line) => line.includes("[ERROR]")) ?? String(error);
    throw new Error(`Maven could not fetch Cassandra ${version}: ${reason}`, { cause: error });
  }
  await run("rm", [file]);
}

/** Apache's package of 4.1 has the driver with which the loader connects, but its Maven dependencies lack it. */
const driverOf41 = `
    <dependency>
      <groupId>com.datastax.cassandra</groupId>
      <artifactId>cassandra-driver-core</artifactId>
      <version>3.11.0</version>
      <classifier>shaded</classifier>
      <exclusions><exclusion><groupId>*</groupId><artifactId>*</artifactId></exclusion></exclusions>
    </dependency>`;

const pom = (version: string) => `<project xmlns="http://maven.apache.org/POM/4.0.0">
  <modelVersion>4.0.0</modelVersion>
  <groupId>pulumi-openstack-datastores</groupId>
  <artifactId>jars</artifactId>
  <version>1</version>
  <packaging>pom</packaging>
  <dependencies>
    <dependency>
      <groupId>org.apache.cassandra</groupId>
      <artifactId>cassandra-all</artifactId>
      <version>${version}</version>
    </dependency>${version.startsWith("4.1") ? driverOf41 : ""}
  </dependencies>
</project>
`;
