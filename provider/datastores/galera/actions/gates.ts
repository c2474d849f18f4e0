import { eventually, type WaitOptions, type Progress } from "../../../eventually";
import type { Guest } from "../../../guest/guest";
import { assignments } from "../../../guest/shell";
import { traffic } from "../../../guest/traffic";
import { mountPoint, usage } from "../../../guest/volume";
import { allMemberNames } from "../../../member/runContext";
import type { RunContext } from "../../../member/runContext";
import { busyWrite, wordsOf, type BusyWrite } from "../report/busy";
import type { Options } from "../options";
import { inCluster } from "../status";
import { ask, receives, unitState, wsrep, type Wsrep } from "../sql";
import { whyNotGiven } from "../join/transfer";
import { vendorOf } from "../vendors/vendor";

export type Galera = RunContext<Options>;

/**
 * Seconds in which nothing moves of what may take hours, such as a state transfer. The gate fails at once when the
 * server gives up.
 */
const stillSeconds = 1800;
/** Seconds in which nothing moves of what transfers nothing. */
export const startSeconds = 300;
/** Seconds for a server to stop: a large buffer pool is written out first. systemd's own limit is the same. */
export const stopSeconds = 930;
/** Seconds for a server that is starting to give that up. */
export const abortSeconds = 30;

/** Seconds for a server that has started to answer. */
const silentSeconds = 60;

/** Waits for what works on a member's volume for as long as it does. */
export const whileItMoves = (guest: Guest): WaitOptions => ({
  seconds: stillSeconds,
  log: guest.log,
  progress: () => ownTraffic(guest),
});

/**
 * The traffic on a member's volume until it serves clients. From then on it is theirs, has no end, and is no progress.
 */
const ownTraffic = async (guest: Guest): Promise<Progress> => {
  const view = await wsrep(guest);
  return inCluster(view?.cluster_status === "Primary", view?.local_state_comment) ? {} : traffic(guest);
};

/** Those of some members that run in the cluster. One that cannot be reached does not count. */
export async function running(cluster: Galera, among: string[]): Promise<string[]> {
  const views = await Promise.all(among.map(async (name) => cluster.guest(name).then(wsrep, () => undefined)));
  return among.filter((_, index) =>
    inCluster(views[index]?.cluster_status === "Primary", views[index]?.local_state_comment),
  );
}

interface Gate {
  /** How long nothing may move before the wait ends. */
  seconds?: number;
  /**
   * The cluster may have no other members than these. Else it may have any: one whose transfer an earlier run began
   * counts at once.
   */
  exactly?: boolean;
  /** `starting` is being started: the wait ends when its server gives up. Default: true. */
  started?: boolean;
}

/** Waits until each of `on` itself says, steadily, that it is Synced in one Primary component of these members. */
export async function gate(
  cluster: Galera,
  on: string[],
  starting: Guest,
  { seconds = stillSeconds, exactly = false, started = true }: Gate = {},
): Promise<void> {
  const most = exactly ? on.length : allMemberNames(cluster).length;
  const donors = on.filter((name) => name !== starting.name);
  const refuseSilence = silenceLimit(starting);
  const began = Date.now();
  let views: View[] = [];
  let busy: [string, BusyWrite][] = [];
  const progress = async (): Promise<Progress> => {
    busy = await busyOf(cluster, views);
    return { ...(started && (await ownTraffic(starting))), ...advanceOf(views, busy) };
  };
  const check = async (): Promise<true | string> => {
    if (started) await failedToStart(starting, () => wordsOfDonors(cluster, donors, began));
    views = await Promise.all(on.map(async (name) => [name, await wsrep(await cluster.guest(name))] as const));
    if (started) await refuseSilence(views);
    const disagreement = disagreementOf(views, most);
    if (disagreement === undefined) return true;
    return [disagreement, ...busy.map(([name, write]) => wordsOf(name, write))].join("; ");
  };
  const what = `${on.join(", ")} to be one Synced cluster`;
  await eventually(what, { seconds, steady: 3, log: starting.log, progress }, check);
}

/**
 * Waits until the cluster has these members and no others, while none of them is being started. `teller` says what is
 * waited for.
 */
export const onlyThese = (cluster: Galera, members: string[], teller: Guest): Promise<void> =>
  gate(cluster, members, teller, { seconds: startSeconds, exactly: true, started: false });

type View = readonly [name: string, view: Wsrep | undefined];

/**
 * Fails once a server has run for a while and still does not answer its administrator. It is called at each look of a
 * wait.
 */
function silenceLimit(starting: Guest): (views: View[]) => Promise<void> {
  let silentSince: number | undefined;
  return async (views) => {
    const isSilent =
      views.some(([name, view]) => name === starting.name && !view) && (await unitState(starting)) === "active";
    silentSince = isSilent ? (silentSince ?? Date.now()) : undefined;
    if (silentSince === undefined || Date.now() - silentSince <= silentSeconds * 1000) return;
    throw new Error(
      `${vendorOf(starting).title} on ${starting.name} has started, and does not answer its administrator: ${(await ask(starting)).why}. If a setting is why, take it back in \`configuration\`, then \`pulumi refresh\` and \`pulumi up\``,
    );
  };
}

/** Says in what members differ from one Synced cluster of themselves and `most` members at most, if they do. */
function disagreementOf(views: View[], most: number): string | undefined {
  const isApart = (view: Wsrep): boolean =>
    view.cluster_status !== "Primary" ||
    view.local_state_comment !== "Synced" ||
    view.ready !== "ON" ||
    Number(view.cluster_size) < views.length ||
    Number(view.cluster_size) > most;
  const lagging = views.filter(([, view]) => !view || isApart(view));
  if (lagging.length > 0) return lagging.map(([name, view]) => `${name} ${stateOf(view)}`).join("; ");
  const histories = new Set(views.map(([, view]) => `${view!.cluster_state_uuid}/${view!.cluster_conf_id}`));
  return histories.size === 1 ? undefined : `different views: ${[...histories].join(" and ")}`;
}

