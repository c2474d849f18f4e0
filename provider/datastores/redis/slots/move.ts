import { dirname } from "node:path";
import { Refused } from "../../../errors";
import { waitUntil, type ProgressCounters } from "../../../waiting";
import type { Guest } from "../../../guest/guest";
import { parseKeyValues, sh } from "../../../guest/shell";
import { allMemberNames } from "../../../member/runContext";
import { renderTemplate, requireSafeConfigValue } from "../../../member/template";
import { waitForClusterAgreement } from "../cluster/agreement";
import { noProgressTimeoutSeconds, queryServers, type ServerViews } from "../cluster/polling";
import { memberAddress, adminCredentials, renderPythonClient, type RedisContext } from "../cluster/client";
import { configDirectory } from "../settings/configuration";
import type { ActionHandler } from "../actions/prepare";
import { shardPeers } from "../shards";
import { shardOf } from "../status";
import { countSlots, parseSlots, type Slots } from "./slots";

const unit = "datastores-move";

/** Returns the source files of the Python program that moves slots, by file name. */
export const renderSlotMoverFiles = (): Record<string, string> => ({
  "redis.py": renderPythonClient(),
  ...Object.fromEntries(
    ["aside.py", "shards.py", "survey.py", "move.py"].map((file) => [
      file,
      renderTemplate(dirname(__dirname), file, requireSafeConfigValue, {}),
    ]),
  ),
});

/**
 * Returns the JSON input for the Python program that migrates slots. It holds the credentials, the slots, and the
 * addresses of the source shard, the target shard and the other members.
 */
export function buildSlotMoverInput(
  cluster: RedisContext,
  views: ServerViews,
  { from, to, slots }: { from: string; to: string; slots: Slots },
): string {
  // A member that knows only itself is not in the cluster. An unresponsive member is kept, because it may come back as
  // its shard's primary.
  const members = allMemberNames(cluster).filter((name) => views.get(name)?.nodes.length !== 1);
  const addressesOf = (names: string[]) => names.map((name) => memberAddress(cluster, name));
  const sourceShard = [from, ...shardPeers(members, from)];
  const targetShard = [to, ...shardPeers(members, to)];
  const others = members.filter((name) => views.has(name) && ![...sourceShard, ...targetShard].includes(name));
  return JSON.stringify({
    logins: adminCredentials(cluster.authority),
    giving: addressesOf(sourceShard),
    taking: addressesOf(targetShard),
    others: addressesOf(others),
    slots,
  });
}

/**
 * Migrates the slots in the step's `argument` from `member` to the member named in `to`.
 *
 * The migration runs in its own systemd unit, so it survives a lost SSH connection and the next run can find it. The
 * unit runs on a member of a third shard, if there is one. That way the migration survives a failure of the source or
 * the target, and can still finish a half-migrated slot.
 */
export const moveSlots: ActionHandler = async (cluster, member, { to = "", argument = "" }) => {
  const slots = parseSlots(argument);
  await waitForRunningSlotMove(cluster);
  const views = await queryServers(cluster, allMemberNames(cluster));
  const shards = [member.name, to].map(shardOf);
  const guest = await cluster.guest([...views.keys()].find((name) => !shards.includes(shardOf(name))) ?? to);
  await startMoveUnit(guest, buildSlotMoverInput(cluster, views, { from: member.name, to, slots }));
  await waitForMoveUnit(guest, `${countSlots(slots)} slots to move from ${member.name} to ${to}`);
  const { Result } = parseKeyValues(await guest.probe(sh`systemctl show -p Result ${unit}`));
  const journal = await guest.probe(sh`journalctl -q -o cat -n 5 -u ${unit} | grep -v '^${unit}' || true`);
  if (Result !== "success") throw parseMoveFailure(journal, `the move from ${member.name} to ${to}`);
  // A move that an older release started uses the second wording.
  const duplicatesNotice = /\d+ keys (existed on both shards|were there twice).*/.exec(journal)?.[0];
  if (duplicatesNotice !== undefined)
    guest.log(
      `${duplicatesNotice} on ${to}. A failover interrupted their move, so clients did not find the older values. Restore any missing data from these copies, then delete them`,
    );
  await waitForClusterAgreement(cluster, allMemberNames(cluster), guest);
};

/**
 * Starts the slot migration program in its own systemd unit. `input` contains passwords, so the file that holds it is
 * deleted when the unit ends.
 */
async function startMoveUnit(guest: Guest, input: string): Promise<void> {
  const file = `/run/${unit}.json`;
  await guest.write(file, input, { mode: "600" });
  for (const [name, text] of Object.entries(renderSlotMoverFiles()))
    await guest.write(`${configDirectory}/${name}`, text);
  const standardInput = `StandardInput=file:${file}`;
  const cleanup = `ExecStopPost=/bin/rm -f ${file}`;
  const program = `${configDirectory}/move.py`;
  await guest.run(sh`systemctl reset-failed ${unit} 2>/dev/null || true
systemd-run --quiet --no-block --unit=${unit} --description="Move of slots" --service-type=oneshot -p ${standardInput} -p ${cleanup} python3 -B ${program}`);
}

const isMoveRunning = async (guest: Guest): Promise<boolean> =>
  ["active", "activating"].includes((await guest.probe(sh`systemctl is-active ${unit} || true`)).trim());

const lastJournalLine = async (guest: Guest): Promise<string> =>
  (await guest.probe(sh`journalctl -q -o cat -n 1 -u ${unit}`)).trim();

/**
 * Parses the numbers of migrated slots and keys from a log line of the slot migration program. The wait for a migration
 * continues while these numbers grow, because its duration depends on the number of keys.
 */
export function parseMoveProgress(line: string): ProgressCounters {
  const [, slots, keys] = /^(\d+) of \d+ slots, (\d+) keys/.exec(line) ?? [];
  return slots === undefined ? {} : { slots: Number(slots), keys: Number(keys) };
}

const waitForMoveUnit = (guest: Guest, description: string): Promise<void> =>
  waitUntil(
    description,
    {
      seconds: noProgressTimeoutSeconds,
      log: guest.log,
      progress: async () => parseMoveProgress(await lastJournalLine(guest)),
    },
    async () => !(await isMoveRunning(guest)) || (await lastJournalLine(guest)) || "the move has started",
  );

/**
 * Waits until any slot migration that an earlier run started has ended. A second migration must not start before then,
 * because both could move the same slots. A member must not be removed either, because it may still receive keys.
 */
export async function waitForRunningSlotMove(cluster: RedisContext): Promise<void> {
  // Check every host, because the migration program may be running on a member whose Redis server is down.
  for (const name of allMemberNames(cluster)) {
    const guest = await cluster.guest(name).catch(() => undefined);
    if (guest && (await isMoveRunning(guest))) await waitForMoveUnit(guest, "an earlier run's slot move to finish");
  }
}

/**
 * Returns the error for a failed slot migration, given the last lines of its journal. If the migration program logged a
 * refusal, the result is a `Refused` error with the program's own advice.
 */
export function parseMoveFailure(journal: string, description: string): Error {
  const lines = journal.trim().split("\n");
  const refused = lines.find((line) => line.startsWith('{"refused"'));
  if (refused === undefined)
    return new Error(`${description} failed: ${lines.join(" | ")}. Run \`pulumi up\` again to resume the move`);
  const [rule = "", observed = "", wayForward = ""] = (JSON.parse(refused) as { refused: string[] }).refused;
  return new Refused(rule, observed, wayForward);
}
