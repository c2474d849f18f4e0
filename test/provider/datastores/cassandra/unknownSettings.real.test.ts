import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import execa from "execa";
import { cassandraRepository, releases } from "../../../../tools/cassandra";
import { golden } from "../../../support/goldens";
import { mavenOnly } from "../../../support/maven";

const known = join(dirname(require.resolve("../../../../provider/datastores/cassandra/unknownSettings")), "known");

describe("the names of Cassandra's settings", function () {
  this.timeout("10m");

  it("match those that the server reads from cassandra.yaml, including old names", async function () {
    mavenOnly(this);
    const { folder } = await cassandraRepository("5.0", console.log);
    const scratch = mkdtempSync(join(tmpdir(), "cassandra-"));
    try {
      const version = releases.at(-1)!;
      const file = `cassandra_${version}_all.deb`;
      await execa("dpkg-deb", ["--extract", join(folder, "pool/main/c/cassandra", file), scratch]);
      const jar = join(scratch, "usr/share/cassandra", `apache-cassandra-${version}.jar`);
      const { stdout } = await execa("javap", ["-v", "-public", "-cp", jar, "org.apache.cassandra.config.Config"]);
      const fields = [...stdout.matchAll(/^ {2}public (?!static)[^(\n]* (\w+);$/gm)].map(([, name]) => name!);
      const former = [...stdout.matchAll(/oldName="(\w+)"/g)].map(([, name]) => name!);
      golden(join(known, "Cassandra-5.0.txt"), `${[...new Set([...fields, ...former])].sort().join("\n")}\n`);
    } finally {
      rmSync(scratch, { recursive: true });
    }
  });
});
