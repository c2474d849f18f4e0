import { Refused } from "../../errors";
import { sh } from "../../guest/shell";
import type { Member } from "../../planning/spec";
import { certificateChecksum } from "../../security/bundle";
import { chooseAdmintoolsHost } from "./hosts";
import { databaseName, databasePath, type VerticaContext } from "./layout";
import { admintoolsCommand } from "./tools";

/** The facts that an operator needs in order to approve a recovery from the last good epoch. */
export interface LastGoodEpoch {
  /** The latest epoch up to which all committed rows can be recovered from the members. */
  epoch: number;
  /** The content of each member's `Epoch.log`, by member name. It may be empty. */
  logs: Record<string, string>;
}

/** Reads the last good epoch from the members of a database that is down. */
export async function readLastGoodEpoch(cluster: VerticaContext, members: Member[]): Promise<LastGoodEpoch> {
  const { guest } = await chooseAdmintoolsHost(cluster);
  const output = await guest.run(sh`cd /; ${admintoolsCommand("return_epoch", "-d", databaseName)}`);
  const [, epoch] = /(\d+)\s*$/.exec(output) ?? [];
  if (epoch === undefined)
    throw new Error(`cannot find an epoch in the output of \`admintools -t return_epoch\` on ${guest.name}: ${output}`);
  const printLogScript = sh`cat ${databasePath}/*_catalog/Epoch.log 2>/dev/null || true`;
  const readMemberLog = async ({ name }: Member) =>
    [name, await (await cluster.guest(name)).probe(printLogScript)] as const;
  return { epoch: Number(epoch), logs: Object.fromEntries(await Promise.all(members.map(readMemberLog))) };
}

/**
 * Returns a short hash of the last good epoch and the member names. Users approve a recovery from that epoch by copying
 * the hash into the `recovery.evidence` argument.
 */
export const recoveryApprovalToken = ({ epoch, logs }: LastGoodEpoch): string =>
  certificateChecksum([epoch, ...Object.keys(logs).sort()].join(" ")).slice(0, 12);

/**
 * Describes the database's last good epoch and its end time. Also lists each member whose `Epoch.log` has a different
 * epoch.
 */
function describeEpoch({ epoch, logs }: LastGoodEpoch): string {
  const memberEpochs = Object.entries(logs).flatMap(([name, log]) => {
    const [, hexadecimal, time] = /Last good epoch: (0x[\da-f]+) ended at '(.*?)'/i.exec(log) ?? [];
    return time === undefined ? [] : [{ name, memberEpoch: Number(hexadecimal), time }];
  });
  const matching = memberEpochs.find(({ memberEpoch }) => memberEpoch === epoch);
  const endTime = matching ? `which ended at ${matching.time}` : "whose end time is not in any Epoch.log";
  return [
    `the last good epoch of ${Object.keys(logs).join(", ")} is ${epoch}, ${endTime}`,
    ...memberEpochs.flatMap(({ name, memberEpoch, time }) =>
      memberEpoch === epoch ? [] : `${name} has epoch ${memberEpoch}, which ended at ${time}`,
    ),
  ].join("; ");
}

/**
 * Returns the error for a database that can start only by rolling back to its last good epoch. The message shows the
 * `recovery` argument with which users can approve the rollback.
 */
export const recoveryNotApprovedError = (observed: LastGoodEpoch): Refused =>
  new Refused(
    "cannot start the database after an unclean shutdown, because it would roll back to its last good epoch. The `recovery` argument that approves the rollback is missing or out of date",
    describeEpoch(observed),
    "if the database has other nodes, reattach their volumes, because they may hold later commits. " +
      "To discard all commits after that epoch, set " +
      `\`recovery: { from: "${Object.keys(observed.logs)[0]}", evidence: "${recoveryApprovalToken(observed)}" }\``,
  );
