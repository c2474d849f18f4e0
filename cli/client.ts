import { Readable, type Writable } from "node:stream";
import { byName } from "../provider/datastores";
import { Refused } from "../provider/errors";
import type { Guest } from "../provider/guest/guest";
import { lease } from "../provider/guest/lease";
import type { Outputs } from "../provider/document/inputs";
import { clusterOf, reached } from "./stack";

type Say = (line: string) => void;

/** Asks the database of a member as its administrator. */
export const client = (clusters: Outputs[], member: string, words: string[], log: Say): Promise<string> =>
  alone(clusters, member, log, ({ cluster }, guest) =>
    byName(clusterOf(clusters, member).datastore).cli.command(cluster, guest, words),
  );

/** Has the database of a member do what comes from a stream of any length, and writes what it answers to another. */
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
      `${datastore} is told commands by words, not by standard input`,
      `no words after ${member}`,
      `say one, as in \`client ${member} CLUSTER NODES\``,
    );
  await alone(clusters, member, log, async ({ cluster, guests }, guest) => {
    const { command, before = "" } = await reads(cluster, guest);
    const input = counted(from, (taken) => log(`${member} has taken ${taken}`));
    await guests.feed(member, command, Readable.from(after(before, input)), to);
  });
}

/** What comes once a text was given. */
async function* after(text: string, input: AsyncGenerator<Buffer>): AsyncGenerator<Buffer> {
  if (text !== "") yield Buffer.from(text);
  yield* input;
}

/** Does something on a member while no run changes it. */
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

/** Milliseconds between two lines on how much of a long input was taken. */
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
