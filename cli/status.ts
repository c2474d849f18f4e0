import { desiredState } from "../provider/core/desired";
import { planCluster } from "../provider/core/plan";
import { byName } from "../provider/datastores";
import type { AnyDatastore, Report } from "../provider/datastores/datastore";
import type { RunContext } from "../provider/member/runContext";
import { reason, Refused, TimedOut } from "../provider/errors";
import { holder } from "../provider/guest/lease";
import { sh } from "../provider/guest/shell";
import { mountPoint, usage } from "../provider/guest/volume";
import type { Access, Outputs } from "../provider/document/inputs";
import { dueOf, givenBefore } from "../provider/cloud/machines";
import { describe } from "../provider/planning/step";
import { observe } from "../provider/run/reconcile";
import { names, type Member } from "../provider/planning/spec";
import { everyone, flags, reached, type Where } from "./stack";

/** From this share of a volume on, it is time to act. */
const full = 0.9;

/** One cluster at this moment, as `--json` prints it: keys are added, and never changed. */
export interface ClusterStatus {
  name: string;
  datastore: string;
  well: boolean;
  /** The run that changes it just now, in that run's words. */
  underWay: string | null;
  members: MemberStatus[];
  /** What the next run would do. Unknown, so empty, while a run is under way, and of one that would refuse. */
  plan: string[];
  /** What the cloud has not kept of `locality` and `availabilityZones`, as the last run or refresh saw it. */
  warnings: string[];
  wrong: Wrong[];
}

interface Disk {
  used: number;
  size: number;
}

export interface MemberStatus {
  name: string;
  address: string;
  /** The last run did not prove it gone. */
  leaving: boolean;
  role: string;
  state: string;
  /** In words, and in the datastore's own measures. */
  lag: ({ words: string } & Record<string, number | string>) | null;
  /** Bytes of its data volume. */
  disk: Disk | null;
  version: string | null;
}

export interface Wrong {
  /** Of the whole cluster when it is nobody's. */
  member: string | null;
  what: string;
  /** The command that shows more or mends it; null when `what` says the way forward. */
  next: string | null;
}

interface Forecast {
  lines: string[];
  /** Why there are none. */
  refused?: string;
}

/** Looks at all guests of a cluster, side by side. It changes nothing and takes no lease. */
export async function statusOf(state: Outputs, where: Where, log: (line: string) => void): Promise<ClusterStatus> {
  const it = byName(state.datastore);
  const members = everyone(state);
  const { guests, cluster } = reached(state, log);
  try {
    // The leases are read once all guests are dialled, so that the answer is fresh when the volumes are looked into.
    const dialled = Promise.allSettled(members.map(({ name }) => cluster.guest(name)));
    const holders = dialled.then(() => Promise.all(members.map(({ name }) => holderOf(cluster, name))));
    // While a run changes the cluster, a forecast would only say what that run does, and look into a volume that is
    // just being mounted.
    const foretold = holders.then((held): Promise<Forecast> | Forecast =>
      held.some(Boolean) ? { lines: [] } : forecast(it, { ...cluster, passive: true }, state),
    );
    const looks = members.map((member) => look({ it, cluster, state, where }, member));
    const [observed, held, next] = await Promise.all([Promise.all(looks), holders, foretold]);
    const underWay = held.find(Boolean) ?? null;
    const wrong = [...observed.flatMap((each) => each.wrong), ...wrongOfAll(state, next, underWay !== null, where)];
    return {
      name: state.owner.cluster,
      datastore: state.datastore,
      well: wrong.length === 0,
      underWay,
      members: observed.map(({ status }) => status),
      plan: next.lines,
      warnings: state.warnings ?? [],
      wrong,
    };
  } finally {
    await guests.close();
  }
}

/** The run that holds a member's lease, in its own words; empty where none does, or where nobody can tell. */
const holderOf = (cluster: RunContext<unknown>, name: string): Promise<string> =>
  cluster
    .guest(name)
    .then(holder)
    .catch(() => "");

