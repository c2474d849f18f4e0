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
import { readStoredRuleNames } from "./previousState";
import { regionalResource } from "./regions";
import type { ClusterSpec } from "./spec";

type RuleArgs = Partial<openstack.networking.SecGroupRuleArgs>;

/** The members' security group, and a promise of its rules. */
export interface Firewall {
  group: openstack.networking.SecGroup;
  rules: Promise<pulumi.Resource[]>;
  /** Registers the rule that admits a member from another region. Returns nothing in a lost region. */
  admit(member: { name: string; address: pulumi.Output<string> }): pulumi.Resource[];
}

type CreateRule = (suffix: string, rule: RuleArgs) => pulumi.Resource;

/**
 * Registers the members' security group and its rules. A single rule that references the group itself lets the members
 * in one region reach each other on all ports. A group cannot refer to one in another region.
 */
export function createSecurityGroup(spec: ClusterSpec, options: pulumi.CustomResourceOptions): Firewall {
  const { name } = spec;
  const region = spec.region?.name;
  const [groupName, groupOptions] = regionalResource(spec, name, options);
  const group = new openstack.networking.SecGroup(
    groupName,
    { name, description: `Members of ${name}`, region },
    groupOptions,
  );
  const common = { securityGroupId: group.id, direction: "ingress", ethertype: "IPv4", region };
  if (spec.region?.isLost) {
    // Rules can be neither created nor deleted there, so exactly the existing ones are declared. They are not retained
    // like the other resources, because a rule that the user has removed meanwhile must go when the region is back.
    const frozen = { ...options, ignoreChanges: ["*"], deletedWith: group };
    const keep = (rule: string) => new openstack.networking.SecGroupRule(rule, common, frozen);
    return { group, rules: readStoredRuleNames(spec).then((names) => names.map(keep)), admit: () => [] };
  }
  const createRule: CreateRule = (suffix, rule) => {
    const [ruleName, ruleOptions] = regionalResource(spec, `${name}-${suffix}`, {
      ...options,
      deleteBeforeReplace: true,
    });
    return new openstack.networking.SecGroupRule(ruleName, { ...common, ...rule }, ruleOptions);
  };
  const members = createRule("members", { remoteGroupId: group.id });
  return {
    group,
    rules: openPorts(spec, createRule).then((rules) => [members, ...rules]),
    admit: (member) => [
      createRule(`member-${member.name}`, { remoteIpPrefix: pulumi.interpolate`${member.address}/32` }),
    ],
  };
}

/** Registers the rules for SSH, clients and Prometheus. */
async function openPorts(spec: ClusterSpec, createRule: CreateRule): Promise<pulumi.Resource[]> {
  const { port, args, typeSpecific } = spec;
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
  const lookup = createCachedLookup(spec);
  const fromGroup = (source: pulumi.Output<string>): RuleArgs => ({
    remoteGroupId: source.apply(async (nameOrId) => foundObject(await lookUpGroup(nameOrId, lookup))?.id ?? nameOrId),
  });
  const rules = await Promise.all([
    openPort("ssh", 22, args.access.allowedCidrs ?? ["0.0.0.0/0"], fromCidr),
    openPort("clients", port, args.allowedCidrs ?? [], fromCidr),
    openPort("clients-group", port, args.allowedSecurityGroups ?? [], fromGroup),
    ...exporterPortsOf(typeSpecific.datastore).flatMap((each) => [
      openPort(`metrics-${each}`, each, args.metrics?.allowedCidrs ?? [], fromCidr),
      openPort(`metrics-${each}-group`, each, args.metrics?.allowedSecurityGroups ?? [], fromGroup),
    ]),
  ]);
  return rules.flat();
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
