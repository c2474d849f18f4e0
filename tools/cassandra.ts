import { writeFileSync } from "node:fs";
import { join } from "node:path";
import type { Run } from "./cache";
import { condaPackages } from "./conda";
import type { Progress } from "./progress";
import { type Repository, repositoryOf } from "./repository";

/** The releases of 5.0, the older first, so that an upgrade can be tried. */
export const releases = ["5.0.8", "5.0.9"] as const;

/** Apache has a suite for each major version. */
const majors = {
  "4.1": { suite: "41x", releases: ["4.1.10"], java: "11" },
  "5.0": { suite: "50x", releases, java: "17" },
};
export type Major = keyof typeof majors;

/** Debian 12 has no Java 11: the repository of 4.1 brings this one. */
const java11 = "11.0.30";

const scripts = join(__dirname, "cassandra");

/**
 * An apt repository as Apache's own is, with a major version of Cassandra: the same names, places, users, settings and
 * scripts, made of the published jars. Of what Apache's package has, this one has not:
 * - settings beyond those that a start needs; `Config` in the jar has the defaults;
 * - garbage collection logs, heap dumps, memory touched in advance, jemalloc, and the kernel's and users' limits;
 * - the tools for SSTables, the stress tool, documentation, and shell completions;
 * - in `cqlsh`: DESCRIBE, COPY, SOURCE, CAPTURE, TRACING, EXPAND, colors. It takes Debian's driver, not one of its own.
 */
export const cassandraRepository = (major: Major, progress: Progress): Promise<Repository> =>
  repositoryOf(
    {
      name: `cassandra-${major}`,
      what: "Cassandra",
      ...majors[major],
      scripts,
      from: [pom(""), java11],
      programs: { mvn: "maven" },
      build: async (pool, folder, run) => {
        const { java } = majors[major];
        if (java === "11") await packageJava(pool, folder, run);
        for (const version of majors[major].releases) {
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

async function packageJava(pool: string, folder: string, run: Run): Promise<void> {
  const unpacked = join(folder, "java");
  await condaPackages([`openjdk=${java11}`], unpacked, run);
  await run(join(scripts, "java.sh"), [java11, unpacked, join(folder, "tree"), join(pool, "openjdk-11.deb")]);
}

/** Maven gets Cassandra and all that it needs when it runs. */
async function fetchJars(version: string, jars: string, run: Run): Promise<void> {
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
    </dependency>
  </dependencies>
</project>
`;
