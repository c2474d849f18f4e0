import { dirname } from "node:path";
import { Refused } from "../../../errors";
import { eventually, type Progress } from "../../../eventually";
import type { Guest } from "../../../guest/guest";
import { assignments, sh } from "../../../guest/shell";
import { allMemberNames } from "../../../member/runContext";
import { render, word } from "../../../member/template";
import { waitForAgreement } from "../cluster/agreement";
import { idleSeconds, viewsOf, type Views } from "../cluster/answering";
import { addressOf, loginsOf, programText, type Redis } from "../cluster/client";
import { folder } from "../settings/configuration";
import type { ActionHandler } from "../actions/prepare";
import { othersOfShard } from "../shards";
import { shardOf } from "../status";
import { count, read, type Slots } from "./slots";

const unit = "datastores-move";

/** The program that moves slots, by the names of its files. */
export const moveProgram = (): Record<string, string> => ({
  "redis.py": programText(),
  ...Object.fromEntries(
    ["aside.py", "shards.py", "survey.py", "move.py"].map((file) => [file, render(dirname(__dirname), file, word, {})]),
  ),
});

/** The input of the program: who gives which slots to whom. */
export function asked(
  cluster: Redis,
  views: Views,
  { from, to, slots }: { from: string; to: string; slots: Slots },
): string {
  // One that is alone is in no cluster; one that is silent may be, and may come back as the primary of its shard.
  const members = allMemberNames(cluster).filter((name) => views.get(name)?.nodes.length !== 1);
  const addressesOf = (names: string[]) => names.map((name) => addressOf(cluster, name));
  const giving = [from, ...othersOfShard(members, from)];
  const taking = [to, ...othersOfShard(members, to)];
  const others = members.filter((name) => views.has(name) && ![...giving, ...taking].includes(name));
  return JSON.stringify({
    logins: loginsOf(cluster.authority),
    giving: addressesOf(giving),
    taking: addressesOf(taking),
    others: addressesOf(others),
    slots,
  });
}

/**
 * Moves slots from this member to another. The work runs in a unit of its own, which a lost connection does not cut; the
 * next run finds it. It runs on a member of a third shard: so it outlives a failure of the giver and of the taker, and
 * brings the keys together that are at one and at the other.
 */
export const move: ActionHandler = async (cluster, member, { to = "", argument: what = "" }) => {
  const slots = read(what);
  await former(cluster);
  const views = await viewsOf(cluster, allMemberNames(cluster));
  const shards = [member.name, to].map(shardOf);
  const guest = await cluster.guest([...views.keys()].find((name) => !shards.includes(shardOf(name))) ?? to);
  await begin(guest, asked(cluster, views, { from: member.name, to, slots }));
  await ended(guest, `${count(slots)} slots to move from ${member.name} to ${to}`);
  const { Result } = assignments(await guest.probe(sh`systemctl show -p Result ${unit}`));
  const journal = await guest.probe(sh`journalctl -q -o cat -n 5 -u ${unit} | grep -v '^${unit}' || true`);
  if (Result !== "success") throw failure(journal, `the move from ${member.name} to ${to}`);
  const kept = /\d+ keys were there twice.*/.exec(journal)?.[0];
  if (kept !== undefined)
    guest.log(
      `${kept} on ${to}: clients did not find them while a failover cut their move. Give back what is missing, and delete them`,
    );
  await waitForAgreement(cluster, allMemberNames(cluster), guest);
};

/** Starts the program on a guest, in a unit of its own. `input` has passwords: it goes when the unit ends. */
async function begin(guest: Guest, input: string): Promise<void> {
  const file = `/run/${unit}.json`;
  await guest.write(file, input, { mode: "600" });
  for (const [name, text] of Object.entries(moveProgram())) await guest.write(`${folder}/${name}`, text);
  const standardInput = `StandardInput=file:${file}`;
  const cleanup = `ExecStopPost=/bin/rm -f ${file}`;
  const program = `${folder}/move.py`;
  await guest.run(sh`systemctl reset-failed ${unit} 2>/dev/null || true
systemd-run --quiet --no-block --unit=${unit} --description="Move of slots" --service-type=oneshot -p ${standardInput} -p ${cleanup} python3 -B ${program}`);
}

const isRunning = async (guest: Guest): Promise<boolean> =>
  ["active", "activating"].includes((await guest.probe(sh`systemctl is-active ${unit} || true`)).trim());

const lastLine = async (guest: Guest): Promise<string> =>
  (await guest.probe(sh`journalctl -q -o cat -n 1 -u ${unit}`)).trim();

/** How far a move is, by the line that it prints: it takes as long as there are keys. */
export function progressIn(line: string): Progress {
  const [, slots, keys] = /^(\d+) of \d+ slots, (\d+) keys/.exec(line) ?? [];
  return slots === undefined ? {} : { slots: Number(slots), keys: Number(keys) };
}

const ended = (guest: Guest, what: string): Promise<void> =>
  eventually(
    what,
    { seconds: idleSeconds, log: guest.log, progress: async () => progressIn(await lastLine(guest)) },
    async () => !(await isRunning(guest)) || (await lastLine(guest)) || "begun",
  );

/**
 * Waits for a move that a run before this one began: two at a time would take each other's slots, and a member that
 * leaves meanwhile takes with it what has come. It may run on a member whose database does not.
 */
export async function former(cluster: Redis): Promise<void> {
  for (const name of allMemberNames(cluster)) {
    const guest = await cluster.guest(name).catch(() => undefined);
    if (guest && (await isRunning(guest))) await ended(guest, "the move of a run before this one to end");
  }
}

/** Why a move failed, by the last lines that it printed: what it refuses says itself how to go on. */
export function failure(journal: string, what: string): Error {
  const lines = journal.trim().split("\n");
  const refused = lines.find((line) => line.startsWith('{"refused"'));
  if (refused === undefined)
    return new Error(`${what} failed: ${lines.join(" | ")}. Run \`pulumi up\` again: it goes on from where it is`);
  const [rule = "", observed = "", wayForward = ""] = (JSON.parse(refused) as { refused: string[] }).refused;
  return new Refused(rule, observed, wayForward);
}
