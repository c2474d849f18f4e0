import { waitUntil, type WaitOptions, type ProgressCounters } from "../../../waiting";
import { parseKeyValues } from "../../../guest/shell";
import { measureVolumeIo } from "../../../guest/traffic";
import { readLastJournalLines } from "../../../guest/unit";
import { mountPoint, readVolumeUsage } from "../../../guest/volume";
import { allMemberNames } from "../../../member/runContext";
import type { RunContext } from "../../../member/runContext";
import { adviceOnResyncingMember } from "../../../planning/remedies";
import { findSlowWrite, describeSlowWrite, type SlowWrite } from "../report/slowWrites";
import type { Options } from "../options";
import { isServingWsrepState } from "../status";
import { queryWsrepStatus, isReceivingStateTransfer, databaseUnitState, wsrepStatusOf, type WsrepStatus } from "../sql";
import { describeDonorErrors, measureStateTransfer } from "../join/transfer";
import { connectToMember, type GaleraGuest } from "../guest";

export type GaleraContext = RunContext<Options>;

/** Seconds without progress after which a long wait, such as for a state transfer, times out. */
const stallTimeoutSeconds = 1800;
/** Seconds without progress after which a server's start times out, if the start needs no state transfer. */
export const startTimeoutSeconds = 300;
/** Seconds allowed for a server to stop, which includes flushing a large buffer pool. systemd has the same limit. */
export const stopTimeoutSeconds = 930;
/** Seconds to wait after a stop request before killing a server that has not finished starting. */
export const secondsBeforeKillingHungStart = 30;

/** Seconds allowed for a started server to begin responding. */
const responseTimeoutSeconds = 60;

/**
 * Returns `waitUntil` options for a long operation. Any I/O on the member's volume counts as progress and extends the
 * deadline.
 */
export const waitOptionsWhileDiskIsBusy = (guest: GaleraGuest): WaitOptions => ({
  seconds: stallTimeoutSeconds,
  log: guest.log,
  progress: () => trafficUntilServing(guest),
});

/**
 * Measures a member's state transfer, or else the I/O on its volume, as a sign that its start is making progress.
 * Returns no measurements once the member serves clients, because client I/O never ends and would extend the wait
 * forever.
 */
const trafficUntilServing = async (guest: GaleraGuest): Promise<ProgressCounters> => {
  const view = await wsrepStatusOf(guest);
  if (isServingWsrepState(view?.cluster_status === "Primary", view?.local_state_comment)) return {};
  return (await isReceivingStateTransfer(guest)) ? measureStateTransfer(guest) : measureVolumeIo(guest);
};

/** Returns those of the given members that are serving in the cluster. Unreachable members are left out. */
export async function findServingMembers(cluster: GaleraContext, memberNames: string[]): Promise<string[]> {
  const views = await Promise.all(
    memberNames.map(async (name) => connectToMember(cluster, name).then(wsrepStatusOf, () => undefined)),
  );
  return memberNames.filter((_, index) =>
    isServingWsrepState(views[index]?.cluster_status === "Primary", views[index]?.local_state_comment),
  );
}

interface SyncWaitOptions {
  /** Seconds without progress after which the wait fails. */
  seconds?: number;
  /**
   * If true, the cluster must consist of exactly the given members. By default, the cluster's other members may be
   * present too. One of them may be receiving a state transfer that an earlier run began, and Galera already counts
   * such a joiner in the cluster size.
   */
  exactly?: boolean;
  /** True (the default) if the `starting` member was just started. The wait then fails as soon as that start fails. */
  started?: boolean;
}

/**
 * Waits until the members named in `on` are all Synced in the same primary component, for three polls in a row.
 * `starting` is the member that was just started. Progress messages go to its log.
 */
export async function waitUntilSynced(
  cluster: GaleraContext,
  on: string[],
  starting: GaleraGuest,
  { seconds = stallTimeoutSeconds, exactly = false, started = true }: SyncWaitOptions = {},
): Promise<void> {
  const maxSize = exactly ? on.length : allMemberNames(cluster).length;
  const donors = on.filter((name) => name !== starting.name);
  const throwIfUnresponsive = createResponseCheck(starting);
  const startedAt = Date.now();
  let views: MemberView[] = [];
  let busyWrites: [string, SlowWrite][] = [];
  const progress = async (): Promise<ProgressCounters> => {
    busyWrites = await findBusyWrites(cluster, views);
    return { ...(started && (await trafficUntilServing(starting))), ...catchUpProgress(views, busyWrites) };
  };
  const check = async (): Promise<true | string> => {
    if (started) await throwIfStartFailed(starting, () => readDonorErrors(cluster, donors, startedAt));
    views = await Promise.all(
      on.map(async (name) => [name, await wsrepStatusOf(await connectToMember(cluster, name))] as const),
    );
    if (started) await throwIfUnresponsive(views);
    const disagreement = describeDisagreement(views, maxSize);
    if (disagreement === undefined) return true;
    return [disagreement, ...busyWrites.map(([name, write]) => describeSlowWrite(name, write))].join("; ");
  };
  const description = `${on.join(", ")} to be Synced in one cluster`;
  await waitUntil(description, { seconds, steady: 3, log: starting.log, progress }, check);
}

