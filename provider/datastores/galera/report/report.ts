import { parseUpstreamVersion, readInstalledVersion } from "../../../guest/packages";
import { isUnitDown } from "../../../guest/unit";
import type { Member } from "../../../planning/spec";
import type { RunContext } from "../../../member/runContext";
import { statusRowIfStoppedOnPurpose } from "../../../member/report";
import type { MemberStatusRow } from "../../datastore";
import { findSlowWrite, describeSlowWrite, type SlowWrite } from "./slowWrites";
import { findUnreplicatedTables } from "./unreplicatedTables";
import { observeAccounts } from "../accounts/secure";
import { isLockoutError } from "../accounts/logins";
import type { Options } from "../options";
import { isServingWsrepState } from "../status";
import {
  rootSqlClientCommand,
  isReceivingStateTransfer,
  databaseUnitState,
  parseWsrepStatus,
  type WsrepStatus,
} from "../sql";
import { connectToMember, type GaleraGuest } from "../guest";

/** The wsrep status of a server, plus the extra values that the status report needs. */
interface ServerStatus extends WsrepStatus {
  /** The number of replicated writes that are waiting to be applied. */
  local_recv_queue: string;
  /** The nanoseconds for which flow control has paused the cluster's writes since the server started. */
  flow_control_paused_ns: string;
  /** The number of times that this member has asked the others to pause. */
  flow_control_sent: string;
  provider_options: string;
  version: string;
}

const showStatusCommand = (guest: GaleraGuest): string =>
  `${rootSqlClientCommand(guest)} --connect-timeout=2 -e "SHOW GLOBAL STATUS LIKE 'wsrep_%'; SHOW GLOBAL VARIABLES WHERE Variable_name IN ('version', 'wsrep_provider_options')" 2>&1`;

/**
 * Returns a shell script that prints the wsrep status twice, a second apart. Two samples are needed because the
 * counters are totals since startup, and because a queue that drains within a second is not a problem.
 */
const sampleTwiceScript = (guest: GaleraGuest): string => `${showStatusCommand(guest)} || exit 0
sleep 1; echo ---; ${showStatusCommand(guest)} || true`;

/** Returns the command with which an operator can run a statement on the member. */
const clientCommand = (guest: GaleraGuest, statement: string): string => `${guest.vendor.client} -e "${statement}"`;
const showProcessList = "SHOW FULL PROCESSLIST";

/** The fraction of time that flow control must pause the cluster before clients notice delayed writes. */
const noticeablePauseFraction = 0.1;

/** Queries a member and returns its role, replication lag, version and any problem, for the `status` command. */
export async function reportMemberStatus(cluster: RunContext<Options>, { name }: Member): Promise<MemberStatusRow> {
  const { spec, passwords } = cluster;
  const guest = await connectToMember(cluster, name);
  const state = await databaseUnitState(guest);
  const [before = "", after = ""] = isUnitDown(state)
    ? []
    : (await guest.probe(sampleTwiceScript(guest))).split("---\n");
  const { view: first, why } = parseWsrepStatus<ServerStatus>(before);
  const { view: second = first } = parseWsrepStatus<ServerStatus>(after);
  if (first && second)
    return withUnreplicatedTables(
      await withAccountProblem(
        withSlowWrite(
          reportFromSamples(guest, first, second),
          guest,
          await findSlowWrite(guest).catch(() => undefined),
        ),
        guest,
        passwords,
      ),
      guest,
    );
  const held = await statusRowIfStoppedOnPurpose(guest, {
    unit: state,
    server: guest.vendor.title,
    wanted: spec.state,
  });
  return {
    ...(held ?? (await reportUnresponsiveServer(guest, state, why))),
    version: parseUpstreamVersion(await readInstalledVersion(guest, guest.vendor.server)),
  };
}

/**
 * Adds a long-running replicated write to the report. If the report already has a problem, the write is mentioned after
 * it, because the write may be the cause.
 */
