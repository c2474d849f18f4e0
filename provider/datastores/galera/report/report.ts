import type { Guest } from "../../../guest/guest";
import { releaseOf, versionOn } from "../../../guest/packages";
import { isDown } from "../../../guest/unit";
import type { Member } from "../../../planning/spec";
import type { RunContext } from "../../../member/runContext";
import { reportIfHeld } from "../../../member/report";
import type { Report } from "../../datastore";
import { busyWrite, wordsOf, type BusyWrite } from "./busy";
import { ownRows } from "./engines";
import { accountsOf } from "../accounts/secure";
import { saysLockedOut } from "../accounts/logins";
import type { Options } from "../options";
import { inCluster } from "../status";
import { clientOn, receives, unitState, viewIn, type Wsrep } from "../sql";
import { vendorOf } from "../vendors/vendor";

/** What is asked of a server for people, beside its view of the cluster. */
interface Vitals extends Wsrep {
  /** Writes of others that have arrived and wait to be applied. */
  local_recv_queue: string;
  /** Nanoseconds for which flow control has held up the cluster's writes, since the server started. */
  flow_control_paused_ns: string;
  /** How often this member had the others wait for it. */
  flow_control_sent: string;
  provider_options: string;
  version: string;
}

const showOn = (guest: Guest): string =>
  `${clientOn(guest)} --connect-timeout=2 -e "SHOW GLOBAL STATUS LIKE 'wsrep_%'; SHOW GLOBAL VARIABLES WHERE Variable_name IN ('version', 'wsrep_provider_options')" 2>&1`;

/**
 * Two looks a second apart: totals since a server's start say nothing of this moment, and a queue that is gone in a
 * second is none.
 */
const twice = (guest: Guest): string => `${showOn(guest)} || exit 0
sleep 1; echo ---; ${showOn(guest)} || true`;

/** How a person asks a member the same. */
const asks = (guest: Guest, statement: string): string => `${vendorOf(guest).client} -e "${statement}"`;
const processes = "SHOW FULL PROCESSLIST";

/** From this share of a second on, clients feel that their writes wait. */
const feltPause = 0.1;

/** How one member is at this moment, as it says itself. */
export async function report(
  { guest: reach, spec, passwords }: RunContext<Options>,
  { name }: Member,
): Promise<Report> {
  const guest = await reach(name);
  const state = await unitState(guest);
  const [before = "", after = ""] = isDown(state) ? [] : (await guest.probe(twice(guest))).split("---\n");
  const { view: was, why } = viewIn<Vitals>(before);
  const { view: is = was } = viewIn<Vitals>(after);
  if (was && is)
    return withOwnRows(
      await withAccounts(
        withBusyWrite(ofServer(guest, was, is), guest, await busyWrite(guest).catch(() => undefined)),
        guest,
        passwords,
      ),
      guest,
    );
  const held = await reportIfHeld(guest, { unit: state, server: vendorOf(guest).title, wanted: spec.state });
  return {
    ...(held ?? (await withoutServer(guest, state, why))),
    version: releaseOf(await versionOn(guest, vendorOf(guest).server)),
  };
}

/** The same, and that a write holds it up: after what else is wrong, for it may be why. */
function withBusyWrite(report: Report, guest: Guest, busy: BusyWrite | undefined): Report {
  if (!busy) return report;
  const what = wordsOf(guest.name, busy);
  return {
    ...report,
    wrong: report.wrong
      ? { ...report.wrong, what: `${report.wrong.what}; ${what}` }
      : { what, shownBy: asks(guest, processes) },
  };
}

/** The same, and what is wrong with its accounts where nothing else is. */
async function withAccounts(
  report: Report,
  guest: Guest,
  passwords: RunContext<unknown>["passwords"],
): Promise<Report> {
  if (report.wrong || report.role !== "in cluster" || (await accountsOf(guest, passwords)).secured) return report;
  return {
    ...report,
    wrong: {
      what: `${guest.name} has not the accounts that the package made: \`rootPassword\` may let nobody in there. A dump that is restored with its system tables replaces them; the next \`pulumi refresh\` and \`pulumi up\` make them anew`,
      shownBy: asks(guest, `SELECT User, Host FROM ${vendorOf(guest).users}`),
    },
  };
}

/** The same, and which rows are lost with this member, where nothing else is wrong. */
async function withOwnRows(report: Report, guest: Guest): Promise<Report> {
  if (report.wrong || report.role !== "in cluster") return report;
  const tables = await ownRows(guest).catch(() => []);
  if (tables.length === 0) return report;
  const engines = [...new Set(tables.map((table) => /\((\w+)\)$/.exec(table)![1]))].join("', '");
  return {
    ...report,
    wrong: {
      what: `${guest.name} has rows that no other member gets, and that are lost with it: Galera replicates only InnoDB tables, and not ${tables.join(", ")}. Copy the rows into InnoDB tables; do not change the engine of these`,
      shownBy: asks(
        guest,
        `SELECT TABLE_SCHEMA, TABLE_NAME, ENGINE FROM information_schema.TABLES WHERE ENGINE IN ('${engines}')`,
      ),
    },
  };
}