/**
 * Waits until the cluster consists of exactly these members, and all are Synced. Progress messages go to the log of
 * `logGuest`. Use `waitUntilSynced` instead after starting a member, because this wait does not detect a failed start.
 */
export const waitUntilMembershipMatches = (
  cluster: GaleraContext,
  members: string[],
  logGuest: GaleraGuest,
): Promise<void> =>
  waitUntilSynced(cluster, members, logGuest, { seconds: startTimeoutSeconds, exactly: true, started: false });

type MemberView = readonly [name: string, view: WsrepStatus | undefined];

/**
 * Creates a check that detects an unresponsive server. Call it on every poll of a wait. It throws once the server's
 * systemd unit has been active for too long without the server answering root's queries.
 */
function createResponseCheck(starting: GaleraGuest): (views: MemberView[]) => Promise<void> {
  let silentSince: number | undefined;
  return async (views) => {
    const isSilent =
      views.some(([name, view]) => name === starting.name && !view) && (await databaseUnitState(starting)) === "active";
    silentSince = isSilent ? (silentSince ?? Date.now()) : undefined;
    if (silentSince === undefined || Date.now() - silentSince <= responseTimeoutSeconds * 1000) return;
    throw new Error(
      `${starting.vendor.title} on ${starting.name} has started but does not respond to queries from root@localhost: ${(await queryWsrepStatus(starting)).why}. If a setting is the cause, revert it in \`configuration\`, then run \`pulumi refresh\` and \`pulumi up\``,
    );
  };
}

/**
 * Describes why the members do not yet form one Synced cluster, or returns undefined if they do. The cluster must
 * include all of these members, and have at most `maxSize` members in total.
 */
function describeDisagreement(views: MemberView[], maxSize: number): string | undefined {
  const isOutOfSync = (view: WsrepStatus): boolean =>
    view.cluster_status !== "Primary" ||
    view.local_state_comment !== "Synced" ||
    view.ready !== "ON" ||
    Number(view.cluster_size) < views.length ||
    Number(view.cluster_size) > maxSize;
  const lagging = views.filter(([, view]) => !view || isOutOfSync(view));
  if (lagging.length > 0) return lagging.map(([name, view]) => `${name} is ${describeView(view)}`).join("; ");
  const viewIds = new Set(views.map(([, view]) => `${view!.cluster_state_uuid}/${view!.cluster_conf_id}`));
  return viewIds.size === 1 ? undefined : `the members report different cluster views: ${[...viewIds].join(" and ")}`;
}

const describeView = (view: WsrepStatus | undefined): string =>
  view ? `${view.local_state_comment}, ${view.cluster_status}, size ${view.cluster_size}` : "not responding yet";

/**
 * Returns the long-running write that each member is busy with, if any. Query errors are ignored, because the write may
 * have just ended.
 */
async function findBusyWrites(cluster: GaleraContext, views: MemberView[]): Promise<[string, SlowWrite][]> {
  const writes = await Promise.all(
    views.map(
      async ([name, view]) => view && findSlowWrite(await connectToMember(cluster, name)).catch(() => undefined),
    ),
  );
  return views.flatMap(([name], index): [string, SlowWrite][] => (writes[index] ? [[name, writes[index]]] : []));
}

/**
 * Returns the progress of the members that are catching up. Commits on the other members do not count, because clients
 * can write to them at any time.
 */
function catchUpProgress(views: MemberView[], busyWrites: [string, SlowWrite][]): ProgressCounters {
  const newestViewId = Math.max(...views.map(([, view]) => Number(view?.cluster_conf_id ?? 0)));
  const behind = views.flatMap(([name, view]) =>
    view && (/^Join/.test(view.local_state_comment) || Number(view.cluster_conf_id) < newestViewId)
      ? [[name, view] as const]
      : [],
  );
  return {
    ...Object.fromEntries(behind.map(([name, view]) => [`writes committed on ${name}`, Number(view.last_committed)])),
    ...Object.fromEntries(busyWrites.map(([name, { rows }]) => [`rows changed on ${name} by the current write`, rows])),
  };
}

