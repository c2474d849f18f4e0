import { eventually, type Progress } from "../../eventually";
import type { Guest } from "../../guest/guest";
import { traffic } from "../../guest/traffic";
import { stateOf } from "../../guest/unit";
import { answerTo } from "./nodetool";
import { unit } from "./unit";

/** Seconds in which nothing moves of what may take hours, such as a join. */
export const stillSeconds = 1800;

const netstats = (guest: Guest): Promise<string> => answerTo("netstats", guest);

/** What a server says that it does, such as `NORMAL`, `JOINING` or `DECOMMISSION_FAILED`. Empty if it does not answer. */
export const modeOf = async (guest: Guest): Promise<string> => /^Mode: (\S+)/m.exec(await netstats(guest))?.[1] ?? "";

/**
 * Whether a server still gets its rows, or has failed to. `nodetool status` does not tell: a server that takes the place
 * of a lost member lists itself as up and normal before it has any.
 */
export const isJoining = async (guest: Guest): Promise<boolean> =>
  (await stateOf(guest, unit)) === "activating" && (await modeOf(guest)).startsWith("JOINING");

/** How far a member's streams have come, and what its disk has done: it builds indexes once the streams have ended. */
export async function progressOn(guest: Guest): Promise<Progress> {
  const streams = [...(await netstats(guest)).matchAll(/(\d+) bytes total\. Already .*, (\d+) bytes total/g)];
  const mibIn = (group: number) => Math.round(streams.reduce((sum, each) => sum + Number(each[group]), 0) / 2 ** 20);
  return {
    ...(streams.length > 0 && { "MiB streamed": mibIn(2), "MiB to stream in all": mibIn(1) }),
    ...(await traffic(guest)),
  };
}

/** Waits until a member neither sends nor receives rows, for as long as they move. */
export const waitForStreams = (guest: Guest): Promise<void> =>
  eventually(
    `the streams of ${guest.name} to end`,
    { seconds: stillSeconds, every: 5000, log: guest.log, progress: () => progressOn(guest) },
    async () => {
      const answer = await netstats(guest);
      if (answer === "")
        throw new Error(
          `${guest.name} did not say whether it streams: run \`pulumi up\` again once nodetool answers there`,
        );
      // A plan counts only with a peer below it. After a removal, members that got nothing list an empty one until a restart.
      const [, plan] = /^(\S.*)\n +\S/m.exec(answer) ?? [];
      return plan === undefined || `\`nodetool netstats\` shows ${plan}`;
    },
  );
