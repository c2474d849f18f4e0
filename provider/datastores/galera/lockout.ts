import { Refused } from "../../errors";
import { namesWhere } from "../../member/sight";
import type { Step } from "../../planning/step";
import { evidence, historiesOf, isLockedOut, isPrepared, mayRun, runs, type Sight, type Sights } from "./sight";

/**
 * How the package comes back in where a restored dump has replaced all accounts. What one member is told of accounts is
 * told to all, so one that lets us in is enough, and none is restarted but where no other way is left: then the first,
 * which the others outlive. One that is down, as a cut in that restart leaves it, is started instead. What else there
 * is to do is seen after that.
 */
export function letIn(sights: Sights, locked: string[], unit: string): Step<"secure" | "restart">[] {
  const [inside] = namesWhere(sights, runs);
  if (inside !== undefined)
    return [secure(inside), ...locked.map((name) => restart(name, "if it still lets nobody in"))];

  const others = namesWhere(sights, (sight) => mayRun(sight) && !isLockedOut(sight));
  if (others.length === 0) return [restart(locked[0]!, "if it still lets nobody in"), secure(locked[0]!)];

  const [startable] = historiesOf(sights).size > 1 ? [] : namesWhere(sights, isStartable);
  if (startable !== undefined)
    return [restart(startable, "it is down, and the others let nobody in"), secure(startable)];
  throw new Refused(
    "a member that lets nobody in is restarted only while all others run",
    evidence(sights),
    `run \`sudo systemctl restart ${unit}\` on ${others.join(", ")}, then \`pulumi refresh\` and \`pulumi up\``,
  );
}

const secure = (name: string): Step<"secure"> => ({
  do: "secure",
  on: [name],
  words: "accounts that a restored dump has replaced",
});

const restart = (name: string, words: string): Step<"restart"> => ({
  do: "restart",
  on: [name],
  what: "locked",
  words,
});

const isStartable = (sight: Sight): boolean =>
  sight.is === "starting" || (sight.is === "down" && sight.data.is === "whole" && mayRun(sight) && isPrepared(sight));
