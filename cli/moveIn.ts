import { datastoreByName } from "../provider/datastores";
import type { MoveIn, MoveState } from "../provider/datastores/datastore";
import { parseOrThrow, type Outputs } from "../provider/document/inputs";
import { moveSourceSchema, type MoveSource } from "../provider/document/moveSource";
import type { Guest } from "../provider/guest/guest";
import { memberNamesOf } from "../provider/planning/spec";
import { waitUntil } from "../provider/waiting";
import { withMemberLease } from "./memberLease";
import { connectToStoredCluster } from "./stack";
import { stripControlCharacters } from "./statusText";

export const moveCommands = ["start", "status", "finish", "cancel"] as const;
export type MoveCommand = (typeof moveCommands)[number];

/** Parses the source's description. The error of `JSON.parse` is left out, because it would quote the password. */
export function parseMoveSource(text: string): MoveSource {
  let value: unknown;
  try {
    value = JSON.parse(text);
  } catch {
    throw new Error('must get the source as JSON on standard input: {"host": …, "user": …, "password": …}');
  }
  return parseOrThrow(moveSourceSchema, value, "the source");
}

export function describeMove({ phase, detail, lagSeconds }: MoveState): string {
  const lag = typeof lagSeconds === "number" ? `; the cluster is ${lagSeconds} s behind the source` : "";
  return stripControlCharacters(`${phase}: ${detail}${lag}`);
}

/** Waits while the member copies and compares. The member continues if this command is interrupted. */
async function waitForResult(moveIn: MoveIn<unknown>, guest: Guest): Promise<MoveState> {
  let state!: MoveState;
  await waitUntil("the copy", { seconds: 7 * 86_400, every: 2000, log: guest.log }, async () => {
    state = await moveIn.status(guest);
    return !["copying", "comparing"].includes(state.phase) || describeMove(state);
  });
  return state;
}

/** Runs one command of a move into a cluster, on the member that has the move or else on the first. */
export async function runMoveCommand(
  state: Outputs,
  command: MoveCommand,
  log: (line: string) => void,
  source?: MoveSource,
): Promise<MoveState> {
  const { moveIn } = datastoreByName(state.datastore).cli;
  if (!moveIn)
    throw new Error(
      `cannot replicate into ${state.owner.cluster}, because it is no Galera cluster. Load a dump, as docs/moving-in.md describes`,
    );
  const { guests } = connectToStoredCluster(state, log);
  try {
    const members = await Promise.all(memberNamesOf(state).map(guests.reach));
    const busy = await Promise.all(members.map(moveIn.isUnderWay));
    const worker = members[busy.indexOf(true)];
    if (!worker && command !== "start")
      throw new Error(`cannot find a move into ${state.owner.cluster}. Begin one with \`move-in start\``);
    const guest = worker ?? members[0]!;
    if (command === "status") return await moveIn.status(guest);
    const result = await withMemberLease([state], guest.name, log, ({ cluster }, leased) =>
      moveIn.run(cluster, leased, command, source),
    );
    return command === "start" ? await waitForResult(moveIn, guest) : result;
  } finally {
    await guests.close();
  }
}