function withSlowWrite(
  reportMemberStatus: MemberStatusRow,
  guest: GaleraGuest,
  slowWrite: SlowWrite | undefined,
): MemberStatusRow {
  if (!slowWrite) return reportMemberStatus;
  const description = describeSlowWrite(guest.name, slowWrite);
  return {
    ...reportMemberStatus,
    wrong: reportMemberStatus.wrong
      ? { ...reportMemberStatus.wrong, what: `${reportMemberStatus.wrong.what}; ${description}` }
      : { what: description, shownBy: clientCommand(guest, showProcessList) },
  };
}

/** Reports a problem if the SQL accounts that this package manages are wrong. An existing problem takes precedence. */
async function withAccountProblem(
  reportMemberStatus: MemberStatusRow,
  guest: GaleraGuest,
  passwords: RunContext<unknown>["passwords"],
): Promise<MemberStatusRow> {
  if (
    reportMemberStatus.wrong ||
    reportMemberStatus.role !== "in cluster" ||
    (await observeAccounts(guest, passwords)).secured
  )
    return reportMemberStatus;
  return {
    ...reportMemberStatus,
    wrong: {
      what: `${guest.name} lacks the accounts that the package created, so \`rootPassword\` may not work there. Restoring a dump that includes the system tables replaces these accounts. Run \`pulumi refresh\` and \`pulumi up\` to recreate them`,
      shownBy: clientCommand(guest, `SELECT User, Host FROM ${guest.vendor.users}`),
    },
  };
}

/** Reports a problem if the member has rows in unreplicated tables. An existing problem takes precedence. */
async function withUnreplicatedTables(
  reportMemberStatus: MemberStatusRow,
  guest: GaleraGuest,
): Promise<MemberStatusRow> {
  if (reportMemberStatus.wrong || reportMemberStatus.role !== "in cluster") return reportMemberStatus;
  const tables = await findUnreplicatedTables(guest).catch(() => []);
  if (tables.length === 0) return reportMemberStatus;
  const engines = [...new Set(tables.map((table) => /\((\w+)\)$/.exec(table)![1]))].join("', '");
  return {
    ...reportMemberStatus,
    wrong: {
      what: `${guest.name} has unreplicated rows that would be lost with this member, in ${tables.join(", ")}. Galera replicates only InnoDB tables. Copy the rows into InnoDB tables. Do not change the engine of the existing tables`,
      shownBy: clientCommand(
        guest,
        `SELECT TABLE_SCHEMA, TABLE_NAME, ENGINE FROM information_schema.TABLES WHERE ENGINE IN ('${engines}')`,
      ),
    },
  };
}

/** Builds the report for a responding server from two samples of its wsrep status, taken a second apart. */
function reportFromSamples(guest: GaleraGuest, first: ServerStatus, second: ServerStatus): MemberStatusRow {
  const { role, wrong } = roleFromStatus(guest, second);
  const waiting = Math.min(Number(first.local_recv_queue), Number(second.local_recv_queue));
  const paused = Math.min(
    1,
    Math.max(0, Number(second.flow_control_paused_ns) - Number(first.flow_control_paused_ns)) / 1e9,
  );
  const throttlesCluster =
    waiting > flowControlLimit(second) ||
    (paused >= noticeablePauseFraction && Number(second.flow_control_sent) > Number(first.flow_control_sent));
  const pausedPercent = paused < 0.01 ? undefined : `${Math.round(paused * 100)} %`;
  const writes = `${waiting} ${waiting === 1 ? "write" : "writes"}`;
  // Lag is expected on a donor, and on a joiner that is catching up.
  const isSlow = role === "in cluster" && throttlesCluster;
  return {
    role,
    state:
      second.cluster_status === "Primary"
        ? second.local_state_comment
        : `${second.local_state_comment}, ${second.cluster_status}`,
    lag: { words: pausedPercent ? `${writes}, paused ${pausedPercent}` : writes, measures: { waiting, paused } },
    version: parseUpstreamVersion(second.version),
    wrong: wrong ?? (isSlow ? describeSlowMember(guest, waiting, pausedPercent) : undefined),
  };
}