const stateOf = (view: Wsrep | undefined): string =>
  view ? `${view.local_state_comment}, ${view.cluster_status}, size ${view.cluster_size}` : "does not answer yet";

/** The writes that hold up members. One that ends in this moment tells nothing. */
async function busyOf(cluster: Galera, views: View[]): Promise<[string, BusyWrite][]> {
  const writes = await Promise.all(
    views.map(async ([name, view]) => view && busyWrite(await cluster.guest(name)).catch(() => undefined)),
  );
  return views.flatMap(([name], index): [string, BusyWrite][] => (writes[index] ? [[name, writes[index]]] : []));
}

/** How far members have come that are behind. What the others do is no progress: clients write to them at any time. */
function advanceOf(views: View[], busy: [string, BusyWrite][]): Progress {
  const newest = Math.max(...views.map(([, view]) => Number(view?.cluster_conf_id ?? 0)));
  const behind = views.flatMap(([name, view]) =>
    view && (/^Join/.test(view.local_state_comment) || Number(view.cluster_conf_id) < newest)
      ? [[name, view] as const]
      : [],
  );
  return {
    ...Object.fromEntries(behind.map(([name, view]) => [`writes done by ${name}`, Number(view.last_committed)])),
    ...Object.fromEntries(busy.map(([name, { rows }]) => [`rows changed on ${name} by the one under way`, rows])),
  };
}

/** What donors have said, since a wait began, of data that they could not give. */
async function wordsOfDonors(cluster: Galera, names: string[], since: number): Promise<string> {
  const minutes = Math.ceil((Date.now() - since) / 60_000) + 1;
  return (
    await Promise.all(names.map(async (name) => whyNotGiven(await cluster.guest(name), minutes).catch(() => "")))
  ).join("");
}

/** Fails once a server has given up to start; `donors` tells what others know of it. */
export async function failedToStart(guest: Guest, donors: () => Promise<string> = async () => ""): Promise<void> {
  const { ActiveState, Result, Job, NRestarts } = assignments(
    await guest.probe(`systemctl show -p ActiveState -p Result -p Job -p NRestarts ${vendorOf(guest).unit}`),
  );
  const skipped = ActiveState === "inactive" && Result === "exec-condition" && !Job;
  const again = ActiveState === "activating" && Number(NRestarts) >= 2 && !(await receives(guest));
  if (ActiveState !== "failed" && !skipped && !again) return;
  // The first cause comes first. Lines from before the server has its log begin without a time. Each server that is
  // still to get its data complains of the table of plugins: that is left out.
  const log = await guest.probe(
    `journalctl -q -o cat -n 60 -u ${vendorOf(guest).unit} | grep -E 'ERROR|not started|Failed|^([^ ]*/)?(mariadbd|mysqld): ' | grep -v 'mysql.plugin table' | tail -n 10 || true`,
  );
  const why = log.trim() === "" ? `result ${Result}` : log.trim().split("\n").join(" | ");
  const more = `${await donors()}${await fullness(guest)}`;
  throw new Error(
    `${vendorOf(guest).title} does not start on ${guest.name}: ${why}${more === "" ? damage(guest, why) : more}`,
  );
}

/** Says what to do where InnoDB cannot open its data, which may be damaged. Nobody but a person can tell that. */
const damage = ({ name }: Guest, why: string): string =>
  why.includes("Plugin 'InnoDB' registration as a STORAGE ENGINE failed")
    ? `. Way forward: if a setting is why, take it back in \`configuration\`. If the data are damaged, and others hold them, delete the server and the volume of ${name}, then \`pulumi refresh\` and \`pulumi up\``
    : "";

/** Says that a member's volume is full, if it is. Few of the errors that a server then gives name that as the cause. */
async function fullness(guest: Guest): Promise<string> {
  const { used = 0, size = Infinity } = (await usage(guest).catch(() => undefined)) ?? {};
  const mib = (bytes: number) => Math.floor(bytes / 2 ** 20);
  return used / size < 0.99
    ? ""
    : `. Its volume is full: ${mib(used)} of ${mib(size)} MiB. Way forward: see with \`sudo du -xh --max-depth=2 ${mountPoint}\` what may go, make room, then run \`pulumi up\` again`;
}

/**
 * A start ends when what it brought is on the disk, which may be long after the member is Synced. Clients write to it
 * by then, so only that less than ever is left in memory is progress.
 */
export async function onDisk(guest: Guest): Promise<void> {
  let first: number | undefined;
  const progress = async (): Promise<Progress> => {
    const left = await unwritten(guest);
    first ??= left;
    return { "MiB fewer in memory alone": first - left };
  };
  await eventually(
    `what ${guest.name} received to be on its disk`,
    { seconds: stopSeconds, log: guest.log, progress },
    async () => ((await unitState(guest)) === "activating" ? "it is being written" : true),
  );
}

/** How many MiB a guest has in memory that are still to be written to its disks, in steps that are more than noise. */
async function unwritten(guest: Guest): Promise<number> {
  const { Dirty = "0", Writeback = "0" } = assignments(
    await guest.probe("grep -E '^(Dirty|Writeback):' /proc/meminfo | sed 's/: */=/; s/ kB$//'"),
  );
  return Math.ceil((Number(Dirty) + Number(Writeback)) / 1024 / 64) * 64;
}
