import { findAddOnProblems } from "../provider/addOns/memberAddOns";
import { readPendingUpdates, type PendingUpdates } from "../provider/addOns/updates";
import { reportBackups, type BackupReport } from "../provider/backup/report";
import { buildDesiredState } from "../provider/core/desired";
import { planCluster } from "../provider/core/plan";
import { datastoreByName } from "../provider/datastores";
import type { AnyDatastore, MemberStatusRow } from "../provider/datastores/datastore";
import type { RunContext } from "../provider/member/runContext";
import { readTuningReport, type TuningReport } from "../provider/member/tuning/service";
import { errorMessage, Refused, TimedOut } from "../provider/errors";
import { readLeaseHolder } from "../provider/guest/lease";
import { sh } from "../provider/guest/shell";
import { mountPoint, readVolumeUsage } from "../provider/guest/volume";
import type { Outputs } from "../provider/document/inputs";
import { findPendingServerChanges, storedFlavorsAndImages } from "../provider/cloud/serverUpdater";
import { pickFields } from "../provider/member/model";
import { regionProblems } from "./regionProblems";
import { describeSteps } from "../provider/planning/step";
import { observeAllMembers } from "../provider/run/reconcile";
import { memberNamesOf, type Member } from "../provider/planning/spec";
import { membersIncludingRemovals, stackSelectionFlags, connectToStoredCluster, type StackLocation } from "./stack";

/** `status` reports a problem when at least this fraction of a volume is in use. */
const diskUsageThreshold = 0.9;

/** A cluster's current status, as `--json` prints it. Keys may be added, but existing ones must not change. */
export interface ClusterStatus {
  name: string;
  datastore: string;
  /** Whether the cluster is healthy, which means that `wrong` is empty. */
  well: boolean;
  /** A description of the run that is changing the cluster right now, or null if no run holds the lock. */
  underWay: string | null;
  members: MemberStatus[];
  /** The steps that the next `pulumi up` would perform. Empty if a run is in progress, or if planning is refused. */
  plan: string[];
  /** The violations of `locality` and `availabilityZones` that the last run or refresh found. */
  warnings: string[];
  /** Null if the cluster has no backups, or is stopped. */
  backups: BackupReport | null;
  wrong: HealthProblem[];
}

interface Disk {
  used: number;
  size: number;
}

export interface MemberStatus {
  name: string;
  address: string;
  /** Set if the cluster has `regions`. */
  region?: string;
  /** Whether the member is still being removed from the cluster. */
  leaving: boolean;
  role: string;
  state: string;
  /** The replication lag. `words` is the text to display, and the other keys hold it in the datastore's own units. */
  lag: ({ words: string } & Record<string, number | string>) | null;
  /** The usage of the data volume, in bytes. */
  disk: Disk | null;
  version: string | null;
  /** The settings that the member derived from its size, or null if it is not tuned. */
  tuning: TuningReport | null;
  /** The pending updates of the member's system, or null if they are unknown. */
  updates: PendingUpdates | null;
}

export interface HealthProblem {
  /** The affected member, or null if the problem concerns the whole cluster. */
  member: string | null;
  what: string;
  /** A command that gives details or fixes the problem. Null if `what` already includes the remedy. */
  next: string | null;
}

interface NextPlan {
  lines: string[];
  /** The refusal message, if the planner refused to make a plan. */
  refused?: string;
}

