import { waitUntil, type ProgressCounters } from "../../../waiting";
import type { Guest } from "../../../guest/guest";
import { parseKeyValues, sh } from "../../../guest/shell";
import { measureVolumeIo } from "../../../guest/traffic";
import { isLoadingError, queryServer, type RedisContext, type ServerView } from "./client";
import { vendorPackagesAndUser } from "../settings/configuration";
import { readServerUnitState } from "../observe";

/** The timeout, in seconds, of waits that involve no data transfer. */
export const shortTimeoutSeconds = 120;
/**
 * The seconds without progress after which a wait for data to load, sync or save times out. The timeout is long,
 * because a replica shows no progress while its primary writes the RDB file for a full sync.
 */
export const noProgressTimeoutSeconds = 1800;

/** The server and cluster state that each responding server reports, by member name. */
export type ServerViews = Map<string, ServerView>;

/** Queries the servers of the given members in parallel. Members that do not respond are omitted. */
export async function queryServers(cluster: RedisContext, members: string[]): Promise<ServerViews> {
  const results = await Promise.all(members.map(async (name) => [name, await queryMember(cluster, name)] as const));
  return new Map(results.flatMap(([name, view]) => (view ? [[name, view] as const] : [])));
}

async function queryMember(cluster: RedisContext, name: string): Promise<ServerView | undefined> {
  const guest = await cluster.guest(name).catch(() => undefined);
  return guest && (await queryServer(guest, cluster.authority)).said;
}

/** Returns one member's replies from the result of `queryServers`. Throws if that member did not respond. */
export function getServerViewOrThrow(views: ServerViews, name: string): ServerView {
  const view = views.get(name);
  if (view) return view;
  throw new Error(`the server on ${name} does not respond. Run \`pulumi up\` again to plan from the current state`);
}

/**
 * Returns a function that measures a member's progress in loading, receiving or saving data. Disk I/O counts only while
 * the server does not respond, because a server that responds also writes its clients' commands to disk.
 */
export const createProgressMeter = (cluster: RedisContext, name: string) => async (): Promise<ProgressCounters> => {
  const guest = await cluster.guest(name);
  const { info } = await queryServer(guest, cluster.authority);
  if (!info) return measureVolumeIo(guest);
  const mebibytesOf = (bytes = "0") => Math.floor(Number(bytes) / 2 ** 20);
  const counters = {
    "MiB received": mebibytesOf(info.master_sync_read_bytes),
    "MiB loaded": mebibytesOf(info.loading_loaded_bytes),
    "keys saved": Number(info.current_save_keys_processed ?? 0),
  };
  return Object.fromEntries(Object.entries(counters).filter(([, value]) => value > 0));
};

/** A condition that each of several members must reach. */
export interface MemberWaitCondition {
  /** The text that describes the wait, in progress messages and in the timeout error. */
  words: string;
  /** Returns true if the member has reached the goal, or else the reason why it has not. */
  check: (name: string, view: ServerView) => true | Promise<true | string>;
}

/**
 * Waits until `check` passes for each of the given members. Members that do not respond are skipped.
 *
 * The wait times out if no progress is seen for `noProgressTimeoutSeconds`. Progress is measured only on the members
 * that still fail the check.
 */
export async function waitUntilMembersPassCheck(
  cluster: RedisContext,
  members: string[],
  logGuest: Guest,
  { words, check }: MemberWaitCondition,
): Promise<void> {
  let lagging: { name: string; saw: string }[] = [];
  const progress = async () => {
    const measured = await Promise.all(
      lagging.map(async ({ name }) =>
        Object.entries(await createProgressMeter(cluster, name)()).map(
          ([unit, value]) => [`${unit} on ${name}`, value] as const,
        ),
      ),
    );
    return Object.fromEntries(measured.flat());
  };
  await waitUntil(words, { seconds: noProgressTimeoutSeconds, steady: 2, log: logGuest.log, progress }, async () => {
    const views = [...(await queryServers(cluster, members))];
    const checked = await Promise.all(views.map(async ([name, view]) => ({ name, saw: await check(name, view) })));
    lagging = checked.flatMap(({ name, saw }) => (saw === true ? [] : [{ name, saw }]));
    return lagging.length === 0 || lagging.map(({ name, saw }) => `${name}: ${saw}`).join("; ");
  });
}

/** Waits until a server has loaded its data and responds. */
export async function waitUntilResponding(cluster: RedisContext, guest: Guest, seconds: number): Promise<void> {
  await waitUntil(
    `the server on ${guest.name} to respond`,
    { seconds, log: guest.log, progress: createProgressMeter(cluster, guest.name) },
    () => pollServer(cluster, guest, ({ info }) => (info.loading === "1" ? "the server is loading its data" : true)),
  );
}

/**
 * Waits until a server has loaded its data, then returns its replies about itself and its cluster. Callers need this
 * wait because a loading server accepts no settings. Returns undefined at once if the server is down or unresponsive.
 */
export async function queryServerAfterLoading(cluster: RedisContext, guest: Guest): Promise<ServerView | undefined> {
  let lastView: ServerView | undefined;
  await waitUntil(
    `the server on ${guest.name} to load its data`,
    { seconds: noProgressTimeoutSeconds, log: guest.log, progress: createProgressMeter(cluster, guest.name) },
    async () => {
      const { said: view, why } = await queryServer(guest, cluster.authority);
      lastView = view;
      if (view) return true;
      const isStarting = isLoadingError(why) || (await readServerUnitState(guest, cluster)) === "activating";
      return !isStarting || why;
    },
  );
  return lastView;
}

/**
 * Performs one poll for `waitUntil`: queries a server and passes its replies to `check`. Returns the result of `check`,
 * or the reason why the server did not respond. Throws if the server failed to start, because waiting would not help.
 */
export async function pollServer(
  cluster: RedisContext,
  guest: Guest,
  check: (view: ServerView) => true | string | Promise<true | string>,
): Promise<true | string> {
  await throwIfStartFailed(cluster, guest);
  const { said: view, why } = await queryServer(guest, cluster.authority);
  return view ? check(view) : why;
}

async function throwIfStartFailed(cluster: RedisContext, guest: Guest): Promise<void> {
  const { server } = vendorPackagesAndUser(cluster.spec.options);
  const { ActiveState, Result, Job } = parseKeyValues(
    await guest.probe(sh`systemctl show -p ActiveState -p Result -p Job ${server}`),
  );
  const isSkipped = ActiveState === "inactive" && Result === "exec-condition" && !Job;
  if (ActiveState !== "failed" && !isSkipped) return;
  const log = await guest.probe(
    sh`journalctl -q -o cat -n 20 -u ${server} | grep -vE '^(Starting|Stopped|Started) ' | tail -n 5 || true`,
  );
  const lastLines = log.trim().split("\n").join(" | ") || `result ${Result}`;
  throw new Error(`the server failed to start on ${guest.name}: ${lastLines}`);
}
