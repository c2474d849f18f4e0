import type * as pulumi from "@pulumi/pulumi";
import { accessErrors, validateKnownKeys } from "./access";
import { regionErrors } from "./regionRules";
import { isOutputOrPromise, validateEachArgument, throwIfErrors, type ClusterSizeArgumentName } from "./rules";
import type { CommonArgs } from "./spec";

/** The arguments of any cluster type. Only Galera, MongoDB and Vertica accept `recovery`. */
type Args = CommonArgs & { recovery?: { from: string } };

/** A cluster's naming scheme for members: examples for error messages, and a pattern that every name matches. */
interface MemberNaming {
  examples: string;
  pattern: RegExp;
}

/** The validation rules that are specific to one cluster type. */
export interface ClusterValidation<KindArgs extends Args> {
  /** The arguments that determine the cluster's size. */
  sizeArguments: ClusterSizeArgumentName[];
  /** The other arguments that are specific to this cluster type. */
  ownArguments: string[];
  /** Returns errors for combinations of arguments that are each valid on their own. */
  combinationErrors: (args: KindArgs, cluster: string) => string[];
  /** Returns the names of all members. */
  membersOf: (cluster: string, args: KindArgs) => string[];
  namingOf: (cluster: string) => MemberNaming;
}

/**
 * Validates a cluster's arguments in three stages: each argument on its own, combinations of arguments, and the private
 * keys. If a stage finds problems, throws one error that lists them all, and skips the later stages.
 *
 * Returns Outputs that validate the unresolved arguments later. No resource may be created until those checks pass.
 */
export function validateClusterArguments<KindArgs extends Args>(
  cluster: string,
  args: KindArgs,
  kind: ClusterValidation<KindArgs>,
): pulumi.Output<void>[] {
  const deferredChecks = validateEachArgument(cluster, args, kind.sizeArguments, kind.ownArguments);
  const invalid = clusterNameErrors(cluster);
  // Member names are derived from the cluster's name, so check them only if that name is valid.
  if (invalid.length === 0)
    invalid.push(...memberReferenceErrors(kind.membersOf(cluster, args), kind.namingOf(cluster), args));
  throwIfErrors(cluster, [
    ...kind.combinationErrors(args, cluster),
    ...regionErrors(args),
    ...accessErrors(args.access),
    ...invalid,
  ]);
  validateKnownKeys(cluster, args.access);
  return deferredChecks;
}

/** Returns an error if the cluster's name cannot be used in the host names of its servers. */
const clusterNameErrors = (name: string): string[] =>
  /^[a-z][a-z0-9-]{0,50}$/.test(name)
    ? []
    : [
        `name must start with a letter and have at most 51 lower-case letters, digits and dashes, because it is used in host names; it is ${JSON.stringify(name)}`,
      ];

/** Returns errors for the arguments that refer to members by name. */
function memberReferenceErrors(members: string[], naming: MemberNaming, args: Args): string[] {
  const { forget = [], replace = [], access = {}, recovery } = args;
  const hostKeys = isOutputOrPromise(access.hostKeys) ? {} : ((access.hostKeys as object | undefined) ?? {});
  return [
    ...malformedNameErrors("without", args.without ?? [], naming),
    ...malformedNameErrors("forget", forget, naming),
    ...malformedNameErrors("recovery.from", recovery ? [recovery.from] : [], naming),
    ...forgetErrors(forget.filter((member) => members.includes(member))),
    ...replaceErrors(replace),
    ...unknownMemberErrors("memberOverrides", Object.keys(args.memberOverrides ?? {}), members),
    ...unknownMemberErrors("replace", replace, members),
    ...Object.entries(args.modules ?? {}).flatMap(([name, module]) =>
      unknownMemberErrors(`modules.${name}.members`, module.members ?? [], members),
    ),
    ...unknownMemberErrors("access.hostKeys", Object.keys(hostKeys), members),
  ];
}

/** Returns an error for names that do not match the cluster's naming scheme. */
function malformedNameErrors(argument: string, names: string[], { examples, pattern }: MemberNaming): string[] {
  const invalid = names.filter((name) => !pattern.test(name));
  return invalid.length > 0
    ? [`${argument} must use valid member names; it lists ${invalid.join(", ")}, but members are named ${examples}`]
    : [];
}

/** Returns an error for names that are not current members of the cluster. */
function unknownMemberErrors(argument: string, names: string[], members: string[]): string[] {
  const invalid = names.filter((name) => !members.includes(name));
  return invalid.length > 0
    ? [
        `${argument} must refer to current members; it lists ${invalid.join(", ")}, but the members are ${members.join(", ")}`,
      ]
    : [];
}

const forgetErrors = (names: string[]): string[] =>
  names.length > 0
    ? [
        `forget must list only members that are being removed; it lists ${names.join(", ")}, which the cluster still includes. Add the name to \`without\`, or reduce the size of the cluster`,
      ]
    : [];

const replaceErrors = (names: string[]): string[] =>
  names.length > 1
    ? [
        `replace must list only one member, so that the cluster can tolerate another failure; it lists ${names.join(", ")}. List the next one after \`pulumi up\``,
      ]
    : [];
