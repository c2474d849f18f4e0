import { Refused } from "../errors";
import type { Step } from "./step";

/**
 * The status fields that are needed to plan a shutdown. All datastores have them. `held` means that a flag on the
 * member's volume keeps its database from starting.
 */
interface ShutdownStatus {
  is: string;
  held?: unknown;
  installed?: boolean;
  mounted?: boolean;
}

interface ShutdownInput<Status> {
  members: string[];
  /** The name and status of each member that counts for quorum, including members that are being removed. */
  sights: [name: string, status: Status][];
  /** A description of the members' statuses, for error messages. */
  evidence: string;
  /** Checks whether a member is part of a running cluster that has all desired members and no others. */
  isIn(status: Status): boolean;
  /** Returns the running members in shutdown order. The members of one group stop in parallel. */
  inOrder(running: string[]): string[][];
}

/** The note that a plan prints beside each `hold` step, which stops a database and keeps it stopped. */
const note = "stopped until `state` is running again";

/**
 * Returns the steps that stop all databases of a cluster and keep them stopped. No member is started.
 *
 * - A shutdown begins only if all members have joined the cluster, or if none is running.
 * - A shutdown that has begun continues even if a member fails, because stopping halfway would repair nothing.
 * - Members that are already down get their `hold` step first and in parallel, because that interrupts no client.
 */
export function planShutdown<Status extends ShutdownStatus>({
  members,
  sights: statuses,
  evidence,
  isIn,
  inOrder,
}: ShutdownInput<Status>): Step<"hold">[] {
  const membersWhere = (predicate: (status: Status, name: string) => boolean) =>
    statuses.filter(([name, status]) => predicate(status, name)).map(([name]) => name);
  const runFirstAdvice = "set `state` to running and let `pulumi up` finish, then stop the cluster";
  const unobserved = membersWhere(({ is }) => is === "unreachable" || is === "foreign");
  if (unobserved.length > 0)
    throw new Refused(
      "cannot stop the cluster while the state of a member or its volume is unknown",
      evidence,
      `fix ${unobserved.join(", ")} and run \`pulumi up\` again. Or ${runFirstAdvice}`,
    );
  const leaving = membersWhere((_, name) => !members.includes(name));
  if (leaving.length > 0)
    throw new Refused(
      "cannot stop the cluster while members are still being removed",
      evidence,
      `${runFirstAdvice}. The first run removes ${leaving.join(", ")}`,
    );
  const toHold = membersWhere(({ is, held }) => is !== "down" || !held);
  const down = membersWhere(({ is, held }) => is === "down" && !held);
  const hasBegun = membersWhere(({ held }) => held !== undefined).length > 0;
  if (!hasBegun && membersWhere((status) => !isIn(status)).length > 0 && down.length < statuses.length)
    throw new Refused("cannot stop a running cluster unless all members have joined it", evidence, runFirstAdvice);
  const unprepared = membersWhere(
    ({ is, held, installed, mounted }) => is === "down" && !held && !(installed && mounted),
  );
  if (unprepared.length > 0)
    throw new Refused(
      "cannot stop the cluster until every member has its packages installed and its volume mounted",
      evidence,
      `${runFirstAdvice}. The first run prepares ${unprepared.join(", ")}`,
    );
  return [down, ...inOrder(toHold.filter((name) => !down.includes(name)))]
    .filter((on) => on.length > 0)
    .map((on) => ({ do: "hold", on, note }));
}
