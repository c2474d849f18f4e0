import { readFileSync } from "node:fs";
import { join } from "node:path";
import type { Cluster } from "../steps/cluster";

/** Returns the code of a datastore's section in docs/moving-in.md. */
export function documentedMove(heading: string): string {
  const section = readFileSync(join(__dirname, "../../docs/moving-in.md"), "utf8").split(`### ${heading}\n`)[1]!;
  return /```\w+\n(.*?)```/s.exec(section)![1]!;
}

/** Runs a section's commands on `db-1`, which is also the source. Returns what they would send to the command `client`. */
export async function dumpAsDocumented(cluster: Cluster, heading: string, setUp: string): Promise<Buffer> {
  const script = `cd "$(mktemp -d)"; npx() { cat >>stream; }\n${setUp}\n{\n${documentedMove(heading)}} >/dev/null </dev/null\ncat stream`;
  return Buffer.from(`${await cluster.runOn("db-1", "bash -e -o pipefail", script)}\n`);
}
