import { isDeepStrictEqual } from "node:util";
import { planClusterChanges } from "../../../../provider/datastores/mongodb/plan";
import { memberGroupNameOf, memberHasDataVolume, roleOf } from "../../../../provider/datastores/mongodb/roles";
import { isServingClients } from "../../../../provider/datastores/mongodb/status";
import { runBy } from "../../../support/rounds";
import { after, shardingIn } from "./model";
import type { Seen } from "./server";

export const run = runBy<Seen>({ plan: planClusterChanges, after });

/** Returns the problems that keep these members from being a healthy cluster with no other members. */
export function isWell(members: string[], observed: Seen): string[] {
  const shards = [...new Set(members.filter((name) => roleOf(name) === "shard").map(memberGroupNameOf))];
  const sharding = { shards: Object.fromEntries(shards.map((name) => [name, "serves"])), balancer: "on" };
  const now = shardingIn(observed);
  const isWhole =
    shards.length === 0 ||
    (now?.balancer === "on" &&
      isDeepStrictEqual(Object.entries(now.shards).sort(), Object.entries(sharding.shards).sort()));
  return [
    ...(isWhole ? [] : [`the cluster has ${JSON.stringify(now)}`]),
    ...members.flatMap((name) => wrongWith(name, members, observed)),
  ];
}

function wrongWith(name: string, members: string[], observed: Seen): string[] {
  const status = observed[name]!;
  if (status.is !== "up" || !isServingClients(status)) return [`${name} does not serve`];
  const well = { secured: true, current: true, installed: true, configured: true, left: false, held: undefined };
  const wrong = Object.entries({
    ...well,
    ...(memberHasDataVolume(name) && { mounted: true, hasHadData: true }),
  }).filter(([key, value]) => (status as unknown as Record<string, unknown>)[key] !== value);
  const group = memberHasDataVolume(name)
    ? members.filter((each) => memberGroupNameOf(each) === memberGroupNameOf(name))
    : [];
  const isSet = isDeepStrictEqual([...status.voters].sort(), [...group].sort()) && status.others.length === 0;
  return [
    ...wrong.map(([key]) => `${name} has ${key}`),
    ...(isSet ? [] : [`the set of ${name} is ${status.voters.join()} and ${status.others.join()}`]),
  ];
}
