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
 * Plans the steps that regain access after a restored dump has replaced all accounts.
 *
 * Account statements are replicated, so one member that still accepts logins is enough. A member is restarted only as a
 * last resort: the first locked one, while the others keep running. If a member is down, for example because that
 * restart was interrupted, it is started instead. Any remaining work is planned afterwards.
 */
export function letIn(statuses: Statuses, locked: string[], unit: string): Step<"secure" | "restart">[] {
  const [inside] = namesWhere(statuses, runs);
  if (inside !== undefined)
    return [secure(inside), ...locked.map((name) => restart(name, "if it still rejects logins"))];

  const others = namesWhere(statuses, (status) => mayRun(status) && !isLockedOut(status));
  if (others.length === 0) return [restart(locked[0]!, "if it still rejects logins"), secure(locked[0]!)];

  const [startable] = historiesOf(statuses).size > 1 ? [] : namesWhere(statuses, isStartable);
  if (startable !== undefined)
    return [restart(startable, "it is down, and the other members reject logins"), secure(startable)];
  throw new Refused(
    "cannot restart a member that rejects logins unless all other members are running",
    describeMembers(statuses),
    `run \`sudo systemctl restart ${unit}\` on ${others.join(", ")}, then \`pulumi refresh\` and \`pulumi up\``,
  );
}

const secure = (name: string): Step<"secure"> => ({
  do: "secure",
  on: [name],
  note: "recreates the accounts that a restored dump replaced",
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
