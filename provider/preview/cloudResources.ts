import { requestedFlavorOf } from "../document/servers";
import { volumeArgumentName, requestedVolumeOf } from "../document/volumes";
import type { MemoryRequirement } from "../guest/machine";
import type { CloudFacts, LookupResult } from "../index";
import { uniqueMatchOf, type ClusterRequest, type CheckFailures } from "./clusterRequest";

type Servers = ClusterRequest["servers"];

/** The servers that a change creates, resizes or rebuilds, with the data needed to check them against the cloud. */
export interface CloudResourceRequest {
  servers: Servers;
  /** The previous server settings. Undefined for a new cluster. */
  previousServers?: Servers;
  /** The members whose servers are created. */
  created: string[];
  /** The members whose servers get a different flavor or image. */
  changed: string[];
  facts: CloudFacts;
  /** The minimum memory that a member needs. */
  memory?: MemoryRequirement;
}

/**
 * Checks that the requested image, flavors, networks, zones and volume types exist and are usable. Reports only the
 * first failure for each argument.
 */
export function checkCloudResources(request: CloudResourceRequest): CheckFailures {
  const { created, changed } = request;
  const members = [...new Set([...created, ...changed])];
  const failures = members.flatMap((member) => [...checkFlavor(request, member), ...checkPlacement(request, member)]);
  if (members.length > 0) failures.unshift(...checkImage(request));
  if (created.length > 0)
    failures.push(...created.flatMap((member) => checkVolumeType(request, member)), ...checkZones(request));
  return failures.filter(({ property }, index) => failures.findIndex((each) => each.property === property) === index);
}

const checkImage = ({ servers: { image }, facts }: CloudResourceRequest): CheckFailures =>
  checkLookup("image", { kind: "image", name: image }, facts.images[image]);

/** Returns a failure if a name matches no cloud resource or several, or if the lookup failed. */
function checkLookup<T extends object>(
  property: string,
  { kind, name }: { kind: string; name: string },
  found: LookupResult<T> | undefined,
): CheckFailures {
  const quoted = JSON.stringify(name);
  const listHint = `Run \`openstack ${kind} list\` to see`;
  if (found === "none")
    return [{ property, reason: `cannot find the ${kind} ${quoted} in this project. ${listHint} the available ones` }];
  if (found === "several")
    return [{ property, reason: `must match exactly one ${kind}, but several are named ${quoted}. ${listHint} them` }];
  if (typeof found === "object" && "unasked" in found)
    return [{ property, reason: `cannot look up the ${kind} ${quoted}: ${found.unasked}` }];
  return [];
}

/**
 * Returns the name of the argument that sets `key` for a member. This is the member's entry in `memberOverrides` if
 * that sets `key`, and the cluster-wide argument otherwise.
 */
const argumentNameFor = ({ memberOverrides }: Servers, member: string, key: string): string =>
  key in (memberOverrides?.[member] ?? {}) ? `memberOverrides.${member}.${key}` : key;

function checkFlavor(request: CloudResourceRequest, member: string): CheckFailures {
  const { servers, facts } = request;
  const name = requestedFlavorOf(servers, member)!;
  const property = argumentNameFor(servers, member, "flavor");
  const reasons = [checkFlavorSize(request, name), checkDiskShrink(request, member, name)].filter(
    (reason) => reason !== undefined,
  );
  return [
    ...checkLookup(property, { kind: "flavor", name }, facts.flavors[name]),
    ...reasons.map((reason) => ({ property, reason })),
  ];
}

