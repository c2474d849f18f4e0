import type { Guest } from "../guest/guest";
import { isDown } from "../guest/unit";
import { isHeld } from "../guest/volume";
import type { State } from "../planning/spec";

/** What people are told of a member that is kept stopped. */
interface KeptStopped {
  role: string;
  state: string;
  wrong?: { what: string };
}

/**
 * What people are told of a member that is down because its cluster was stopped; undefined of any other. `unit` is the
 * state of its unit, `server` says in words what runs there, and `wanted` whether it is to run.
 */
export async function reportIfHeld(
  guest: Guest,
  { unit, server, wanted: desired }: { unit: string; server: string; wanted: State | undefined },
): Promise<KeptStopped | undefined> {
  if (!isDown(unit) || !(await isHeld(guest))) return undefined;
  const wrong = { what: `${server} on ${guest.name} is kept stopped, and is to run` };
  return { role: "stopped", state: "held", ...(desired !== "stopped" && { wrong }) };
}
