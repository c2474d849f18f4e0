import { flavorOf } from "../document/servers";
import { volumeArgument, volumeOf } from "../document/volumes";
import type { Memory } from "../guest/machine";
import type { Facts, Named } from "../index";
import { thing, type Asked, type Wrong } from "./asked";

type Servers = Asked["servers"];

/** What a change asks of the cloud. */
export interface ResourceRequest {
  servers: Servers;
  /** The servers as they were asked for before; left out for a new cluster. */
  was?: Servers;
  /** Members whose servers are made. */
  come: string[];
  /** Members whose servers get another flavor or image. */
  others: string[];
  facts: Facts;
  /** What a member needs at least. */
  memory?: Memory;
}

/** What is asked for and the cloud has not, or would refuse. Of each argument only the first fault is said. */
export function missing(demand: ResourceRequest): Wrong {
  const { come, others } = demand;
  const members = [...new Set([...come, ...others])];
  const wrong = members.flatMap((member) => [...wrongFlavor(demand, member), ...wrongPlace(demand, member)]);
  if (members.length > 0) wrong.unshift(...wrongImage(demand));
  if (come.length > 0) wrong.push(...come.flatMap((member) => wrongVolumeType(demand, member)), ...wrongZones(demand));
  return wrong.filter(({ property }, index) => wrong.findIndex((each) => each.property === property) === index);
}

const wrongImage = ({ servers: { image }, facts }: ResourceRequest): Wrong =>
  notFound("image", { what: "image", name: image }, facts.images[image]);

/** Says that a name stands for nothing in the cloud, or for several things, or that the cloud could not be asked. */
function notFound<T extends object>(
  property: string,
  { what, name }: { what: string; name: string },
  found: Named<T> | undefined,
): Wrong {
  const quoted = JSON.stringify(name);
  const list = `\`openstack ${what} list\` shows`;
  if (found === "none")
    return [{ property, reason: `the cloud has no ${what} ${quoted} that this project may use; ${list} what it has` }];
  if (found === "several")
    return [
      { property, reason: `the cloud has several ${what}s with the name ${quoted}: it must be one; ${list} them` },
    ];
  if (typeof found === "object" && "unasked" in found)
    return [{ property, reason: `the cloud could not be asked for the ${what} ${quoted}: ${found.unasked}` }];
  return [];
}

/** The argument that gives a member its flavor, a zone or the like: its own, or that of all. */
const argumentOf = ({ memberOverrides }: Servers, member: string, key: string): string =>
  key in (memberOverrides?.[member] ?? {}) ? `memberOverrides.${member}.${key}` : key;

function wrongFlavor(demand: ResourceRequest, member: string): Wrong {
  const { servers, facts } = demand;
  const name = flavorOf(servers, member)!;
  const property = argumentOf(servers, member, "flavor");
  const unfit = [tooSmall(demand, name), smallerDisk(demand, member, name)].filter((reason) => reason !== undefined);
  return [
    ...notFound(property, { what: "flavor", name }, facts.flavors[name]),
    ...unfit.map((reason) => ({ property, reason })),
  ];
}

/** Why a server of this flavor could not be made, or would not hold the database. */
function tooSmall({ servers, facts, memory }: ResourceRequest, name: string): string | undefined {
  const flavor = thing(facts.flavors[name]);
  const image = thing(facts.images[servers.image]);
  if (!flavor) return undefined;
  // Nova lets administrators alone make servers of these from an image (its policy zero_disk_flavor).
  if (flavor.disk === 0)
    return `${name} has no disk of its own, and servers that boot from a volume cannot be made by this version: take a flavor with a disk; \`openstack flavor list\` shows them`;
  if (image && (flavor.ram < image.minRam || flavor.disk < image.minDisk))
    return `${name} has ${flavor.ram} MiB of memory and ${flavor.disk} GiB of disk, but the image ${servers.image} needs ${image.minRam} MiB and ${image.minDisk} GiB: take a larger flavor`;
  if (memory && flavor.ram < memory.mib)
    return `${name} has ${flavor.ram} MiB of memory, but ${memory.by} are ${memory.mib} MiB: take a larger flavor, or ask for less`;
  return undefined;
}

/** Why a server that is there cannot get this flavor: its disk would have to become smaller. */
function smallerDisk({ was, come, facts }: ResourceRequest, member: string, name: string): string | undefined {
  const formerName = was && !come.includes(member) ? flavorOf(was, member) : undefined;
  const former = thing(formerName === undefined ? undefined : facts.flavors[formerName]);
  const flavor = thing(facts.flavors[name]);
  if (!flavor || !former || flavor.disk >= former.disk) return undefined;
  return (
    `${name} has ${flavor.disk} GiB of disk, and ${formerName}, which ${member} has, ${former.disk} GiB: Nova makes no server's disk smaller. Take a flavor with ${former.disk} GiB or more; ` +
    `or give this one to one member at a time by \`memberOverrides\`, and name it in \`replace\` with that: then its server is made anew`
  );
}

/** What is wrong with the networks and the zone of a server, if it is made. */
function wrongPlace({ servers, come, facts }: ResourceRequest, member: string): Wrong {
  if (!come.includes(member)) return [];
  const { networks = [], zone } = servers.memberOverrides?.[member] ?? {};
  const wrong = wrongNetwork("network", servers.network, facts);
  for (const network of networks) wrong.push(...wrongNetwork(`memberOverrides.${member}.networks`, network, facts));
  if (zone !== undefined && facts.zones && !facts.zones.includes(zone))
    wrong.push({ property: `memberOverrides.${member}.zone`, reason: noZone([zone], facts.zones) });
  return wrong;
}

function wrongNetwork(property: string, name: string, { networks }: Facts): Wrong {
  const wrong = notFound(property, { what: "network", name }, networks[name]);
  const network = thing(networks[name]);
  if (!network || network.subnets.includes(4)) return wrong;
  const missingSubnet = network.subnets.length > 0 ? "IPv4 subnet" : "subnet";
  return [{ property, reason: `the network ${name} has no ${missingSubnet}: members talk to each other over IPv4` }];
}

function wrongVolumeType({ servers, facts: { volumeTypes } }: ResourceRequest, member: string): Wrong {
  const { type: volumeType } = volumeOf(servers, member);
  // Cinder takes an id, too.
  const isId = volumeType !== undefined && /^[0-9a-f-]{32,36}$/.test(volumeType);
  if (volumeType === undefined || isId || !volumeTypes || volumeTypes.includes(volumeType)) return [];
  const reason = `the cloud has no volume type ${JSON.stringify(volumeType)}; \`openstack volume type list\` shows what it has`;
  return [{ property: volumeArgument(servers, member, "type"), reason }];
}

function wrongZones({ servers, facts: { zones: there } }: ResourceRequest): Wrong {
  const zones = servers.availabilityZones?.filter((zone) => there && !there.includes(zone)) ?? [];
  return zones.length > 0 ? [{ property: "availabilityZones", reason: noZone(zones, there!) }] : [];
}

const noZone = (zones: string[], there: string[]): string =>
  `the cloud has no availability zone ${zones.join(", ")}; it has ${there.join(", ")}`;
