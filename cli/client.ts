import { Readable, type Writable } from "node:stream";
import { datastoreByName } from "../provider/datastores";
import { Refused } from "../provider/errors";
import type { Outputs } from "../provider/document/inputs";
import { DamagedInput, decompressed } from "./compression";
import { withMemberLease } from "./memberLease";
import { findClusterOfMember } from "./stack";

type Logger = (line: string) => void;

/** Runs a command in a member's database as the administrator, and returns its output. */
export const runStatement = (clusters: Outputs[], member: string, args: string[], log: Logger): Promise<string> =>
  withMemberLease(clusters, member, log, ({ cluster }, guest) =>
    datastoreByName(findClusterOfMember(clusters, member).datastore).cli.command(cluster, guest, args),
  );

/** Example commands for the datastores whose clients cannot read statements from standard input. */
const exampleCommands: Record<string, string> = {
  redis: "CLUSTER NODES",
  mongodb: "'db.hello()'",
  "mongodb-replica-set": "'db.hello()'",
};

/**
 * Streams SQL or other statements of any length, such as a dump, into a member's database. The statements are read from
 * the stream `from`, and the database's output is written to the stream `to`.
 */
export async function streamStatements(
  clusters: Outputs[],
  member: string,
  { from, to }: { from: Readable; to: Writable },
  log: Logger,
): Promise<void> {
  const { datastore } = findClusterOfMember(clusters, member);
  const { stdinCommand } = datastoreByName(datastore).cli;
  if (stdinCommand === undefined)
    throw new Refused(
      `cannot read ${datastore} commands from standard input`,
      `no command was given after the member name ${member}`,
      `pass the command as arguments, for example \`client ${member} ${exampleCommands[datastore] ?? "COMMAND"}\``,
    );
  const statements = await decompressed(from);
  await withMemberLease(clusters, member, log, async ({ cluster, guests }, guest) => {
    const { command, before = "" } = await stdinCommand(cluster, guest);
    const input = Readable.from(
      prepend(
        before,
        withProgress(statements, (size) => log(`sent ${size} to ${member}`)),
      ),
    );
    await guests.feed(member, command, input, to).catch((error: unknown) => {
      throw input.errored instanceof DamagedInput ? input.errored : error;
    });
  });
}

/** Yields `text`, followed by the input. */
async function* prepend(text: string, input: AsyncGenerator<Buffer>): AsyncGenerator<Buffer> {
  if (text !== "") yield Buffer.from(text);
  yield* input;
}

/** The interval between progress lines for a long input, in milliseconds. */
const progressIntervalMs = 10_000;

async function* withProgress(
  from: AsyncIterable<Buffer>,
  reportProgress: (size: string) => void,
): AsyncGenerator<Buffer> {
  let bytes = 0;
  let lastReportTime = Date.now();
  for await (const piece of from) {
    yield piece;
    bytes += piece.length;
    if (Date.now() - lastReportTime < progressIntervalMs) continue;
    lastReportTime = Date.now();
    reportProgress(`${(bytes / 2 ** 20).toFixed(0)} MiB`);
  }
}