/** Inspects all members of a cluster in parallel, and returns its status. Changes nothing and takes no lock. */
export async function inspectCluster(
  state: Outputs,
  where: StackLocation,
  log: (line: string) => void,
): Promise<ClusterStatus> {
  const datastore = datastoreByName(state.datastore);
  const members = membersIncludingRemovals(state);
  const { guests, cluster } = connectToStoredCluster(state, log);
  try {
    // Read the leases only after all connection attempts, so that they are current when the volumes are inspected.
    const connected = Promise.allSettled(members.map(({ name }) => cluster.guest(name)));
    const holders = connected.then(() => Promise.all(members.map(({ name }) => leaseHolderOf(cluster, name))));
    // Skip the plan while a run is changing the cluster. It would only repeat that run's steps, and might inspect a
    // volume that is being mounted.
    const nextPlan = holders.then((leaseHolders): Promise<NextPlan> | NextPlan =>
      leaseHolders.some(Boolean) ? { lines: [] } : planNextRun(datastore, { ...cluster, passive: true }, state),
    );
    const inspections = members.map((member) => inspectMember({ datastore, cluster, state, where }, member));
    const report = state.backup && state.state !== "stopped" ? reportBackups(datastore.backup, cluster) : null;
    const [observed, leaseHolders, next, backups] = await Promise.all([
      Promise.all(inspections),
      holders,
      nextPlan,
      report,
    ]);
    const underWay = leaseHolders.find(Boolean) ?? null;
    const statuses = observed.map(({ status }, index) => ({ ...status, ...pickFields(members[index]!, ["region"]) }));
    const wrong = [
      ...observed.flatMap((each) => each.wrong),
      ...regionProblems(state, (name) => guests.isReached(name)),
      ...clusterProblems(state, next, underWay !== null, where),
      ...backupProblems(state, backups, where),
    ];
    return {
      name: state.owner.cluster,
      datastore: state.datastore,
      well: wrong.length === 0,
      underWay,
      members: statuses,
      plan: next.lines,
      warnings: state.warnings ?? [],
      backups,
      wrong,
    };
  } finally {
    await guests.close();
  }
}

/** Describes the run that holds the lock on a member. Returns "" if the member is unlocked or cannot be checked. */
const leaseHolderOf = (cluster: RunContext<unknown>, name: string): Promise<string> =>
  cluster
    .guest(name)
    .then(readLeaseHolder)
    .catch(() => "");

/** Returns the problems that concern the whole cluster rather than one member. */
function clusterProblems(
  { status, failure }: Outputs,
  { lines, refused }: NextPlan,
  isBusy: boolean,
  where: StackLocation,
): HealthProblem[] {
  const pulumi = (subcommand: string) => sh`pulumi ${[subcommand, ...stackSelectionFlags(where)]}`;
  const wrong: HealthProblem[] = [];
  if (status === "failed" && !isBusy) {
    const why = failure ? `: ${failure.join("; ")}` : "";
    wrong.push({ member: null, what: `the last \`pulumi up\` did not finish${why}`, next: pulumi("up") });
  }
  if (refused !== undefined) wrong.push({ member: null, what: refused, next: null });
  if (lines.length > 0)
    wrong.push({
      member: null,
      what: `the next run would perform these steps: ${lines.join("; ")}`,
      next: `${pulumi("refresh")} && ${pulumi("up")}`,
    });
  return wrong;
}

function backupProblems(state: Outputs, backups: BackupReport | null, where: StackLocation): HealthProblem[] {
  const journal = "journalctl -n 30 -u datastores-backup -u datastores-ship-logs";
  const list = sh`npx pulumi-openstack-datastores backups ${[state.owner.cluster, ...stackSelectionFlags(where)]}`;
  return (backups?.problems ?? []).map(({ member, what }) => ({
    member,
    what,
    next: member === null ? list : sshCommandLine({ state, where }, member, journal),
  }));
}

/** Returns the steps that the next `pulumi up` would perform, or the reason why it would be refused. */
async function planNextRun(datastore: AnyDatastore, cluster: RunContext<unknown>, state: Outputs): Promise<NextPlan> {
  const observed = await observeAllMembers(datastore, cluster);
  const pending = findPendingServerChanges(
    memberNamesOf(state),
    storedFlavorsAndImages(state.members, state),
    state.servers,
  );
  try {
    return {
      lines: describeSteps(planCluster(datastore, buildDesiredState(cluster.spec, { pending }), observed).steps),
    };
  } catch (error) {
    if (error instanceof Refused) return { lines: [], refused: error.message };
    throw error;
  }
}

