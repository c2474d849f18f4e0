import { flavorOf } from "../document/servers";
import { growthOf, volumeOf } from "../document/volumes";
import type { Facts } from "../index";
import { thing, type Asked, type Wrong } from "./asked";

const groupsOf = ({ cluster = "", members = [], groups }: Partial<Asked>): Record<string, string[]> =>
  groups ?? { [cluster]: members };

/** Returns a failure for each kind of project quota that the change would exceed. `added` lists the new members. */
export function exceeded(asked: Asked, added: string[], facts: Facts, olds: Partial<Asked> | undefined): Wrong {
  const property = asked.groups ? "shards" : "members";
  const isNew = added.length > 0;
  const lacks = Object.entries(needsOf(asked, added, facts, olds)).flatMap(([what, need]) => {
    const { limit = -1, used } = facts.quotas[what] ?? {};
    if (limit < 0 || limit - (used ?? 0) >= need) return [];
    const left = used === undefined ? `the limit is ${limit}` : `${limit - used} of ${limit} left`;
    return [`${need} ${what} (${left})`];
  });
  const wrong: Wrong = [];
  if (lacks.length > 0) {
    const who = isNew ? "the new members need" : "the larger volumes need";
    wrong.push({
      property: isNew ? property : "volume.size",
      reason:
        `cannot exceed the project's quota: ${who} ${lacks.join(", ")}. ` +
        "Ask for a higher quota, or delete unused resources",
    });
  }
  const { limit: most = 0 } = facts.quotas["members of a server group"] ?? {};
  if (isNew && most > 0 && Object.values(groupsOf(asked)).some((group) => group.length > most))
    wrong.push({
      property,
      reason: `cannot put more than ${most} members in a server group. Ask for a higher server_group_members quota`,
    });
  return wrong;
}

/** Returns the amount of each quota that a change needs. */
function needsOf(
  asked: Asked,
  added: string[],
  { flavors }: Facts,
  olds: Partial<Asked> | undefined,
): Record<string, number> {
  const { servers, members } = asked;
  const before = olds?.members === undefined ? {} : groupsOf(olds);
  const sum = (needOf: (member: string) => number) => added.map(needOf).reduce((all, one) => all + one, 0);
  const flavor = (key: "ram" | "vcpus") => sum((member) => thing(flavors[flavorOf(servers, member)!])?.[key] ?? 0);
  const sizeOf = (member: string) => volumeOf(servers, member).size ?? 0;
  const grown = members
    .filter((member) => !added.includes(member))
    .reduce((all, member) => all + Math.max(0, growthOf(olds?.servers ?? {}, servers, member)), 0);
  return {
    instances: added.length,
    cores: flavor("vcpus"),
    "MiB of RAM": flavor("ram"),
    volumes: added.filter((member) => sizeOf(member) > 0).length,
    "GiB of volumes": sum(sizeOf) + grown,
    "server groups": Object.keys(groupsOf(asked)).filter((group) => !(group in before)).length,
    ports: sum((member) => 1 + (servers.memberOverrides?.[member]?.networks?.length ?? 0)),
  };
}
