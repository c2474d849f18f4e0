import { Refused } from "../../../errors";
import { namesWhere } from "../../../member/status";
import type { Step } from "../../../planning/step";
import {
  describeMembers,
  historiesOf,
  isLockedOut,
  isPrepared,
  mayRun,
  runs,
  type Status,
  type Statuses,
} from "../status";

/**
 * How the package comes back in where a restored dump has replaced all accounts. What one member is told of accounts is
 * told to all, so one that lets us in is enough, and none is restarted but where no other way is left: then the first,
 * which the others outlive. One that is down, as a cut in that restart leaves it, is started instead. What else there
 * is to do is seen after that.
 */
export function letIn(statuses: Statuses, locked: string[], unit: string): Step<"secure" | "restart">[] {
  const [inside] = namesWhere(statuses, runs);
  if (inside !== undefined)
    return [secure(inside), ...locked.map((name) => restart(name, "if it still lets nobody in"))];

  const others = namesWhere(statuses, (status) => mayRun(status) && !isLockedOut(status));
  if (others.length === 0) return [restart(locked[0]!, "if it still lets nobody in"), secure(locked[0]!)];

  const [startable] = historiesOf(statuses).size > 1 ? [] : namesWhere(statuses, isStartable);
  if (startable !== undefined)
    return [restart(startable, "it is down, and the others let nobody in"), secure(startable)];
  throw new Refused(
    "a member that lets nobody in is restarted only while all others run",
    describeMembers(statuses),
    `run \`sudo systemctl restart ${unit}\` on ${others.join(", ")}, then \`pulumi refresh\` and \`pulumi up\``,
  );
}

const secure = (name: string): Step<"secure"> => ({
  do: "secure",
  on: [name],
  note: "accounts that a restored dump has replaced",
});

const restart = (name: string, words: string): Step<"restart"> => ({
  do: "restart",
  on: [name],
  argument: "locked",
  note: words,
});

const isStartable = (status: Status): boolean =>
  status.is === "starting" ||
  (status.is === "down" && status.data.is === "whole" && mayRun(status) && isPrepared(status));
