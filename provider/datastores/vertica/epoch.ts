import { Refused } from "../../errors";
import { sh } from "../../guest/shell";
import type { Member } from "../../planning/spec";
import { sumOf } from "../../security/bundle";
import { initiatorOf } from "./hosts";
import { database, databasePath, type Vertica } from "./places";
import { admintools } from "./tools";

/** What a person decides on. */
export interface LastGoodEpoch {
  /** The last epoch of which the members together have all rows. */
  epoch: number;
  /** The text of each member's `Epoch.log`, by its name. It may be empty. */
  logs: Record<string, string>;
}

/** Asks the members of a database that is down for its last good epoch. */
export async function lastGoodEpoch(cluster: Vertica, members: Member[]): Promise<LastGoodEpoch> {
  const { guest } = await initiatorOf(cluster);
  const answer = await guest.run(sh`cd /; ${admintools("return_epoch", "-d", database)}`);
  const [, epoch] = /(\d+)\s*$/.exec(answer) ?? [];
  if (epoch === undefined) throw new Error(`\`admintools -t return_epoch\` on ${guest.name} names no epoch: ${answer}`);
  const readLog = sh`cat ${databasePath}/*_catalog/Epoch.log 2>/dev/null || true`;
  const logOf = async ({ name }: Member) => [name, await (await cluster.guest(name)).probe(readLog)] as const;
  return { epoch: Number(epoch), logs: Object.fromEntries(await Promise.all(members.map(logOf))) };
}

/** The value of `recovery.evidence` that accepts this epoch with these members. */
export const evidenceOf = ({ epoch, logs }: LastGoodEpoch): string =>
  sumOf([epoch, ...Object.keys(logs).sort()].join(" ")).slice(0, 12);

/** Names the epoch and its time, and each member that is ahead of it or behind it. */
function wordsOf({ epoch, logs }: LastGoodEpoch): string {
  const noted = Object.entries(logs).flatMap(([name, log]) => {
    const [, hexadecimal, time] = /Last good epoch: (0x[\da-f]+) ended at '(.*?)'/i.exec(log) ?? [];
    return time === undefined ? [] : [{ name, own: Number(hexadecimal), time }];
  });
  const same = noted.find(({ own }) => own === epoch);
  const ended = same ? `which ended at ${same.time}` : "and no Epoch.log says when it ended";
  return [
    `the last good epoch of ${Object.keys(logs).join(", ")} is ${epoch}, ${ended}`,
    ...noted.flatMap(({ name, own, time }) =>
      own === epoch ? [] : `${name} has epoch ${own}, which ended at ${time}`,
    ),
  ].join("; ");
}

/** Refuses to start from the last good epoch, and prints the decision that would. */
export const undecided = (observed: LastGoodEpoch): Refused =>
  new Refused(
    "a database that was not stopped in order starts from its last good epoch only by a person's decision on what is seen now",
    wordsOf(observed),
    `bring back the volumes of all other nodes, if there are any: they may have later commits. To give up what was committed after that epoch: \`recovery: { from: "${Object.keys(observed.logs)[0]}", evidence: "${evidenceOf(observed)}" }\``,
  );
