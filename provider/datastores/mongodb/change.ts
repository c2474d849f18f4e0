import { differingKeys } from "../../document/unknowns";
import { fillInMissingVersion } from "../../planning/versions";
import type { ArgumentChange } from "../datastore";
import { oplogSizeSetting } from "./configuration";
import { settingsFor, type Options } from "./options";
import type { Role } from "./roles";
import type { Status, RunningStatus } from "./status";

const roles: Role[] = ["config", "shard", "router"];

/**
 * Predicts a member's status after the cluster's arguments have changed, but before the change is applied. For example,
 * a new setting marks the member as needing a restart.
 */
export const statusWithPendingChange = (status: Status, change: ArgumentChange<Options>): Status =>
  withPendingChange(status, change, status.is === "up" ? [roleFromStatus(status)] : roles);

/** Like `statusWithPendingChange`, for a member of a plain replica set. */
export const replicaStatusWithPendingChange = (status: Status, change: ArgumentChange<Options>): Status =>
  withPendingChange(status, change, ["replica"]);

function withPendingChange(
  status: Status,
  { members, options, passwords }: ArgumentChange<Options>,
  affectedRoles: Role[],
): Status {
  if (!("configured" in status)) return status;
  const settings = options
    ? affectedRoles.flatMap((role) => describeChangedSettings(role, options.was, options.wanted))
    : [];
  return {
    ...fillInMissingVersion(status, options?.was),
    ...markRouterConfigOutdated(status, members),
    ...(settings.length > 0 && { configured: false, settings: [...new Set(settings)].join(", ") }),
    ...(status.is === "up" && settings.some((each) => !each.endsWith(" live")) && { current: false }),
    ...(status.is === "up" && !isRouter(status) && passwords !== undefined && { secured: false, passwords }),
  };
}

const isRouter = (status: Status): boolean => status.is === "up" && status.state === "routes";

/**
 * Marks a router's config file as outdated if the cluster's members have changed, because that file lists the config
 * servers.
 */
const markRouterConfigOutdated = (status: Status, membersChanged: boolean): { configured?: false } =>
  membersChanged && isRouter(status) ? { configured: false } : {};

function roleFromStatus({ state, sharding }: RunningStatus): Role {
  if (state === "routes") return "router";
  return sharding ? "config" : "shard";
}

/** Describes each changed setting of one role, for display in the plan. */
const describeChangedSettings = (role: Role, previous: Options, desired: Options): string[] => [
  ...differingKeys(settingsFor(previous, role), settingsFor(desired, role))
    .sort()
    .map((key) => (role === "replica" ? key : `${role}.${key}`))
    .map((key) => (key.endsWith(oplogSizeSetting) ? `${key} live` : `${key} at a restart`)),
  ...(["restartTrigger", "tuning", "upgradeTrigger"] as const)
    .filter((key) => previous[key] !== desired[key])
    .map((key) => `${key} at a restart`),
];
