import { eventually, type Progress } from "../../../eventually";
import type { Guest } from "../../../guest/guest";
import { assignments, sh } from "../../../guest/shell";
import { traffic } from "../../../guest/traffic";
import { isLoading, viewOf, type Redis, type Said } from "./client";
import { vendorOf } from "../settings/configuration";
import { unitState } from "../observe";

/** Seconds for what moves no data. */
export const gateSeconds = 120;
/**
 * Seconds without any progress after which a wait for data ends: a primary may write them to its own disk first, of
 * which a replica sees nothing.
 */
export const idleSeconds = 1800;

/** What members said, by their names. */
export type Views = Map<string, Said>;

/** Asks these members what they see. One that does not answer is left out. */
export async function viewsOf(cluster: Redis, members: string[]): Promise<Views> {
  const answers = await Promise.all(members.map(async (name) => [name, await saidBy(cluster, name)] as const));
  return new Map(answers.flatMap(([name, said]) => (said ? [[name, said] as const] : [])));
}

async function saidBy(cluster: Redis, name: string): Promise<Said | undefined> {
  const guest = await cluster.guest(name).catch(() => undefined);
  return guest && (await viewOf(guest, cluster.authority)).said;
}

/** What a member said; throws where it did not answer. */
export function answerOf(views: Views, name: string): Said {
  const said = views.get(name);
  if (said) return said;
  throw new Error(`the server on ${name} does not answer. Run \`pulumi up\` again: it plans from what it then sees`);
}

/** Measures how far a member has come that reads, gets or writes data. */
export const progressOf = (cluster: Redis, name: string) => async (): Promise<Progress> => {
  const guest = await cluster.guest(name);
  const [{ info = {} }, volume] = await Promise.all([viewOf(guest, cluster.authority), traffic(guest)]);
  const mebibytesOf = (bytes = "0") => Math.floor(Number(bytes) / 2 ** 20);
  const received = mebibytesOf(info.master_sync_read_bytes);
  const loaded = mebibytesOf(info.loading_loaded_bytes);
  return { ...volume, ...(received && { "MiB received": received }), ...(loaded && { "MiB loaded": loaded }) };
};

/** What each of several members is waited for to reach. */
export interface Goal {
  /** Names it in the lines that tell of the wait. */
  words: string;
  /** Says of one member, by its view, that it is there, or what keeps it. */
  check: (name: string, said: Said) => true | Promise<true | string>;
}

/**
 * Waits until each of these members has reached a goal. One that answers nobody is not waited for. Only members that
 * are late count as progress: on the others clients may write for ever.
 */
export async function waitForAll(
  cluster: Redis,
  members: string[],
  teller: Guest,
  { words, check }: Goal,
): Promise<void> {
  let late: { name: string; saw: string }[] = [];
  const progress = async () => {
    const measured = await Promise.all(
      late.map(async ({ name }) =>
        Object.entries(await progressOf(cluster, name)()).map(
          ([unit, value]) => [`${unit} on ${name}`, value] as const,
        ),
      ),
    );
    return Object.fromEntries(measured.flat());
  };
  await eventually(words, { seconds: idleSeconds, steady: 2, log: teller.log, progress }, async () => {
    const views = [...(await viewsOf(cluster, members))];
    const checked = await Promise.all(views.map(async ([name, said]) => ({ name, saw: await check(name, said) })));
    late = checked.flatMap(({ name, saw }) => (saw === true ? [] : [{ name, saw }]));
    return late.length === 0 || late.map(({ name, saw }) => `on ${name} ${saw}`).join("; ");
  });
}

/** Waits until a server has read its data and answers. */
export async function waitForAnswer(cluster: Redis, guest: Guest, seconds: number): Promise<void> {
  await eventually(
    `the server on ${guest.name} to answer`,
    { seconds, log: guest.log, progress: progressOf(cluster, guest.name) },
    () => checkView(cluster, guest, ({ info }) => (info.loading === "1" ? "it loads its data" : true)),
  );
}

/**
 * What a server says once it has read its data, for it takes no settings before. One that is down, or answers nobody,
 * is not waited for.
 */
export async function viewOnceRead(cluster: Redis, guest: Guest): Promise<Said | undefined> {
  let view: Said | undefined;
  await eventually(
    `the server on ${guest.name} to have read its data`,
    { seconds: idleSeconds, log: guest.log, progress: progressOf(cluster, guest.name) },
    async () => {
      const { said, why } = await viewOf(guest, cluster.authority);
      view = said;
      if (said) return true;
      const isStarting = isLoading(why) || (await unitState(guest, cluster)) === "activating";
      return !isStarting || why;
    },
  );
  return view;
}

/**
 * Looks once at a server that is waited for: what `check` says of its view, or why it has none. Throws where it failed
 * to start, for then no wait helps.
 */
export async function checkView(
  cluster: Redis,
  guest: Guest,
  check: (said: Said) => true | string | Promise<true | string>,
): Promise<true | string> {
  await throwIfStartFailed(cluster, guest);
  const { said, why } = await viewOf(guest, cluster.authority);
  return said ? check(said) : why;
}

async function throwIfStartFailed(cluster: Redis, guest: Guest): Promise<void> {
  const { server } = vendorOf(cluster.spec.options);
  const { ActiveState, Result, Job } = assignments(
    await guest.probe(sh`systemctl show -p ActiveState -p Result -p Job ${server}`),
  );
  const isSkipped = ActiveState === "inactive" && Result === "exec-condition" && !Job;
  if (ActiveState !== "failed" && !isSkipped) return;
  const log = await guest.probe(
    sh`journalctl -q -o cat -n 20 -u ${server} | grep -vE '^(Starting|Stopped|Started) ' | tail -n 5 || true`,
  );
  const lastWords = log.trim().split("\n").join(" | ") || `result ${Result}`;
  throw new Error(`the server does not start on ${guest.name}: ${lastWords}`);
}
