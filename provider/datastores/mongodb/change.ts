import { differing } from "../../document/unknowns";
import { withVersion } from "../../planning/versions";
import type { Change } from "../datastore";
import type { Options } from "./options";
import type { Role } from "./roles";
import type { Sight, Up } from "./sight";

const roles: Role[] = ["config", "shard", "router"];

/** What is seen of a member once there are to be other settings, or another password. */
export function outdated(sight: Sight, { members, options, passwords }: Change<Options>): Sight {
  if (!("configured" in sight)) return sight;
  const concerned = sight.is === "up" ? [roleIn(sight)] : roles;
  const settings = options ? concerned.flatMap((role) => changes(role, options.was, options.wanted)) : [];
  return {
    ...withVersion(sight, options?.was),
    ...namingMembers(sight, members),
    ...(settings.length > 0 && { configured: false, settings: [...new Set(settings)].join(", ") }),
    ...(sight.is === "up" && settings.length > 0 && { current: false }),
    ...(sight.is === "up" && !isRouter(sight) && passwords !== undefined && { secured: false, passwords }),
  };
}

const isRouter = (sight: Sight): boolean => sight.is === "up" && sight.state === "routes";

/** A router's file names the config servers, which may be among the members that change. */
const namingMembers = (sight: Sight, haveChanged: boolean): { configured?: false } =>
  haveChanged && isRouter(sight) ? { configured: false } : {};

function roleIn({ state, sharding }: Up): Role {
  if (state === "routes") return "router";
  return sharding ? "config" : "shard";
}

/** The settings of a role that are otherwise than they were. */
const changes = (role: Role, was: Options, wanted: Options): string[] => [
  ...differing(was.configuration[role], wanted.configuration[role])
    .sort()
    .map((key) => `${role}.${key} at a restart`),
  ...(["restartTrigger", "upgradeTrigger"] as const)
    .filter((key) => was[key] !== wanted[key])
    .map((key) => `${key} at a restart`),
];
