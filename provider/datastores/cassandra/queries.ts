import { CommandFailed, isConnectionLost } from "../../errors";
import type { Guest } from "../../guest/guest";
import { sh } from "../../guest/shell";
import { renderTemplate, requireSafeConfigValue } from "../../member/template";

/** The read-only `nodetool` commands with which a member is polled. */
export type NodetoolQuery = "status" | "describecluster" | "netstats" | "statusgossip" | "compactionstats";

export interface NodetoolQueryResult {
  /** The standard output. A query that fails may have printed a part of it. */
  output: string;
  /** The error message, only if the query failed. */
  error?: string;
}

/** The timeout of a `nodetool` query. It must be below the 60-second timeout of `Guest.probe`. */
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

/** Returns a shell script that starts one JVM and runs a `nodetool` query in it for each line of standard input. */
const sharedJvmScript = (): string =>
  sh`folder=$(mktemp -d); trap 'rm -rf "$folder"' EXIT
printf %s ${renderTemplate(__dirname, "Queries.java", requireSafeConfigValue, { seconds })} >"$folder/Queries.java"
java ${jvmOptions} "$folder/Queries.java"`;

/**
 * Runs a read-only `nodetool` command on a member. All queries over one SSH connection share a JVM, because starting a
 * JVM takes far longer than a query.
 *
 * If the shared JVM fails, the ordinary `nodetool` command is run instead. That happens on a member with a custom JMX
 * port or without a Java compiler.
 */
export async function runNodetoolQuery(guest: Guest, query: NodetoolQuery): Promise<NodetoolQueryResult> {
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
