import type { Guest } from "../guest/guest";
import type { RunContext } from "../member/runContext";
import type { Member } from "../planning/spec";

/** The folder of a restore, relative to the volume's root. */
export const restoreFolderName = ".restore";
/** The folder in which the steps of a restore keep their files. */
export const restoreWorkFolder = `/var/lib/datastore/${restoreFolderName}/work`;

/** The steps that a datastore's restore may have. */
export const restoreActions = ["download", "replay", "adopt", "create-schema", "load", "create-indexes"] as const;

/** One step of a restore. The datastore's Python class has a method of the same name. */
export interface RestoreStep {
  do: (typeof restoreActions)[number];
  on: string[];
  /** Whether the step runs before the database first starts, or after the new cluster is healthy. */
  stage: "before start" | "after start";
}

/** The interface that a datastore implements to support backups and restores. */
export interface BackupSupport<Options> {
  /** The folder with the datastore's Python modules. `agent/datastore.py` describes what they must define. */
  programFolder: string;
  /** The Debian packages that those modules need. */
  packages?: string[];
  /** Returns the parts of a backup, each with the members that can take it, in the order of preference. */
  parts(members: string[]): Record<string, string[]>;
  /** Set if a backup can be complete although a part is missing, because other parts have the same data. */
  hasRedundantParts?: true;
  /** Returns whether a cluster can be restored to a time, and whether also to a GTID. */
  pointInTime(options: Options): "no" | "time" | "time or GTID";
  /** Returns how many members of each part ship their logs. By default none does. */
  logCopies?(hasPointInTime: boolean, partCount: number): number;
  /** Set if the agent's database password is derived from the CA, so that a rotation of the CA changes it. */
  logsInWithAuthority?: true;
  /** Returns the settings of the datastore's Python class on a member. Some are needed only during a restore. */
  settings(cluster: RunContext<Options>, member: Member): object;
  restoreSteps(members: string[]): RestoreStep[];
  /** Replaces the running of a restore step on its members. `runOnMembers` does what the step would have done. */
  aroundRestoreStep?(
    cluster: RunContext<Options>,
    step: RestoreStep["do"],
    runOnMembers: () => Promise<void>,
  ): Promise<void>;
  /** Runs on each member once all data are restored, for example to let clients in. */
  afterRestore?(guest: Guest): Promise<unknown>;
}

/** Returns the members that take part in backups, in the cluster's order. A MongoDB router does not. */
export function membersWithData(support: Pick<BackupSupport<unknown>, "parts">, members: string[]): string[] {
  const candidates = Object.values(support.parts(members)).flat();
  return members.filter((name) => candidates.includes(name));
}

/** The progress of a restore. Every member keeps a copy on its volume. */
export interface RestoreProgress {
  /** See `DesiredBackups`. */
  request: string;
  /** A description of the backup and of the moment that were chosen. */
  summary: string;
  /** The steps that have begun and that have finished on all of their members. */
  begun: string[];
  done: string[];
}

/** The fields that backups add to a member's status. */
export interface BackupStatus {
  /** Set if the member's backup agent is missing or out of date, or is installed although it is not wanted. */
  backups?: "outdated" | "unwanted";
  restore?: RestoreProgress;
}