/** Returns the state transfer errors that the donors have logged since the given time. */
async function readDonorErrors(cluster: GaleraContext, names: string[], since: number): Promise<string> {
  const minutes = Math.ceil((Date.now() - since) / 60_000) + 1;
  return (
    await Promise.all(
      names.map(async (name) => describeDonorErrors(await connectToMember(cluster, name), minutes).catch(() => "")),
    )
  ).join("");
}

/** Throws if the server has failed to start. `donorErrors` returns the donors' errors to add to the message. */
export async function throwIfStartFailed(
  guest: GaleraGuest,
  donorErrors: () => Promise<string> = async () => "",
): Promise<void> {
  const { ActiveState, Result, Job, NRestarts } = parseKeyValues(
    await guest.probe(`systemctl show -p ActiveState -p Result -p Job -p NRestarts ${guest.vendor.unit}`),
  );
  const wasSkipped = ActiveState === "inactive" && Result === "exec-condition" && !Job;
  const isInRestartLoop =
    ActiveState === "activating" && Number(NRestarts) >= 2 && !(await isReceivingStateTransfer(guest));
  if (ActiveState !== "failed" && !wasSkipped && !isInRestartLoop) return;
  // The root cause is logged first. Lines written before the server opens its log have no timestamp. The error about
  // the plugin table is left out, because every server that has not received its data yet logs it.
  const log = await guest.probe(
    `journalctl -q -o cat -n 60 -u ${guest.vendor.unit} | grep -E 'ERROR|not started|Failed|^([^ ]*/)?(mariadbd|mysqld): ' | grep -v 'mysql.plugin table' | tail -n 10 || true`,
  );
  // systemd's own lines about the failure match the pattern too, and do not name a cause.
  const hasCause = /ERROR|not started|(mariadbd|mysqld): /.test(log);
  const cause = hasCause
    ? log.trim().split("\n").join(" | ")
    : `result ${Result}; ${await readLastJournalLines(guest, guest.vendor.unit)}`;
  const details = `${await donorErrors()}${await fullVolumeAdvice(guest)}`;
  throw new Error(
    `${guest.vendor.title} failed to start on ${guest.name}: ${cause}${details === "" ? corruptionAdvice(guest, cause) : details}`,
  );
}

/**
 * Returns advice to append to an error if InnoDB cannot open its data. The cause may be a setting or corrupt data. Only
 * the operator can tell which, so the advice covers both.
 */
const corruptionAdvice = ({ name }: GaleraGuest, cause: string): string =>
  cause.includes("Plugin 'InnoDB' registration as a STORAGE ENGINE failed")
    ? `. Way forward: if a setting is the cause, revert it in \`configuration\`. If the data is corrupt and other members have a copy, ${adviceOnResyncingMember(name)}`
    : "";

/** Returns advice if the member's volume is full. The server's own errors rarely name that as the cause. */
async function fullVolumeAdvice(guest: GaleraGuest): Promise<string> {
  const { used = 0, size = Infinity } = (await readVolumeUsage(guest).catch(() => undefined)) ?? {};
  const toMib = (bytes: number) => Math.floor(bytes / 2 ** 20);
  return used / size < 0.99
    ? ""
    : `. Its volume is full: ${toMib(used)} of ${toMib(size)} MiB. Way forward: find large files with \`sudo du -xh --max-depth=2 ${mountPoint}\`. Free some space, then run \`pulumi up\` again`;
}

/**
 * Waits until a member has flushed the data from its state transfer to disk. Its systemd unit stays `activating` until
 * then, which can be long after the member became Synced.
 */
export async function waitUntilDataIsOnDisk(guest: GaleraGuest): Promise<void> {
  let initialMib: number | undefined;
  const progress = async (): Promise<ProgressCounters> => {
    const remainingMib = await unflushedMib(guest);
    initialMib ??= remainingMib;
    // Clients are already writing, so only a new minimum of unflushed data counts as progress.
    return { "MiB less to flush": initialMib - remainingMib };
  };
  await waitUntil(
    `${guest.name} to flush the received data to disk`,
    { seconds: stopTimeoutSeconds, log: guest.log, progress },
    async () => ((await databaseUnitState(guest)) === "activating" ? "the flush is still running" : true),
  );
}

/** Returns the MiB that a guest has not yet flushed to disk, rounded up to a multiple of 64 to hide noise. */
async function unflushedMib(guest: GaleraGuest): Promise<number> {
  const { Dirty = "0", Writeback = "0" } = parseKeyValues(
    await guest.probe("grep -E '^(Dirty|Writeback):' /proc/meminfo | sed 's/: */=/; s/ kB$//'"),
  );
  return Math.ceil((Number(Dirty) + Number(Writeback)) / 1024 / 64) * 64;
}
