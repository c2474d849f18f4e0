import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { cached } from "../../tools/cache";

/** The database clients, in the versions that docs/clients.md is tested with. */
const packages = {
  npm: ["mysql2@3.27.0", "mariadb@3.5.5", "ioredis@6.2.0", "redis@6.4.0"],
  pip: ["pymysql==1.2.4", "sqlalchemy==2.1.10", "redis==8.2.1"],
  maven: [
    "org.mariadb.jdbc:mariadb-java-client:4.0.0",
    "io.lettuce:lettuce-core:7.9.0.RELEASE",
    "com.fasterxml.jackson.core:jackson-databind:2.19.2",
  ],
} as const;

/** A folder with `node_modules`, `python` and `java`, which has what those languages' programs need. */
export const drivers = (): Promise<string> =>
  cached(
    {
      name: "drivers",
      title: "fetching clients of databases",
      from: packages,
      build: async (folder, run) => {
        writeFileSync(join(folder, "package.json"), JSON.stringify({ private: true, type: "module" }));
        await run(
          "npm",
          ["install", "--ignore-scripts", "--no-fund", "--no-audit", "--loglevel=error", ...packages.npm],
          { cwd: folder },
        );
        await run("python3", ["-m", "pip", "install", "--quiet", "--target", join(folder, "python"), ...packages.pip]);
        writeFileSync(join(folder, "pom.xml"), pom);
        await run(
          "mvn",
          ["--quiet", "--batch-mode", "dependency:copy-dependencies", `-DoutputDirectory=${join(folder, "java")}`],
          { cwd: folder },
        );
      },
    },
    (line) => console.log(line),
  );

const pom = `<project>
  <modelVersion>4.0.0</modelVersion>
  <groupId>clients</groupId>
  <artifactId>clients</artifactId>
  <version>1</version>
  <dependencies>${packages.maven
    .map((each) => each.split(":"))
    .map(
      ([group, artifact, version]) =>
        `<dependency><groupId>${group}</groupId><artifactId>${artifact}</artifactId><version>${version}</version></dependency>`,
    )
    .join("")}</dependencies>
</project>
`;