/** Describes a member that slows down the cluster. `pausedPercent` is the share of time paused by flow control. */
function describeSlowMember(
  guest: GaleraGuest,
  waiting: number,
  pausedPercent: string | undefined,
): MemberStatusRow["wrong"] {
  const pause = pausedPercent
    ? `, and flow control paused the cluster's writes for ${pausedPercent} of a one-second sample`
    : "";
  return {
    what: `${guest.name} cannot apply writes as fast as they arrive: its queue holds ${waiting}${pause}`,
    shownBy: clientCommand(guest, showProcessList),
  };
}

/** Returns a member's role in the cluster and its problem, if any, from its own wsrep status. */
function roleFromStatus(
  guest: GaleraGuest,
  { cluster_status, cluster_size, ready, local_state_comment: state }: ServerStatus,
): Pick<MemberStatusRow, "role" | "wrong"> {
  const { name } = guest;
  const primary = cluster_status === "Primary";
  if (isServingWsrepState(primary, state))
    return {
      role: state === "Synced" ? "in cluster" : "donor",
      ...(ready !== "ON" && {
        wrong: {
          what: `${name} is ${state} but rejects queries, because wsrep_ready is ${ready}`,
          shownBy: clientCommand(guest, "SHOW GLOBAL STATUS LIKE 'wsrep_%'"),
        },
      }),
    };
  if (primary) return { role: "joining", wrong: { what: `${name} is still catching up with the cluster` } };
  return {
    role: "outside",
    wrong: {
      what: `${name} is running outside the cluster and rejects queries. It sees ${cluster_size} ${cluster_size === "1" ? "member" : "members"}, including itself, which is not a majority. Disconnected members reconnect automatically`,
    },
  };
}

async function reportUnresponsiveServer(
  guest: GaleraGuest,
  state: string,
  why: string,
): Promise<Omit<MemberStatusRow, "version">> {
  const { name } = guest;
  const { title } = guest.vendor;
  if (isUnitDown(state))
    return { role: "down", state, wrong: { what: `${title} is not running on ${name}: its unit is ${state}` } };
  if (await isReceivingStateTransfer(guest))
    return {
      role: "joining",
      state: "receives all data",
      wrong: { what: `${name} is receiving a full state transfer from a donor, and joins the cluster when it ends` },
    };
  if (state === "activating") return { role: "starting", state, wrong: { what: `${title} is starting on ${name}` } };
  if (state === "deactivating") return { role: "stopping", state, wrong: { what: `${title} is stopping on ${name}` } };
  if (isLockoutError(why))
    return {
      role: "locked",
      state,
      wrong: {
        what: `${name} is running but rejects the administrator's login (${why}). A restored dump may have replaced the accounts. Run \`pulumi refresh\` and \`pulumi up\` to recreate them`,
      },
    };
  return {
    role: "silent",
    state,
    wrong: { what: `${title} on ${name} is ${state} but does not respond to root on its socket: ${why}` },
  };
}

/**
 * Returns the queue length at which a member triggers flow control. Galera scales the limit with the cluster's size,
 * unless it is configured for a single writer.
 */
function flowControlLimit({ provider_options, cluster_size }: ServerStatus): number {
  const options = Object.fromEntries(
    (provider_options ?? "").split(";").map((option) => option.split("=").map((part) => part.trim())),
  );
  const isSingleWriter = [options["gcs.fc_single_primary"], options["gcs.fc_master_slave"]].some((value) =>
    /^(yes|on|true|1)$/i.test(value ?? ""),
  );
  return Number(options["gcs.fc_limit"] ?? 16) * (isSingleWriter ? 1 : Math.sqrt(Number(cluster_size)));
}
