import * as openstack from "@pulumi/openstack";
import * as pulumi from "@pulumi/pulumi";
import type { CloudFacts } from "../provider";
import type { ClusterArgs } from "./arguments";
import {
  createCachedLookup,
  foundObject,
  isUuid,
  lookUpEach,
  resolveInputIfKnown,
  resolveKnownStrings,
  type CachedLookup,
} from "./lookup";
import { exporterPortsOf } from "./metrics";
import type { ClusterSpec } from "./spec";

type RuleArgs = Partial<openstack.networking.SecGroupRuleArgs>;

/** The members' security group, and a promise of all its rules. */
export interface Firewall {
  group: openstack.networking.SecGroup;
  rules: Promise<pulumi.Resource[]>;
}

/**
 * Registers the members' security group and its rules. A single rule that references the group itself lets members
 * reach each other on all ports, so adding members changes no rule.
 */
export function createSecurityGroup(
  { name, port, args, component, typeSpecific }: ClusterSpec,
  options: pulumi.CustomResourceOptions,
): Firewall {
  const group = new openstack.networking.SecGroup(name, { name, description: `Members of ${name}` }, options);
  const createRule = (suffix: string, rule: RuleArgs) =>
    new openstack.networking.SecGroupRule(
      `${name}-${suffix}`,
      { securityGroupId: group.id, direction: "ingress", ethertype: "IPv4", ...rule },
      { ...options, deleteBeforeReplace: true },
    );
  const openPort = async (
    purpose: string,
    tcpPort: number,
    sources: pulumi.Input<string>[],
    remoteOf: (source: pulumi.Output<string>) => RuleArgs,
  ) =>
    [...(await labelSources(sources))].map(([label, source]) =>
      createRule(`${purpose}-${label}`, {
        ...{ protocol: "tcp", portRangeMin: tcpPort, portRangeMax: tcpPort },
        ...remoteOf(pulumi.output(source)),
      }),
    );
  const lookup = createCachedLookup(component);
  const fromGroup = (source: pulumi.Output<string>): RuleArgs => ({
    remoteGroupId: source.apply(async (nameOrId) => foundObject(await lookUpGroup(nameOrId, lookup))?.id ?? nameOrId),
  });
  const rules = Promise.all([
    [createRule("members", { remoteGroupId: group.id })],
    openPort("ssh", 22, args.access.allowedCidrs ?? ["0.0.0.0/0"], fromCidr),
    openPort("clients", port, args.allowedCidrs ?? [], fromCidr),
    openPort("clients-group", port, args.allowedSecurityGroups ?? [], fromGroup),
    ...exporterPortsOf(typeSpecific.datastore).flatMap((each) => [
      openPort(`metrics-${each}`, each, args.metrics?.allowedCidrs ?? [], fromCidr),
      openPort(`metrics-${each}-group`, each, args.metrics?.allowedSecurityGroups ?? [], fromGroup),
    ]),
  ]);
  return { group, rules: rules.then((lists) => lists.flat()) };
}

const fromCidr = (cidr: pulumi.Output<string>): RuleArgs => ({
  remoteIpPrefix: cidr,
  ethertype: cidr.apply((value): string => (value.includes(":") ? "IPv6" : "IPv4")),
});

/**
 * Returns the distinct sources of traffic, keyed by the label for their rules' resource names.
 *
 * The label is the value itself, so reordering the list or turning a string into an Output changes no rule. That matters
 * because Neutron rejects a new rule that equals an old one. Secret values, and values that a preview does not know yet,
 * are labelled by their position instead.
 */
async function labelSources(sources: pulumi.Input<string>[]): Promise<Map<string, pulumi.Input<string>>> {
  const labelled = sources.map(async (source, index) => {
    const [value, isSecret] = await Promise.all([resolveInputIfKnown(source), pulumi.isSecret(pulumi.output(source))]);
    return [value === undefined || isSecret ? String(index + 1) : value, source] as const;
  });
  return new Map(await Promise.all(labelled));
}

/** Looks up the entries of `allowedSecurityGroups`. */
export const lookUpSecurityGroups = async (
  { allowedSecurityGroups = [], metrics }: ClusterArgs,
  lookup: CachedLookup,
): Promise<CloudFacts["securityGroups"]> =>
  lookUpEach(await resolveKnownStrings([...allowedSecurityGroups, ...(metrics?.allowedSecurityGroups ?? [])]), (name) =>
    lookUpGroup(name, lookup),
  );

/** Looks up a security group by name. Returns undefined for an id, which needs no lookup. */
const lookUpGroup = async (name: string, lookup: CachedLookup) =>
  isUuid(name)
    ? undefined
    : lookup(`security group ${name}`, async (options) => ({
        id: (await openstack.networking.getSecGroup({ name }, options)).id,
      }));
