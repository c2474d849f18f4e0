import { differing, hasUnknown, isUnknown } from "./unknowns";
import { growthOf, volumeOf } from "./volumes";

type Raw = Record<string, unknown>;

/** An unsupported change of a server or volume argument, with the argument's public name and its previous value. */
export interface Changed {
  argument: string;
  was: unknown;
  /** The reason why the change is not supported. */
  why: string;
}

/**
 * Returns the changes of server and volume arguments that cannot be applied. The existing resources would silently
 * ignore them, so they must be refused. A member's overrides may change only if it is not in `staying`.
 */
export function changedServers(olds: Raw, news: Raw, stay: string[]): Changed[] {
  const [was, wanted] = [withoutMachines(olds), withoutMachines(news)];
  const before =
    isUnknown(wanted) || hasUnknown(wanted.memberOverrides)
      ? was
      : { ...was, memberOverrides: overrides(was, wanted, stay) };
  const changed = differing(before, wanted)
    .filter((key) => key !== "volumeSize" || !(Number(wanted.volumeSize) > Number(was.volumeSize)))
    .map((key) => ({
      argument: argument(key),
      was: before[key],
      why: key === "volumeSize" ? smaller : "is not supported",
    }));
  const shrunk = stay.find((name) => growthOf(olds, news, name) < 0);
  if (shrunk === undefined || changed.some(({ why }) => why === smaller)) return changed;
  return [...changed, { argument: "volumes", was: volumeOf(olds, shrunk).size, why: smaller }];
}

const smaller = "would shrink volumes, which OpenStack does not support";

/** Removes the arguments that can change on an existing cluster, through Nova, on the guest or by replacing members. */
function withoutMachines(servers: Raw): Raw {
  if (isUnknown(servers)) return servers;
  const {
    flavor: _,
    image: ___,
    publicKey: ____,
    availabilityZones: _____,
    volumeType: ______,
    volumes: _______,
    memberOverrides,
    ...rest
  } = servers;
  if (memberOverrides === undefined || hasUnknown(memberOverrides))
    return { ...rest, ...(memberOverrides !== undefined && { memberOverrides }) };
  const own = Object.entries(memberOverrides as Record<string, Raw>)
    .map(([name, { flavor: __, zone: ___, ...others }]) => [name, others] as const)
    .filter(([, others]) => Object.keys(others).length > 0);
  return { ...rest, ...(own.length > 0 && { memberOverrides: Object.fromEntries(own) }) };
}

/** Returns the members whose requested image has changed, which is either all of them or none. */
export function rebuilt(was: Raw, wanted: Raw, members: string[]): string[] {
  const [before, then] = [imageOf(was), imageOf(wanted)];
  return before !== undefined && then !== undefined && before !== then ? members : [];
}

/** Returns the members whose requested flavor has changed. */
export const resized = (was: Raw, wanted: Raw, members: string[]): string[] =>
  members.filter((name) => {
    const [before, then] = [flavorOf(was, name), flavorOf(wanted, name)];
    return before !== undefined && then !== undefined && before !== then;
  });

/** Stored in `flavors` and `images` when only Nova can tell what a server has. It equals no flavor or image name. */
export const unsettled = "";

/** Returns the requested flavor of a member's server, or undefined while it is unknown. */
export function flavorOf(servers: Raw, name: string): string | undefined {
  if (isUnknown(servers) || isUnknown(servers.memberOverrides)) return undefined;
  const flavor =
    (servers.memberOverrides as Record<string, { flavor?: unknown }> | undefined)?.[name]?.flavor ?? servers.flavor;
  return typeof flavor === "string" && !isUnknown(flavor) ? flavor : undefined;
}

/** Returns the requested image of the servers, or undefined while it is unknown. */
export const imageOf = ({ image }: Raw): string | undefined =>
  typeof image === "string" && !isUnknown(image) ? image : undefined;

const argument = (key: string): string => (key === "volumeSize" ? "volume.size" : key);

/** Returns the previous overrides of the staying members, merged with the desired overrides of all other members. */
function overrides(was: Raw, wanted: Raw, stay: string[]): unknown {
  const of = (servers: Raw, holds: (name: string) => boolean) =>
    Object.entries((servers.memberOverrides ?? {}) as Raw).filter(([name]) => holds(name));
  const all = Object.fromEntries([
    ...of(was, (name) => stay.includes(name)),
    ...of(wanted, (name) => !stay.includes(name)),
  ]);
  // Both `undefined` and `{}` mean no overrides. Return the desired form, so that the two compare as equal.
  const none = Object.keys(all).length + Object.keys((wanted.memberOverrides ?? {}) as Raw).length === 0;
  return none ? wanted.memberOverrides : all;
}
