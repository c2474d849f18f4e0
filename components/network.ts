import { setTimeout as sleep } from "node:timers/promises";
import * as openstack from "@pulumi/openstack";
import * as pulumi from "@pulumi/pulumi";
import type { CloudFacts, LookupResult } from "../provider";
import type { ClusterArgs } from "./arguments";
import {
  foundObject,
  ignoreFailure,
  isUuid,
  lookUpEach,
  resolveInputIfKnown,
  resolveKnownStrings,
  unknownValue,
  type CachedLookup,
} from "./lookup";

const { networking } = openstack;

/** Seconds to wait for a subnet in a network that the same program creates. Pulumi may be creating it right now. */
const subnetTimeoutSeconds = 60;

/** Looks up all networks of a cluster, and its subnet. */
export async function lookUpNetworks(
  args: ClusterArgs,
  lookup: CachedLookup,
): Promise<Pick<CloudFacts, "networks" | "subnet">> {
  const inputs = [args.network, ...Object.values(args.memberOverrides ?? {}).flatMap(({ networks = [] }) => networks)];
  const [names, computed] = await Promise.all([
    resolveKnownStrings(inputs),
    resolveKnownStrings(inputs.filter((input) => typeof input !== "string")),
  ]);
  const networks = await lookUpEach(names, (name) => lookUpIpVersions(name, computed.includes(name), lookup));
  return { networks, subnet: await lookUpSubnet(args, lookup) };
}

/** Returns the IP versions of a network's subnets. `mayBeNew` means that the network's subnet may not exist yet. */
async function lookUpIpVersions(
  name: string,
  mayBeNew: boolean,
  lookup: CachedLookup,
): Promise<CloudFacts["networks"][string]> {
  for (let attempt = 0; ; attempt++) {
    const pending = lookUpNetwork(name, lookup, attempt);
    // A network that is given by id is usable without the lookup, so a failed lookup is ignored.
    const result = await (isUuid(name) ? ignoreFailure(pending) : pending);
    if (typeof result !== "object" || "unasked" in result) return result;
    const { subnets } = result;
    if (subnets === undefined) return undefined;
    if (!mayBeNew || subnets.includes(4) || attempt === subnetTimeoutSeconds) return { subnets };
    if (pulumi.runtime.isDryRun()) return undefined;
    await sleep(1000);
  }
}

const lookUpNetwork = (network: string, lookup: CachedLookup, attempt = 0) =>
  lookup(`network ${network} ${attempt}`, async (options, region) => {
    // In a preview, all fields are undefined while the OpenStack provider's own configuration is unknown.
    const found: Partial<openstack.networking.GetNetworkResult> = await networking.getNetwork(
      isUuid(network) ? { networkId: network, region } : { name: network, region },
      options,
    );
    const { id, subnets } = found;
    // A project may use a network without permission to read its subnets. Assume IPv4, and let the cloud report any
    // problem.
    const ipVersionOf = async (subnetId: string) =>
      networking.getSubnet({ subnetId, region }, options).then(
        ({ ipVersion }) => ipVersion,
        () => 4,
      );
    return { id: id!, subnets: subnets && (await Promise.all(subnets.map(ipVersionOf))) };
  });

/**
 * Returns the id of a network that is given by name or id.
 *
 * If the lookup fails, the name is returned in place of the id. No port is created on a wrong network as a result:
 * - For a new member, the `Requirements` resource has already refused the missing network.
 * - For an existing member, Neutron rejects a new port with an error that shows the name.
 */
export async function resolveNetworkId(input: pulumi.Input<string>, lookup: CachedLookup): Promise<string> {
  const network = await resolveInputIfKnown(input);
  if (network === undefined || isUuid(network)) return network ?? unknownValue;
  return foundObject(await lookUpNetwork(network, lookup))?.id ?? network;
}

/** A subnet, as far as a cluster depends on it. */
interface Subnet {
  id: string;
  cidr: string;
  ipVersion: number;
  isInNetwork: boolean;
}

/** Looks up the `subnet` argument. Returns undefined if it is not set, not yet known, or the lookup is not permitted. */
async function lookUpSubnet(args: ClusterArgs, lookup: CachedLookup): Promise<LookupResult<Subnet> | undefined> {
  const subnet = await resolveInputIfKnown(args.subnet);
  if (subnet === undefined) return undefined;
  const networkId = await resolveNetworkId(args.network, lookup);
  if (networkId === unknownValue) return undefined;
  return ignoreFailure(
    lookup(`subnet ${networkId} ${subnet}`, async (options, region) => {
      const query = isUuid(subnet) ? { subnetId: subnet } : { name: subnet, networkId };
      const found: Partial<openstack.networking.GetSubnetResult> = await networking.getSubnet(
        { ...query, region },
        options,
      );
      const { id, cidr = "", ipVersion = 4 } = found;
      return id ? { id, cidr, ipVersion, isInNetwork: found.networkId === networkId } : undefined;
    }),
  );
}

/** Returns the id of the `subnet` argument. As for a network, the name is returned if the lookup fails. */
export async function resolveSubnetId(args: ClusterArgs, lookup: CachedLookup): Promise<string> {
  const subnet = await resolveInputIfKnown(args.subnet);
  if (subnet === undefined || isUuid(subnet)) return subnet ?? unknownValue;
  return foundObject(await lookUpSubnet(args, lookup))?.id ?? subnet;
}
