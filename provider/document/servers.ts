import { settingsOfMember } from "./regions";
import { differingKeys, hasUnknown, isUnknown } from "./unknowns";
import { volumeGrowthOf, requestedVolumeOf } from "./volumes";

type Raw = Record<string, unknown>;

/** An unsupported change of a server or volume argument, with the argument's public name and its previous value. */
export interface UnsupportedChange {
  argument: string;
  was: unknown;
  /** The reason why the change is not supported. */
  why: string;
}

/**
 * Returns the changes of server and volume arguments that cannot be applied. They must be refused, because the existing
 * resources would silently ignore them. `staying` lists the existing members that remain in the cluster. Only those
 * members' overrides are compared.
 */
export function unsupportedServerChanges(olds: Raw, news: Raw, staying: string[]): UnsupportedChange[] {
  const [previous, desired] = [withoutChangeableArguments(olds), withoutChangeableArguments(news)];
  const before =
    isUnknown(desired) || hasUnknown(desired.memberOverrides)
      ? previous
      : { ...previous, memberOverrides: mergeOverrides(previous, desired, staying) };
  const changed = differingKeys(before, desired)
    .filter((key) => key !== "volumeSize" || !(Number(desired.volumeSize) > Number(previous.volumeSize)))
    .map((key) => ({
      argument: argumentName(key),
      was: before[key],
      why: key === "volumeSize" ? shrinkReason : "is not supported",
    }));
  if (news.regions !== undefined && changed.length === 0) changed.push(...regionalNetworkChanges(olds, news, staying));
  const shrunk = staying.find((name) => volumeGrowthOf(olds, news, name) < 0);
  if (shrunk === undefined || changed.some(({ why }) => why === shrinkReason)) return changed;
  return [...changed, { argument: "volumes", was: requestedVolumeOf(olds, shrunk).size, why: shrinkReason }];
}

/** Returns the first change of a staying member's network that comes from its region's settings. */
function regionalNetworkChanges(olds: Raw, news: Raw, staying: string[]): UnsupportedChange[] {
  const networks = staying.map((name) => [olds, news].map((servers) => settingsOfMember(servers, name).network));
  const change = networks.find(([was, network]) => network !== undefined && !isUnknown(network) && was !== network);
  return change ? [{ argument: "regions.network", was: change[0], why: "is not supported" }] : [];
}

const shrinkReason = "would shrink volumes, which OpenStack does not support";

/** Removes the freely changeable settings, such as flavor and image, from the server settings, and returns the rest. */
function withoutChangeableArguments(servers: Raw): Raw {
  if (isUnknown(servers)) return servers;
  const changeable = [
    "flavor",
    "image",
    "publicKey",
    "availabilityZones",
    "volumeType",
    "volumes",
    "rootVolume",
    "subnet",
    "regions",
    "memberRegions",
  ];
  const { memberOverrides, ...rest } = Object.fromEntries(
    Object.entries(servers).filter(([key]) => !changeable.includes(key)),
  );
  if (memberOverrides === undefined || hasUnknown(memberOverrides))
    return { ...rest, ...(memberOverrides !== undefined && { memberOverrides }) };
  const fixedOverrides = Object.entries(memberOverrides as Record<string, Raw>)
    .map(([name, { flavor: __, zone: ___, ...others }]) => [name, others] as const)
    .filter(([, others]) => Object.keys(others).length > 0);
  return { ...rest, ...(fixedOverrides.length > 0 && { memberOverrides: Object.fromEntries(fixedOverrides) }) };
}

/** Returns the members whose requested image has changed. */
export const membersToRebuild = (previous: Raw, desired: Raw, members: string[]): string[] =>
  members.filter((name) => {
    const [before, after] = [requestedImageOf(previous, name), requestedImageOf(desired, name)];
    return before !== undefined && after !== undefined && before !== after;
  });

/** Returns the members whose requested flavor has changed. */
export const membersToResize = (previous: Raw, desired: Raw, members: string[]): string[] =>
  members.filter((name) => {
    const [before, after] = [requestedFlavorOf(previous, name), requestedFlavorOf(desired, name)];
    return before !== undefined && after !== undefined && before !== after;
  });

/**
 * A marker that is stored in place of a flavor or image name, when a resize or rebuild may not have finished. It never
 * equals a real name, so the next run asks Nova what the server really has.
 */
export const unknownFlavorOrImageMarker = "";

/** Returns the requested flavor of a member's server, or undefined while it is unknown. */
export function requestedFlavorOf(servers: Raw, name: string): string | undefined {
  if (isUnknown(servers) || isUnknown(servers.memberOverrides)) return undefined;
  const flavor =
    (servers.memberOverrides as Record<string, { flavor?: unknown }> | undefined)?.[name]?.flavor ??
    settingsOfMember(servers, name).flavor;
  return typeof flavor === "string" && !isUnknown(flavor) ? flavor : undefined;
}

/** Returns the requested image of a member's server, or else the cluster's. Returns undefined while it is unknown. */
export function requestedImageOf(servers: Raw, name = ""): string | undefined {
  const { image } = settingsOfMember(servers, name);
  return typeof image === "string" && !isUnknown(image) ? image : undefined;
}

const argumentName = (key: string): string => (key === "volumeSize" ? "volume.size" : key);

/**
 * Returns the previous `memberOverrides` of the members in `staying`, plus the desired overrides of all other members.
 * Comparing the result with the desired overrides then finds only the changes to members in `staying`.
 */
function mergeOverrides(previous: Raw, desired: Raw, staying: string[]): unknown {
  const overridesWhere = (servers: Raw, predicate: (name: string) => boolean) =>
    Object.entries((servers.memberOverrides ?? {}) as Raw).filter(([name]) => predicate(name));
  const merged = Object.fromEntries([
    ...overridesWhere(previous, (name) => staying.includes(name)),
    ...overridesWhere(desired, (name) => !staying.includes(name)),
  ]);
  // Both `undefined` and `{}` mean no overrides. Return the desired form, so that the two compare as equal.
  const isEmpty = Object.keys(merged).length + Object.keys((desired.memberOverrides ?? {}) as Raw).length === 0;
  return isEmpty ? desired.memberOverrides : merged;
}
