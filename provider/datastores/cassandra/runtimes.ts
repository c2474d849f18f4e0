import { Refused } from "../../errors";
import type { Guest } from "../../guest/guest";
import { parseMajorVersion, readInstalledVersion } from "../../guest/packages";
import { parseKeyValues } from "../../guest/shell";
import { serverPackage } from "./configuration";

/** The Java versions on which each major version runs (see "Installing Cassandra" in its documentation). */
const javaVersions: Record<string, number[]> = { "4.0": [8, 11], "4.1": [8, 11], "5.0": [11, 17] };

/** Prints the version of the Java that Cassandra's scripts choose, and the error of `cqlsh` if it cannot run. */
const probeScript = `java=$(set +eu; . /usr/share/cassandra/cassandra.in.sh >/dev/null 2>&1; echo "\${JAVA:-}") || true
echo "java=$("\${java:-java}" -version 2>&1 | sed -nE 's/.* version "(1[.])?([0-9]+).*/\\2/p')"
said=$(cqlsh --version 2>&1) || echo "cqlsh=$(tail -n 1 <<<"$said"); $(python3 --version 2>&1)"`;

/**
 * Throws if the installed Cassandra cannot run on the member's Java, or its `cqlsh` on the member's Python. Call it
 * before the server starts: with the wrong Java, it exits without logging an error.
 */
export async function refuseUnusableRuntimes(guest: Guest): Promise<void> {
  const version = parseMajorVersion(await readInstalledVersion(guest, serverPackage.name)) ?? "";
  const { java, cqlsh } = parseKeyValues(await guest.probe(probeScript));
  const supported = javaVersions[version];
  if (supported && !supported.includes(Number(java)))
    throw new Refused(
      `cannot run Cassandra ${version} without Java ${supported.join(" or ")}`,
      java ? `${guest.name} has Java ${java}` : `${guest.name} has no Java that runs`,
      `set \`image\` to an image whose default Java is ${supported.at(-1)}. Debian 12 has only Java 17, on which \`version: "5.0"\` runs`,
    );
  if (cqlsh === undefined) return;
  throw new Refused(
    "cannot set up Cassandra's accounts without a working cqlsh",
    `\`cqlsh --version\` on ${guest.name} fails: ${cqlsh}`,
    `set \`image\` to an image with a Python that Cassandra ${version} supports, such as Debian 12 with Python 3.11`,
  );
}