/** What is wrong with the cluster as a whole. */
function wrongOfAll(
  { status, failure }: Outputs,
  { lines, refused }: Forecast,
  isBusy: boolean,
  where: Where,
): Wrong[] {
  const pulumi = (word: string) => sh`pulumi ${[word, ...flags(where)]}`;
  const wrong: Wrong[] = [];
  if (status === "failed" && !isBusy) {
    const why = failure ? `: ${failure.join("; ")}` : "";
    wrong.push({ member: null, what: `the last \`pulumi up\` did not come to its end${why}`, next: pulumi("up") });
  }
  if (refused !== undefined) wrong.push({ member: null, what: refused, next: null });
  if (lines.length > 0)
    wrong.push({
      member: null,
      what: `as it is now, the next run would do: ${lines.join("; ")}`,
      next: `${pulumi("refresh")} && ${pulumi("up")}`,
    });
  return wrong;
}

/** The planner's own steps from what is seen now, or why it refuses any. */
async function forecast(it: AnyDatastore, cluster: RunContext<unknown>, state: Outputs): Promise<Forecast> {
  const observed = await observe(it, cluster);
  const pending = dueOf(names(state), givenBefore(state.members, state), state.servers);
  try {
    return { lines: describe(planCluster(it, desiredState(cluster.spec, { pending }), observed).steps) };
  } catch (error) {
    if (error instanceof Refused) return { lines: [], refused: error.message };
    throw error;
  }
}

interface Looked {
  it: AnyDatastore;
  cluster: RunContext<unknown>;
  state: Outputs;
  where: Where;
}

/** Looks at one member. One that cannot be reached is a finding, not an error. */
async function look(at: Looked, member: Member): Promise<{ status: MemberStatus; wrong: Wrong[] }> {
  const { it, cluster, state } = at;
  const { name, address, server } = member;
  const known = { name, address, leaving: !names(state).includes(name) };
  try {
    const guest = await cluster.guest(name);
    const [report, disk = null] = await Promise.all([it.cli.report(cluster, member), usage(guest)]);
    const { role, state: says, lag, version = null } = report;
    const measures = lag ? { words: lag.words, ...lag.measures } : null;
    return {
      status: { ...known, role, state: says, lag: measures, disk, version },
      wrong: wrongOfMember(at, member, report, disk),
    };
  } catch (error) {
    const why = error instanceof TimedOut ? error.saw : reason(error);
    const next = sh`openstack server show ${server}`;
    return {
      status: { ...known, role: "unreachable", state: why, lag: null, disk: null, version: null },
      wrong: [{ member: name, what: `${name} cannot be looked at: ${reason(error)}`, next }],
    };
  }
}

/** What is wrong with a member that can be looked at, each with the command to go on with. */
function wrongOfMember({ state, where }: Looked, member: Member, report: Report, disk: Disk | null): Wrong[] {
  const { name, address } = member;
  const onMember = (command: string) => over(state.access, address, command);
  const wrong: Wrong[] = [];
  if (report.wrong) {
    const { what, shownBy } = report.wrong;
    const journal = sh`npx pulumi-openstack-datastores logs ${[name, ...flags(where)]}`;
    wrong.push({ member: name, what, next: shownBy ? onMember(shownBy) : journal });
  }
  if (disk && disk.used >= full * disk.size) {
    const next = onMember(`du -xh --max-depth=2 ${mountPoint} | sort -h`);
    wrong.push({ member: name, what: `the volume of ${name} is filling up: ${fullness(disk)}`, next });
  }
  return wrong;
}

/** A command on a member, as a person who has the key runs it from here. */
function over({ user, bastion }: Access, address: string, command: string): string {
  const words = [`${user}@${address}`, user === "root" ? command : `sudo ${command}`];
  if (bastion) words.unshift("-J", `${bastion.user}@${hostOf(bastion)}`);
  return sh`ssh ${words}`;
}

const hostOf = ({ host, port }: NonNullable<Access["bastion"]>) => (port === undefined ? host : `${host}:${port}`);

const fullness = (disk: Disk): string => `${Math.floor((disk.used / disk.size) * 100)} %, ${gibOf(disk)}`;

/** As in `0.4 of 9.8 GiB` and `96 of 100 GiB`. */
export function gibOf({ used, size }: Disk): string {
  const [of, all] = [used, size].map((bytes) => (bytes / 2 ** 30).toFixed(size < 100 * 2 ** 30 ? 1 : 0));
  return `${of} of ${all} GiB`;
}
