import { Refused } from "../../../errors";
import { memberNamesWhere } from "../../../member/status";
import type { Step } from "../../../planning/step";
import {
  describeMembers,
  stateUuidsOf,
  isRootLoginRejected,
  isHostSetupComplete,
  isRunningOrStartsAtBoot,
  isServing,
  type Status,
  type Statuses,
} from "../status";

/**
 * Plans the steps that restore root's access after a user has restored a dump that replaced all accounts. `locked`
 * names the members that reject root's login. The plan follows the first case that applies:
 * - A member still serves clients and accepts root: recreate the accounts on it. They replicate to the other members.
 * - All members are running but reject root: restart one of them with an `init_file` that resets root's login.
 * - A member is down, for example because that restart was interrupted: start that member with the same `init_file`.
 *
 * Any remaining work is planned after these steps have run.
 */
export function planLockoutRecovery(statuses: Statuses, locked: string[], unit: string): Step<"secure" | "restart">[] {
  const [runningMember] = memberNamesWhere(statuses, isServing);
  if (runningMember !== undefined)
    return [secureStep(runningMember), ...locked.map((name) => restartStep(name, "if it still rejects logins"))];

  const notRunning = memberNamesWhere(
    statuses,
    (status) => isRunningOrStartsAtBoot(status) && !isRootLoginRejected(status),
  );
  if (notRunning.length === 0) return [restartStep(locked[0]!, "if it still rejects logins"), secureStep(locked[0]!)];

  const [startable] = stateUuidsOf(statuses).size > 1 ? [] : memberNamesWhere(statuses, isStartable);
  if (startable !== undefined)
    return [restartStep(startable, "it is down, and the other members reject logins"), secureStep(startable)];
  throw new Refused(
    "must have all other members running before restarting a member that rejects logins",
    describeMembers(statuses),
    `run \`sudo systemctl restart ${unit}\` on ${notRunning.join(", ")}, then \`pulumi refresh\` and \`pulumi up\``,
  );
}

const secureStep = (name: string): Step<"secure"> => ({
  do: "secure",
  on: [name],
  note: "recreates the accounts that a restored dump replaced",
});

const restartStep = (name: string, note: string): Step<"restart"> => ({
  do: "restart",
  on: [name],
  argument: "locked",
  note,
});

const isStartable = (status: Status): boolean =>
  status.is === "starting" ||
  (status.is === "down" &&
    status.data.is === "whole" &&
    isRunningOrStartsAtBoot(status) &&
    isHostSetupComplete(status));
