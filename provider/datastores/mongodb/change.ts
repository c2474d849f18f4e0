import { differingKeys } from "../../document/unknowns";
import { withAssumedVersion } from "../../planning/versions";
import type { ArgumentChange } from "../datastore";
import type { Options } from "./options";
import type { Role } from "./roles";
import type { Status, RunningStatus } from "./status";

const roles: Role[] = ["config", "shard", "router"];

/** Returns the status that a member would report while it has not yet received new settings or a new password. */
export function withPendingChange(status: Status, { members, options, passwords }: ArgumentChange<Options>): Status {
  if (!("configured" in status)) return status;
  const affectedRoles = status.is === "up" ? [roleFromStatus(status)] : roles;
  const settings = options
    ? affectedRoles.flatMap((role) => describeChangedSettings(role, options.was, options.wanted))
    : [];
  return {
    ...withAssumedVersion(status, options?.was),
    ...afterMemberChange(status, members),
    ...(settings.length > 0 && { configured: false, settings: [...new Set(settings)].join(", ") }),
    ...(status.is === "up" && settings.length > 0 && { current: false }),
    ...(status.is === "up" && !isRouter(status) && passwords !== undefined && { secured: false, passwords }),
  };
}

const isRouter = (status: Status): boolean => status.is === "up" && status.state === "routes";

/** Marks a router as not configured when the members change, because its options file lists the config servers. */
const afterMemberChange = (status: Status, haveChanged: boolean): { configured?: false } =>
  haveChanged && isRouter(status) ? { configured: false } : {};

function roleFromStatus({ state, sharding }: RunningStatus): Role {
  if (state === "routes") return "router";
  return sharding ? "config" : "shard";
}

/** Returns a description of each setting of a role that has changed. */
const describeChangedSettings = (role: Role, previous: Options, desired: Options): string[] => [
  ...differingKeys(previous.configuration[role], desired.configuration[role])
    .sort()
    .map((key) => `${role}.${key} at a restart`),
  ...(["restartTrigger", "upgradeTrigger"] as const)
    .filter((key) => previous[key] !== desired[key])
    .map((key) => `${key} at a restart`),
];
