import { differing } from "../../document/unknowns";
import { withVersion } from "../../planning/versions";
import type { Change } from "../datastore";
import type { Options } from "./options";
import type { Role } from "./roles";
import type { Status, RunningStatus } from "./status";

const roles: Role[] = ["config", "shard", "router"];

/** Returns the status that a member would report while it has not yet received new settings or a new password. */
export function withPendingChange(status: Status, { members, options, passwords }: Change<Options>): Status {
  if (!("configured" in status)) return status;
  const concerned = status.is === "up" ? [roleIn(status)] : roles;
  const settings = options ? concerned.flatMap((role) => changes(role, options.was, options.wanted)) : [];
  return {
    ...withVersion(status, options?.was),
    ...namingMembers(status, members),
    ...(settings.length > 0 && { configured: false, settings: [...new Set(settings)].join(", ") }),
    ...(status.is === "up" && settings.length > 0 && { current: false }),
    ...(status.is === "up" && !isRouter(status) && passwords !== undefined && { secured: false, passwords }),
  };
}

const isRouter = (status: Status): boolean => status.is === "up" && status.state === "routes";

/** Marks a router as not configured when the members change, because its options file lists the config servers. */
const namingMembers = (status: Status, haveChanged: boolean): { configured?: false } =>
  haveChanged && isRouter(status) ? { configured: false } : {};

function roleIn({ state, sharding }: RunningStatus): Role {
  if (state === "routes") return "router";
  return sharding ? "config" : "shard";
}

/** Returns a description of each setting of a role that has changed. */
const changes = (role: Role, was: Options, wanted: Options): string[] => [
  ...differing(was.configuration[role], wanted.configuration[role])
    .sort()
    .map((key) => `${role}.${key} at a restart`),
  ...(["restartTrigger", "upgradeTrigger"] as const)
    .filter((key) => was[key] !== wanted[key])
    .map((key) => `${key} at a restart`),
];
