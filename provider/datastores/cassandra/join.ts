import { eventually } from "../../eventually";
import type { Guest } from "../../guest/guest";
import { sh } from "../../guest/shell";
import { hasEnded, stateOf } from "../../guest/unit";
import { refuseOtherThanOthers } from "../../member/versions";
import { server } from "./configuration";
import { gate, refuseFailed, serving } from "./gates";
import { ringOn } from "./nodetool";
import { surplusFile } from "./observe";
import { writeOptions, type ActionHandler } from "./prepare";
import { markAsMember, startServer, stop } from "./start";
import { modeOf, progressOn, stillSeconds } from "./streams";
import { unit } from "./unit";
import { compareRows, dropSurplus } from "./upkeep";

/**
 * Has a server fetch all its rows, also those that an earlier try has fetched: it has missed the writes since. Without this
 * option it refuses another try, and for the same reason `nodetool bootstrap resume` is disabled (CASSANDRA-17679).
 */
const fetchAll = "-Dcassandra.reset_bootstrap_progress=true";

/**
 * Has a server choose its tokens as if each row had two copies, if the ring has two racks. With the three copies of its
 * options file it does not start there: Cassandra wants one rack, or at least as many racks as copies.
 */
async function tokenOptions(witness: Guest): Promise<string[]> {
  const racks = new Set(Object.values((await ringOn(witness)) ?? {}).map(({ rack }) => rack));
  if (racks.size !== 2) return [];
  return [
    "-Dcassandra.config.allow_system_properties=true",
    "-Dcassandra.settings.allocate_tokens_for_local_replication_factor=2",
  ];
}

/**
 * Has a member join the ring and get its rows. All others are up, for it gets them from those that hold them until then.
 * One whose data are gone takes its own former place.
 */
export const join: ActionHandler = async (cluster, member, step) => {
  const guest = await cluster.guest(member.name);
  const others = (await serving(cluster)).filter((name) => name !== member.name);
  const isLost = step.argument === "lost";
  // The streams of a join that an earlier run began are waited for below.
  const idle = hasEnded(await stateOf(guest, unit));
  const witness = await cluster.guest(others[0]!);
  await gate(cluster, others, witness, { except: [member.name], idle });
  await refuseOtherThanOthers(cluster, member, server);
  if (!isLost) for (const name of others) await (await cluster.guest(name)).run(sh`touch ${surplusFile}`);
  if ((await modeOf(guest)) === "JOINING_FAILED") await stop(guest);
  if (hasEnded(await stateOf(guest, unit))) {
    await writeOptions(cluster, member);
    const place = isLost ? [`-Dcassandra.replace_address_first_boot=${member.address}`] : await tokenOptions(witness);
    await startServer(guest, [fetchAll, ...place].join(" "));
  }
  await waitForRows(guest);
  await gate(cluster, [...others, member.name], guest);
  // A lost member gets no writes while it fetches. A new one may hold rows of an earlier try, which had other ranges.
  await (isLost ? compareRows(guest) : dropSurplus(guest));
  await markAsMember(cluster, member);
};

/** Waits until a server has its rows, for as long as they move. A server whose stream has failed runs on, without them. */
const waitForRows = (guest: Guest): Promise<void> =>
  eventually(
    `${guest.name} to get its rows`,
    { seconds: stillSeconds, every: 2000, log: guest.log, progress: () => progressOn(guest) },
    async () => {
      await refuseFailed(guest);
      if ((await stateOf(guest, unit)) === "active") return true;
      const mode = await modeOf(guest);
      if (mode !== "JOINING_FAILED") return `it is ${mode || "STARTING"}`;
      throw new Error(
        `${guest.name} did not get all its rows: \`sudo journalctl -u ${unit}\` there says which stream failed. Run \`pulumi up\` again: it fetches them from the start`,
      );
    },
  );
