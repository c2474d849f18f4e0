import { CommandFailed, isConnectionLost } from "../../errors";
import type { Guest } from "../../guest/guest";
import { sh } from "../../guest/shell";
import { renderTemplate, requirePlainWord } from "../../member/template";

/** The `nodetool` commands that change nothing and that a run repeats often. */
export type Query = "status" | "describecluster" | "netstats" | "statusgossip";

export interface QueryResult {
  /** The standard output. A query that fails may have printed a part of it. */
  output: string;
  /** The error message, only if the query failed. */
  error?: string;
}

/** The time limit of a query. `nodetool` has none of its own, and `Guest.probe` ends after 60 seconds. */
const seconds = 50;

const jvmOptions = [
  "-Xms24m",
  "-Xmx128m",
  "-XX:+UseSerialGC",
  "-XX:TieredStopAtLevel=1",
  "-Xlog:disable",
  "--add-exports=java.base/jdk.internal.ref=ALL-UNNAMED",
  "--add-exports=java.base/sun.nio.ch=ALL-UNNAMED",
  "-Dlogback.configurationFile=/etc/cassandra/logback-tools.xml",
  "--class-path=/usr/share/cassandra/lib/*:/usr/share/cassandra/*",
];

/** Returns a script that runs the installed `nodetool` classes in one JVM until its input ends. */
const sharedJvmScript = (): string =>
  sh`folder=$(mktemp -d); trap 'rm -rf "$folder"' EXIT
printf %s ${renderTemplate(__dirname, "Queries.java", requirePlainWord, { seconds })} >"$folder/Queries.java"
java ${jvmOptions} "$folder/Queries.java"`;

/**
 * Runs a query in a JVM that all queries of a connection share, because starting one costs far more than a query. If
 * that fails, it falls back to the `nodetool` command, which also works with another JMX port or without a Java
 * compiler.
 */
export async function runQuery(guest: Guest, query: Query): Promise<QueryResult> {
  const reply = await guest.probe(sharedJvmScript(), `${query}\n`, { keep: true }).catch((error: unknown) => {
    if (!(error instanceof CommandFailed) || isConnectionLost(error)) throw error;
    return "failed\n";
  });
  if (reply.startsWith("ok ")) return { output: Buffer.from(reply.slice(3), "base64").toString() };
  if (reply === "timeout\n") return { output: "", error: `nodetool got no answer within ${seconds} s` };
  const printed = await guest.probe(
    sh`{ error=$(timeout ${seconds} nodetool ${query} 2>&1 >&3); } 3>&1 || echo "--- failed: $error"`,
  );
  const [output = "", error] = printed.split("--- failed: ");
  return { output, error };
}
