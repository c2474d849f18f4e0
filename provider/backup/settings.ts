import { createHash, scryptSync } from "node:crypto";
import type { RunContext } from "../member/runContext";
import { memberNamesOf, type Member } from "../planning/spec";
import type { BackupSupport } from "./support";
import { shipperService, workerService } from "./units";

/** A datastore's name and its support for backups. */
export interface BackedUpDatastore {
  name: string;
  support: BackupSupport<unknown>;
}

/** The folder on a member with the agent's settings and keys. Only root can open it. */
export const settingsFolder = "/etc/datastores/backup";
export const settingsFile = `${settingsFolder}/settings.json`;
/** The file that identifies a member's settings. It is removed before a change, and written after it. */
export const checksumFile = `${settingsFolder}/checksum`;

const defaults = { schedule: "02:30", keep: { daily: 7, weekly: 4, monthly: 6 }, pointInTimeDays: 7, verify: "weekly" };

export const sha256 = (text: string): string => createHash("sha256").update(text).digest("hex");

/** Returns the cluster's folder in the store. */
export const storeFolderOf = ({ spec, backupId }: RunContext): string => `${spec.owner.cluster}/${backupId}`;

/** Returns the settings that the agent needs both for backups and for a restore. */
export const commonSettings = ({ name, support }: BackedUpDatastore, cluster: RunContext, member: Member) => ({
  datastore: name,
  member: member.name,
  parts: support.parts(memberNamesOf(cluster.spec)),
  database: support.settings(cluster, member),
});

/** Returns a member's settings, without the keys. The cluster must have backups. */
export function agentSettings(datastore: BackedUpDatastore, cluster: RunContext, member: Member) {
  const { support } = datastore;
  const { to, heartbeat, keep, schedule, verify, pointInTimeDays: days } = { ...defaults, ...cluster.backup! };
  const pointInTimeDays = support.pointInTime(cluster.spec.options) === "no" ? 0 : days;
  // The settings that only a restore needs must not make the agent outdated when the restore ends.
  const common = commonSettings(datastore, { ...cluster, spec: { ...cluster.spec, backups: undefined } }, member);
  return {
    ...common,
    ...{ to, folder: storeFolderOf(cluster), schedule, keep: { ...defaults.keep, ...keep }, verify, heartbeat },
    pointInTimeDays,
    logCopies: support.logCopies?.(pointInTimeDays > 0, Object.keys(common.parts).length) ?? 0,
  };
}

export type AgentSettings = ReturnType<typeof agentSettings>;

export const servicesFor = ({ logCopies }: AgentSettings): string[] =>
  logCopies > 0 ? [workerService, shipperService] : [workerService];

/** Sorts the keys of objects, because Pulumi does not keep their order. */
const sortKeys = (_key: string, value: unknown): unknown =>
  typeof value === "object" && value !== null && !Array.isArray(value)
    ? Object.fromEntries(Object.entries(value).sort(([a], [b]) => (a < b ? -1 : 1)))
    : value;

const passwordDigests = new Map<string, string>();

/** Returns the content of `checksumFile`. The password's hash is slow, so that the file does not help to guess it. */
export function settingsChecksum(settings: AgentSettings, password: string): string {
  const key = `${settings.folder}\n${password}`;
  const digest = passwordDigests.get(key) ?? scryptSync(password, settings.folder, 32).toString("hex");
  passwordDigests.set(key, digest);
  return sha256(JSON.stringify(settings, sortKeys) + digest);
}
