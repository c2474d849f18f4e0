import { isDeepStrictEqual } from "node:util";
import { planClusterChanges } from "../../../../provider/datastores/cassandra/plan";
import { authReplicationFactor } from "../../../../provider/datastores/cassandra/seeds";
import { runBy } from "../../../support/rounds";
import { after, prepared, type Seen } from "./model";

export const run = runBy<Seen>({ plan: planClusterChanges, after });

/** Returns the problems that keep these members from being a healthy ring with no other nodes. */
export function isWell(members: string[], observed: Seen): string[] {
  const ring = Object.fromEntries(members.map((name) => [name, "UN"]));
  const own = authReplicationFactor(members.length);
  const well: object = { is: "up", state: "normal", own, secured: true, current: true, ...prepared };
  return members.flatMap((name) => {
    const status = observed[name] as object as Record<string, unknown>;
    const wrong = Object.entries(well).filter(([key, value]) => status[key] !== value);
    const seesAll = isDeepStrictEqual(status.ring, ring);
    return [
      ...wrong.map(([key]) => `${name} has ${key} ${String(status[key])}`),
      ...["surplus", "held"].filter((key) => key in status).map((key) => `${name} is ${key}`),
      ...(seesAll ? [] : [`${name} sees ${JSON.stringify(status.ring)}`]),
    ];
  });
}
