import * as openstack from "@pulumi/openstack";
import type * as pulumi from "@pulumi/pulumi";
import type { ClusterArgs } from "./arguments";

/**
 * Registers the members' security group and its rules. A single rule that references the group itself lets members
 * reach each other on all ports, so adding members changes no rule.
 */
export function createSecurityGroup(
  name: string,
  port: number,
  args: ClusterArgs,
  options: pulumi.CustomResourceOptions,
) {
  const group = new openstack.networking.SecGroup(name, { name, description: `Members of ${name}` }, options);
  const createRule = (suffix: string, rule: Partial<openstack.networking.SecGroupRuleArgs>) =>
    new openstack.networking.SecGroupRule(
      `${name}-${suffix}`,
      { securityGroupId: group.id, direction: "ingress", ethertype: "IPv4", ...rule },
      { ...options, deleteBeforeReplace: true },
    );
  const openPort = (suffix: string, tcpPort: number, cidr: string) =>
    createRule(`${suffix}-${cidr}`, {
      protocol: "tcp",
      portRangeMin: tcpPort,
      portRangeMax: tcpPort,
      remoteIpPrefix: cidr,
      ethertype: cidr.includes(":") ? "IPv6" : "IPv4",
    });
  const rules = [
    createRule("members", { remoteGroupId: group.id }),
    ...(args.access.allowedCidrs ?? ["0.0.0.0/0"]).map((cidr) => openPort("ssh", 22, cidr)),
    ...(args.allowedCidrs ?? []).map((cidr) => openPort("clients", port, cidr)),
  ];
  return { group, rules };
}
