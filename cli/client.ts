import { Readable, type Writable } from "node:stream";
import { byName } from "../provider/datastores";
import { Refused } from "../provider/errors";
import type { Guest } from "../provider/guest/guest";
import { lease } from "../provider/guest/lease";
import type { Outputs } from "../provider/document/inputs";
import { clusterOf, reached } from "./stack";

type Say = (line: string) => void;

/** Runs a command in a member's database as the administrator, and returns its output. */
export const client = (clusters: Outputs[], member: string, words: string[], log: Say): Promise<string> =>
  alone(clusters, member, log, ({ cluster }, guest) =>
    byName(clusterOf(clusters, member).datastore).cli.command(cluster, guest, words),
  );

/** Example commands for the datastores whose clients cannot read statements from standard input. */
const exampleCommands: Record<string, string> = { redis: "CLUSTER NODES", mongodb: "'db.hello()'" };

/** Streams statements of any length, such as a dump, into a member's database, and writes its output to `to`. */
export async function load(
  clusters: Outputs[],
  member: string,
  { from, to }: { from: Readable; to: Writable },
  log: Say,
): Promise<void> {
  const { datastore } = clusterOf(clusters, member);
  const { stdinCommand: reads } = byName(datastore).cli;
  if (reads === undefined)
    throw new Refused(
      `cannot read ${datastore} commands from standard input`,
      `no command follows ${member}`,
      `pass the command as arguments, for example \`client ${member} ${exampleCommands[datastore] ?? "COMMAND"}\``,
    );
  await alone(clusters, member, log, async ({ cluster, guests }, guest) => {
    const { command, before = "" } = await reads(cluster, guest);
    const input = counted(from, (taken) => log(`sent ${taken} to ${member}`));
    await guests.feed(member, command, Readable.from(after(before, input)), to);
  });
}

/** Yields `text`, followed by the input. */
async function* after(text: string, input: AsyncGenerator<Buffer>): AsyncGenerator<Buffer> {
  if (text !== "") yield Buffer.from(text);
  yield* input;
}

/** Runs an action while holding a member's lease, so that no run changes the member in the meantime. */
async function alone<Answer>(
  clusters: Outputs[],
  member: string,
  log: Say,
  act: (at: ReturnType<typeof reached>, guest: Guest) => Promise<Answer>,
): Promise<Answer> {
  const state = clusterOf(clusters, member);
  const at = reached(state, log);
  try {
    const guest = await at.guests.reach(member);
    const held = await lease([guest], at.cluster.run, `${state.owner.project}/${state.owner.stack}: client ${member}`);
    try {
      return await act(at, guest);
    } finally {
      await held.release();
    }
  } finally {
    await at.guests.close();
  }
}

/** The interval between progress lines for a long input, in milliseconds. */
const every = 10_000;

async function* counted(from: Readable, tell: (taken: string) => void): AsyncGenerator<Buffer> {
  let bytes = 0;
  let told = Date.now();
  for await (const part of from) {
    const piece = Buffer.from(part as Buffer);
    yield piece;
    bytes += piece.length;
    if (Date.now() - told < every) continue;
    told = Date.now();
    tell(`${(bytes / 2 ** 20).toFixed(0)} MiB`);
  }
}
