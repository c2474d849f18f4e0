import type * as pulumi from "@pulumi/pulumi";
import { publicHalf } from "./keys";
import { isLater, refuse, refuseAll, type Size } from "./rules";
import type { CommonArgs } from "./spec";

/** The arguments of any kind of cluster. Galera, MongoDB and Vertica take `recovery`. */
type Args = CommonArgs & { recovery?: { from: string } };

/** How the members of a cluster are named: in words for people, and as a pattern that each name matches. */
interface Naming {
  words: string;
  pattern: RegExp;
}

/** How the arguments of one kind of cluster differ from those of the others. */
export interface Kind<KindArgs extends Args> {
  /** The arguments that say how large a cluster is. */
  size: Size[];
  /** The other arguments that only this kind takes. */
  own: string[];
  /** What is wrong between arguments of which each is right by itself. */
  wrongTogether: (args: KindArgs, cluster: string) => string[];
  /** The names of all members. */
  membersOf: (cluster: string, args: KindArgs) => string[];
  namingOf: (cluster: string) => Naming;
}

/**
 * Throws, with every argument that is wrong: first with those that are wrong by themselves, then with those that do not
 * go together, then with the private key. Arguments that are known only later are checked then, by what is returned:
 * nothing may be made before that.
 */
export function refuseArguments<KindArgs extends Args>(
  cluster: string,
  args: KindArgs,
  kind: Kind<KindArgs>,
): pulumi.Output<void>[] {
  const late = refuse(cluster, args, kind.size, kind.own);
  const wrong = wrongName(cluster);
  // What members are called is judged only where their cluster's name can stand.
  if (wrong.length === 0) wrong.push(...wrongMembers(kind.membersOf(cluster, args), kind.namingOf(cluster), args));
  refuseAll(cluster, [...kind.wrongTogether(args, cluster), ...wrong]);
  if (typeof args.access.privateKey === "string") publicHalf(cluster, args.access.privateKey);
  return late;
}

/** What is wrong with the name of a cluster: those of its servers, and so of hosts, are made of it. */
const wrongName = (name: string): string[] =>
  /^[a-z][a-z0-9-]{0,50}$/.test(name)
    ? []
    : [
        `name becomes the servers' host names: give lower-case letters, digits and dashes, a letter first, 51 at most; it is ${JSON.stringify(name)}`,
      ];

/** What is wrong with the arguments that name members, of a cluster with these `members`. */
function wrongMembers(members: string[], naming: Naming, args: Args): string[] {
  const { forget = [], replace = [], access, recovery } = args;
  const hostKeys = isLater(access.hostKeys) ? {} : ((access.hostKeys as object | undefined) ?? {});
  return [
    ...misnamed("without", args.without ?? [], naming),
    ...misnamed("forget", forget, naming),
    ...misnamed("recovery.from", recovery ? [recovery.from] : [], naming),
    ...forgottenButWanted(forget.filter((member) => members.includes(member))),
    ...severalReplaced(replace),
    ...absent("memberOverrides", Object.keys(args.memberOverrides ?? {}), members),
    ...absent("replace", replace, members),
    ...absent("access.hostKeys", Object.keys(hostKeys), members),
  ];
}

/** Refuses names that no member of this cluster ever had. */
function misnamed(argument: string, names: string[], { words, pattern }: Naming): string[] {
  const wrong = names.filter((name) => !pattern.test(name));
  return wrong.length > 0 ? [`${argument} names ${wrong.join(", ")}, but members are named ${words}`] : [];
}

/** Refuses names of members that the cluster does not have. */
function absent(argument: string, names: string[], members: string[]): string[] {
  const wrong = names.filter((name) => !members.includes(name));
  return wrong.length > 0 ? [`${argument} names ${wrong.join(", ")}, but the members are ${members.join(", ")}`] : [];
}

const forgottenButWanted = (names: string[]): string[] =>
  names.length > 0
    ? [
        `forget names ${names.join(", ")}, which is wanted: forget is for members that leave; name it in without, or lower members`,
      ]
    : [];

const severalReplaced = (names: string[]): string[] =>
  names.length > 1
    ? [`replace names ${names.join(", ")}: one at a time, so that one more may fail. Name the next after \`pulumi up\``]
    : [];
