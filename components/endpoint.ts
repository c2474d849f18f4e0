import * as openstack from "@pulumi/openstack";
import * as pulumi from "@pulumi/pulumi";
import { createCachedLookup } from "./lookup";
import { resolveNetworkId, resolveSubnetId } from "./network";
import type { ClusterSpec } from "./spec";

/** One address for all clients. It is always on one healthy member. */
export interface EndpointArgs {
  /**
   * A free IPv4 address in the members' subnet.
   *
   * @default Neutron chooses one.
   */
  address?: pulumi.Input<string>;
  /**
   * DNS names for the members' certificates. Create their records yourself.
   *
   * @default `[]`
   */
  names?: pulumi.Input<string>[];
  /**
   * The address of one of your floating IPs. It is attached to the endpoint, and added to the certificates.
   *
   * @default None.
   */
  floatingIp?: pulumi.Input<string>;
}

/** Registers the port that reserves the endpoint's address, and returns that address. The port is never bound. */
export function createEndpointPort(
  { name, args, component }: ClusterSpec,
  securityGroup: openstack.networking.SecGroup,
  options: pulumi.CustomResourceOptions,
): pulumi.Output<string> | undefined {
  if (args.endpoint === undefined) return undefined;
  const { address, floatingIp } = args.endpoint;
  const lookup = createCachedLookup({ component });
  const networkId = resolveNetworkId(args.network, lookup);
  // A port with a given address must name its subnet.
  const onlySubnet = () => openstack.networking.getSubnetOutput({ networkId, ipVersion: 4 }, { parent: component }).id;
  const subnetId = args.subnet === undefined ? address && onlySubnet() : resolveSubnetId(args, lookup);
  const port = new openstack.networking.Port(
    `${name}-endpoint`,
    {
      name: `${name}-endpoint`,
      networkId,
      fixedIps: subnetId ? [{ subnetId, ipAddress: address }] : undefined,
      securityGroupIds: [securityGroup.id],
      adminStateUp: true,
      tags: args.tags,
    },
    { ...options, ignoreChanges: address === undefined ? ["networkId", "fixedIps"] : ["networkId"] },
  );
  if (floatingIp !== undefined)
    new openstack.networking.FloatingIpAssociate(
      `${name}-endpoint`,
      { floatingIp, portId: port.id },
      { ...options, deleteBeforeReplace: true },
    );
  // A preview of a changed address would still show the port's old one.
  return pulumi
    .all([address, port.allFixedIps])
    .apply(([given, addresses]) => given ?? (addresses?.find((each) => !each.includes(":")) as string));
}
