import { eventually } from "../../eventually";
import type { Guest } from "../../guest/guest";
import { sh } from "../../guest/shell";
import { stateOf } from "../../guest/unit";
import { allMemberNames } from "../../member/runContext";
import { noteUpgradedFiles } from "./files";
import { gate, serving } from "./gates";
import { surplusFile } from "./observe";
import type { ActionHandler } from "./prepare";
import { progressOn, stillSeconds } from "./streams";

const job = "datastores-upkeep.service";

/** Waits until nothing of ours works on a member: a run that was cut may have left something. */
const toRest = (guest: Guest, what: string): Promise<void> =>
  eventually(
    `${guest.name} to ${what}`,
    { seconds: stillSeconds, every: 2000, log: guest.log, progress: () => progressOn(guest) },
    async () => (["active", "activating"].includes(await stateOf(guest, job)) ? "it is at it" : true),
  );

/**
 * Has a member do what may take hours, in a unit that a lost connection does not cut. What an earlier run left there ends
 * first, and does not count: it may be another job, or have begun before a write that this one is to find.
 */
export async function finish(guest: Guest, what: string, words: string[]): Promise<void> {
  await toRest(guest, "end what an earlier run began");
  await guest.run(sh`systemctl reset-failed ${job} 2>/dev/null || true
systemd-run --quiet --no-block --unit=${job} --service-type=oneshot nodetool ${words}`);
  await toRest(guest, what);
  if ((await stateOf(guest, job)) !== "failed") return;
  // `nodetool` says why it failed before its stack trace.
  const noise = `^\\s|^-- StackTrace|^$|${job}`;
  const log = await guest.probe(sh`journalctl -q -o cat -n 200 -u ${job} | grep -vE ${noise} | tail -n 3 || true`);
  throw new Error(`${guest.name} could not ${what}: ${log.trim()}. Run \`pulumi up\` again once that is mended`);
}

export const compareRows = (guest: Guest): Promise<void> =>
  finish(guest, "compare its rows with the others", ["repair", "--full", "--force", "-iuk"]);

export const dropSurplus = (guest: Guest): Promise<void> =>
  finish(guest, "drop rows that are not its own any more", ["cleanup"]);

/**
 * Compares a member's rows with those of all others that are up, and gives each what it missed. One that another takes
 * for down would be left out without a word, so they all see each other first.
 */
export const repair: ActionHandler = async (cluster, { name }) => {
  const guest = await cluster.guest(name);
  const present = await serving(cluster);
  await gate(cluster, present, guest, { except: allMemberNames(cluster).filter((each) => !present.includes(each)) });
  await compareRows(guest);
};

/** Drops the rows that later members hold now. */
export const tidy: ActionHandler = async (cluster, { name }) => {
  const guest = await cluster.guest(name);
  await gate(cluster, await serving(cluster), guest);
  await dropSurplus(guest);
  await guest.run(sh`rm -f ${surplusFile}`);
};

/** Writes a member's files anew, in the format of its version. */
export const upgrade: ActionHandler = async (cluster, { name }) => {
  const guest = await cluster.guest(name);
  await finish(guest, "write its files in the format of its version", ["upgradesstables"]);
  await noteUpgradedFiles(guest);
};

/** Gives the place of a member that is gone for good to the others. */
export const remove: ActionHandler = async (cluster, { name }, { argument: what = "" }) => {
  const guest = await cluster.guest(name);
  await toRest(guest, "end what an earlier run began");
  const { address } = [...cluster.spec.members, ...cluster.leaving].find((member) => member.name === what)!;
  const line = await guest.probe(sh`nodetool status | grep -E "^[UD?][NLJM] +${address} " || true`);
  const [id] = /[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}/.exec(line) ?? [];
  if (id === undefined) return;
  if (!line.startsWith("D"))
    throw new Error(`${what} is up, as ${name} sees it: only a member that is down is taken out`);
  await finish(guest, `take ${what} out of the ring`, ["removenode", id]);
  await gate(
    cluster,
    (await serving(cluster)).filter((each) => allMemberNames(cluster).includes(each) && each !== what),
    guest,
  );
};
