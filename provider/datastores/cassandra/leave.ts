import { eventually } from "../../eventually";
import type { Guest } from "../../guest/guest";
import { sh } from "../../guest/shell";
import { hold as holdVolume, mark } from "../../guest/volume";
import { allMemberNames } from "../../member/runContext";
import type { Member } from "../../planning/spec";
import { letIn } from "./accounts";
import { execute, type Cassandra } from "./cql";
import { gate, lettersBy, refuseFailed, serving } from "./gates";
import type { ActionHandler } from "./prepare";
import { stop } from "./start";
import { modeOf, progressOn, stillSeconds } from "./streams";
import { guarded, unit } from "./unit";
import { finish } from "./upkeep";

/**
 * Has a member hand over all that it holds, and then stops it for good. It works on by itself when a run is cut; the next
 * one waits for it. One that the others do not count, or that just joins, holds nothing that they have not.
 */
export const leave: ActionHandler = async (cluster, member) => {
  const guest = await cluster.guest(member.name);
  const others = (await serving(cluster)).filter((name) => name !== member.name);
  const letters = await lettersBy(cluster, others, member.name);
  const now = await modeOf(guest);
  const isJoining = now.startsWith("JOINING") && letters.every((each) => each.endsWith("J"));
  const isCounted = others.length === 0 || (letters.length > 0 && !isJoining);
  if (isCounted && now !== "DECOMMISSIONED") {
    if (now !== "LEAVING") await handOver(cluster, member, others, now === "DECOMMISSION_FAILED");
    await waitUntilOut(guest);
  }
  await mark(guest, cluster.spec.owner, member, { hasHadData: true, left: true });
  await guest.run(sh`systemctl disable --quiet ${unit}`);
  await stop(guest);
  const present = await serving(cluster);
  if (present.length === 0) return;
  const except = allMemberNames(cluster).filter((name) => ![...present, member.name].includes(name));
  await gate(cluster, present, await cluster.guest(present[0]!), { except });
};

/**
 * Has a member hand over its rows, once all others are up. Until it has, it counts as one that holds rows. After a try
 * that `hasFailed` the ring may still show it as leaving.
 */
async function handOver(cluster: Cassandra, member: Member, others: string[], hasFailed: boolean): Promise<void> {
  const guest = await cluster.guest(member.name);
  if (hasFailed) await gate(cluster, others, guest, { except: [member.name] });
  else await gate(cluster, [...others, member.name], guest, { idle: true });
  await mark(guest, cluster.spec.owner, member, { hasHadData: true, left: false });
  await forgetEarlierTries(cluster, guest, member);
  await finish(guest, "hand over its rows", ["decommission"]);
}

/**
 * Has a server forget which ranges it has handed over before. Cassandra skips these, also after a restart that made it a
 * normal member again: the writes that it has acknowledged since would leave with it.
 */
async function forgetEarlierTries({ authority }: Cassandra, guest: Guest, member: Member): Promise<void> {
  await execute(guest, member, await letIn(guest, member, authority), "TRUNCATE system.transferred_ranges_v2;");
}

/** Waits until a server itself says that it has left. One that has restarted meanwhile is a normal member again. */
const waitUntilOut = (guest: Guest): Promise<void> =>
  eventually(
    `${guest.name} to hand over its rows`,
    { seconds: stillSeconds, every: 2000, log: guest.log, progress: () => progressOn(guest) },
    async () => {
      await refuseFailed(guest);
      const mode = await modeOf(guest);
      if (["DECOMMISSION_FAILED", "NORMAL"].includes(mode))
        throw new Error(
          `${guest.name} could not hand over its rows, and still has them: \`sudo journalctl -u ${unit}\` there says why. Run \`pulumi up\` again`,
        );
      return mode === "DECOMMISSIONED" || `it is ${mode || "silent"}`;
    },
  );

/** Stops a member until its cluster is started again. It is marked first, so that no boot in between starts it. */
export const hold: ActionHandler = async (cluster, member) => {
  const guest = await cluster.guest(member.name);
  await guarded(cluster, guest, member.address);
  await holdVolume(guest, cluster.spec.owner, member);
  await stop(guest);
};