interface InspectionContext {
  datastore: AnyDatastore;
  cluster: RunContext<unknown>;
  state: Outputs;
  where: StackLocation;
}

/** Inspects one member. An unreachable member is reported as a problem instead of causing an error. */
async function inspectMember(
  context: InspectionContext,
  member: Member,
): Promise<{ status: MemberStatus; wrong: HealthProblem[] }> {
  const { datastore, cluster, state } = context;
  const { name, address, server } = member;
  const identity = { name, address, leaving: !memberNamesOf(state).includes(name) };
  try {
    const guest = await cluster.guest(name);
    const [report, disk = null, tuning = null, updates = null, addOnProblems] = await Promise.all([
      datastore.cli.report(cluster, member),
      readVolumeUsage(guest),
      readTuningReport(guest),
      readPendingUpdates(guest).catch(() => undefined),
      findAddOnProblems(datastore.addOns, cluster, member),
    ]);
    const { role, state: reportedState, lag, version = null } = report;
    const measures = lag ? { words: lag.words, ...lag.measures } : null;
    return {
      status: { ...identity, role, state: reportedState, lag: measures, disk, version, tuning, updates },
      wrong: [
        ...memberProblems(context, member, report, disk),
        ...addOnProblems.map(({ what, shownBy }) => ({
          member: name,
          what,
          next: sshCommandLine(context, name, shownBy),
        })),
      ],
    };
  } catch (error) {
    const why = error instanceof TimedOut ? error.saw : errorMessage(error);
    const next = sh`openstack server show ${server}`;
    return {
      status: {
        ...identity,
        role: "unreachable",
        state: why,
        lag: null,
        disk: null,
        version: null,
        tuning: null,
        updates: null,
      },
      wrong: [{ member: name, what: `cannot inspect ${name}: ${errorMessage(error)}`, next }],
    };
  }
}

/** Returns the problems of a reachable member, each with a command that gives details. */
function memberProblems(
  context: InspectionContext,
  { name }: Member,
  report: MemberStatusRow,
  disk: Disk | null,
): HealthProblem[] {
  const onMember = (command: string) => sshCommandLine(context, name, command);
  const wrong: HealthProblem[] = [];
  if (report.wrong) {
    const { what, shownBy } = report.wrong;
    const journal = sh`npx pulumi-openstack-datastores logs ${[name, ...stackSelectionFlags(context.where)]}`;
    wrong.push({ member: name, what, next: shownBy ? onMember(shownBy) : journal });
  }
  if (disk && disk.used >= diskUsageThreshold * disk.size) {
    const next = onMember(`du -xh --max-depth=2 ${mountPoint} | sort -h`);
    wrong.push({ member: name, what: `the volume of ${name} is almost full: ${formatFullness(disk)}`, next });
  }
  return wrong;
}

/** Returns a command line that the user can copy to run a command on a member as root. */
function sshCommandLine(
  { state, where }: Pick<InspectionContext, "state" | "where">,
  member: string,
  command: string,
): string {
  const asRoot = state.access.user === "root" ? command : `sudo ${command}`;
  return sh`npx pulumi-openstack-datastores ssh ${[member, ...stackSelectionFlags(where), "--", asRoot]}`;
}

const formatFullness = (disk: Disk): string =>
  `${Math.floor((disk.used / disk.size) * 100)} %, ${formatDiskUsage(disk)}`;

/** Formats disk usage, for example `0.4 of 9.8 GiB` or `96 of 100 GiB`. */
export function formatDiskUsage({ used, size }: Disk): string {
  const [usedGib, sizeGib] = [used, size].map((bytes) => (bytes / 2 ** 30).toFixed(size < 100 * 2 ** 30 ? 1 : 0));
  return `${usedGib} of ${sizeGib} GiB`;
}