/** How a member is whose server answers, from two looks. */
function ofServer(guest: Guest, was: Vitals, is: Vitals): Report {
  const { role, wrong } = ofView(guest, is);
  const waiting = Math.min(Number(was.local_recv_queue), Number(is.local_recv_queue));
  const paused = Math.min(1, Math.max(0, Number(is.flow_control_paused_ns) - Number(was.flow_control_paused_ns)) / 1e9);
  const holdsUp =
    waiting > flowControlLimit(is) ||
    (paused >= feltPause && Number(is.flow_control_sent) > Number(was.flow_control_sent));
  const share = paused < 0.01 ? undefined : `${Math.round(paused * 100)} %`;
  const writes = `${waiting} ${waiting === 1 ? "write" : "writes"}`;
  // A donor may fall behind as far as it likes, and who joins has to catch up.
  const isSlow = role === "in cluster" && holdsUp;
  return {
    role,
    state: is.cluster_status === "Primary" ? is.local_state_comment : `${is.local_state_comment}, ${is.cluster_status}`,
    lag: { words: share ? `${writes}, paused ${share}` : writes, measures: { waiting, paused } },
    version: releaseOf(is.version),
    wrong: wrong ?? (isSlow ? slowness(guest, waiting, share) : undefined),
  };
}

/** What is wrong with a member that has the others wait for it; `share` is for how much of a second it did. */
function slowness(guest: Guest, waiting: number, share: string | undefined): Report["wrong"] {
  const pause = share ? `, and for ${share} of the second that was looked at the cluster took no other` : "";
  return {
    what: `${guest.name} applies writes slower than they come: ${waiting} wait${pause}`,
    shownBy: asks(guest, processes),
  };
}

/** What a member is to its cluster, by its own view of that, and what is wrong with it. */
function ofView(
  guest: Guest,
  { cluster_status, cluster_size, ready, local_state_comment: state }: Vitals,
): Pick<Report, "role" | "wrong"> {
  const { name } = guest;
  const primary = cluster_status === "Primary";
  if (inCluster(primary, state))
    return {
      role: state === "Synced" ? "in cluster" : "donor",
      ...(ready !== "ON" && {
        wrong: {
          what: `${name} is ${state} and takes no statements: its wsrep_ready is ${ready}`,
          shownBy: asks(guest, "SHOW GLOBAL STATUS LIKE 'wsrep_%'"),
        },
      }),
    };
  if (primary) return { role: "joining", wrong: { what: `${name} has still to catch up with the cluster` } };
  return {
    role: "outside",
    wrong: {
      what: `${name} runs outside of the cluster and takes no statements: it sees ${cluster_size} ${cluster_size === "1" ? "member" : "members"}, itself too, and these are no majority; those that lost each other find each other again by themselves`,
    },
  };
}

async function withoutServer(guest: Guest, state: string, why: string): Promise<Omit<Report, "version">> {
  const { name } = guest;
  const { title } = vendorOf(guest);
  if (isDown(state))
    return { role: "down", state, wrong: { what: `${title} does not run on ${name}: its unit is ${state}` } };
  if (await receives(guest))
    return {
      role: "joining",
      state: "receives all data",
      wrong: { what: `${name} receives all data from a donor, and is no member for as long` },
    };
  if (state === "activating") return { role: "starting", state, wrong: { what: `${title} is starting on ${name}` } };
  if (state === "deactivating") return { role: "stopping", state, wrong: { what: `${title} is stopping on ${name}` } };
  if (saysLockedOut(why))
    return {
      role: "locked",
      state,
      wrong: {
        what: `${name} runs and does not let in its administrator any more, as after a restored dump that brought other accounts: the next \`pulumi refresh\` and \`pulumi up\` make them anew (${why})`,
      },
    };
  return {
    role: "silent",
    state,
    wrong: { what: `${title} on ${name} is ${state} and does not answer root on its socket: ${why}` },
  };
}

/**
 * As many writes may wait at a member before it has the others wait; Galera counts it by the cluster's size unless one
 * member alone is written to.
 */
function flowControlLimit({ provider_options, cluster_size }: Vitals): number {
  const options = Object.fromEntries(
    (provider_options ?? "").split(";").map((option) => option.split("=").map((part) => part.trim())),
  );
  const alone = [options["gcs.fc_single_primary"], options["gcs.fc_master_slave"]].some((value) =>
    /^(yes|on|true|1)$/i.test(value ?? ""),
  );
  return Number(options["gcs.fc_limit"] ?? 16) * (alone ? 1 : Math.sqrt(Number(cluster_size)));
}