/** Returns the reason why a flavor cannot boot the image, or is too small for the database. */
function checkFlavorSize({ servers, facts, memory }: CloudResourceRequest, name: string): string | undefined {
  const flavor = uniqueMatchOf(facts.flavors[name]);
  const image = uniqueMatchOf(facts.images[servers.image]);
  if (!flavor) return undefined;
  // Nova's zero_disk_flavor policy allows only administrators to boot such a flavor from an image.
  if (flavor.disk === 0)
    return (
      `cannot use ${name}, because it has no root disk and booting from a volume is not supported. ` +
      "Choose a flavor with a disk from `openstack flavor list`"
    );
  if (image && (flavor.ram < image.minRam || flavor.disk < image.minDisk))
    return (
      `cannot use ${name}, because it has ${flavor.ram} MiB of memory and ${flavor.disk} GiB of disk, ` +
      `and the image ${servers.image} needs ${image.minRam} MiB and ${image.minDisk} GiB. Choose a larger flavor`
    );
  if (memory && flavor.ram < memory.mib)
    return (
      `cannot use ${name}, because it has ${flavor.ram} MiB of memory and a member needs ${memory.mib} MiB (${memory.by}). ` +
      "Choose a larger flavor, or lower the memory settings"
    );
  return undefined;
}

/** Returns an error message if resizing an existing server to this flavor would shrink its root disk. */
function checkDiskShrink(
  { previousServers: was, created, facts }: CloudResourceRequest,
  member: string,
  name: string,
): string | undefined {
  const previousName = was && !created.includes(member) ? requestedFlavorOf(was, member) : undefined;
  const previous = uniqueMatchOf(previousName === undefined ? undefined : facts.flavors[previousName]);
  const flavor = uniqueMatchOf(facts.flavors[name]);
  if (!flavor || !previous || flavor.disk >= previous.disk) return undefined;
  return (
    `cannot resize ${member} from ${previousName} (${previous.disk} GiB of disk) to ${name} (${flavor.disk} GiB), ` +
    `because Nova cannot shrink a disk. Choose a flavor with at least ${previous.disk} GiB. ` +
    "Alternatively, replace one member at a time: set its flavor in `memberOverrides` and add it to `replace` in the same run"
  );
}

/** Checks the networks and the availability zone of a member whose server is to be created. */
function checkPlacement({ servers, created, facts }: CloudResourceRequest, member: string): CheckFailures {
  if (!created.includes(member)) return [];
  const { networks = [], zone } = servers.memberOverrides?.[member] ?? {};
  const failures = checkNetwork("network", servers.network, facts);
  for (const network of networks) failures.push(...checkNetwork(`memberOverrides.${member}.networks`, network, facts));
  if (zone !== undefined && facts.zones && !facts.zones.includes(zone))
    failures.push({ property: `memberOverrides.${member}.zone`, reason: missingZoneMessage([zone], facts.zones) });
  return failures;
}

function checkNetwork(property: string, name: string, { networks }: CloudFacts): CheckFailures {
  const failures = checkLookup(property, { kind: "network", name }, networks[name]);
  const network = uniqueMatchOf(networks[name]);
  if (!network || network.subnets.includes(4)) return failures;
  const missingSubnet = network.subnets.length > 0 ? "IPv4 subnet" : "subnet";
  return [
    {
      property,
      reason: `cannot use the network ${name}, because it has no ${missingSubnet} and members communicate over IPv4`,
    },
  ];
}

function checkVolumeType({ servers, facts: { volumeTypes } }: CloudResourceRequest, member: string): CheckFailures {
  const { type: volumeType } = requestedVolumeOf(servers, member);
  // Cinder also accepts an ID.
  const isId = volumeType !== undefined && /^[0-9a-f-]{32,36}$/.test(volumeType);
  if (volumeType === undefined || isId || !volumeTypes || volumeTypes.includes(volumeType)) return [];
  const reason = `cannot find the volume type ${JSON.stringify(volumeType)}. Run \`openstack volume type list\` to see the available ones`;
  return [{ property: volumeArgumentName(servers, member, "type"), reason }];
}

function checkZones({ servers, facts: { zones: available } }: CloudResourceRequest): CheckFailures {
  const zones = servers.availabilityZones?.filter((zone) => available && !available.includes(zone)) ?? [];
  return zones.length > 0 ? [{ property: "availabilityZones", reason: missingZoneMessage(zones, available!) }] : [];
}

const missingZoneMessage = (zones: string[], available: string[]): string =>
  `cannot find the availability zone ${zones.join(", ")}. The cloud's zones are ${available.join(", ")}`;
