import { parseKeyValues, sh } from "../../guest/shell";
import { readUnitState } from "../../guest/unit";
import { dataPath } from "./settings/configuration";
import type { RunContext } from "../../member/runContext";
import type { GaleraGuest } from "./guest";

/** A member's view of the cluster: its `wsrep_*` status variables, named without the `wsrep_` prefix. */
export interface WsrepStatus {
  cluster_status: string;
  cluster_size: string;
  cluster_state_uuid: string;
  cluster_conf_id: string;
  local_state_comment: string;
  ready: string;
  /** Sequence number of the last write that this member committed. */
  last_committed: string;
  /** Bytes that this member has replicated for its own clients since it started. */
  replicated_bytes: string;
  /** Bytes that this member has received from other members since it started. */
  received_bytes: string;
  /** The seqno of the oldest write in this member's gcache. It cannot send older writes in an IST. */
  local_cached_downto: string;
}

/**
 * Returns the SQL client and its options for root. It uses UTF-8, so that names work in any host locale. The recovery
 * agent's script on members contains this text.
 */
export function rootSqlClientInvocation(guest: Pick<GaleraGuest, "vendor">): string {
  const { client, sessionStart } = guest.vendor;
  return sh`${client} --batch --skip-column-names --default-character-set=utf8mb4 --init-command=${sessionStart}`;
}

/**
 * Returns the command that runs the SQL client as root. MariaDB's client uses TLS even on the local socket, and would
 * spend two thirds of its time parsing the system's CA bundle. TLS stays on, because root's account may require it.
 */
export const rootSqlClientCommand = (guest: Pick<GaleraGuest, "vendor">): string =>
  `env SSL_CERT_FILE=/dev/null ${rootSqlClientInvocation(guest)}`;

/** Quotes a string as an SQL literal. */
export const quoteSqlString = (text: string): string => `'${text.replaceAll("\\", "\\\\").replaceAll("'", "''")}'`;

/** Runs statements as root through the local socket, where no password is needed. */
export const executeSqlAsRoot = (guest: GaleraGuest, statements: string): Promise<string> =>
  guest.run(`${rootSqlClientCommand(guest)} --connect-timeout=5`, statements);

/** Runs, as root, a statement that the user passed to this package's CLI. Returns the result as a table. */
export const runSqlFromCli = async (
  _: RunContext<unknown>,
  guest: GaleraGuest,
  statementWords: string[],
): Promise<string> =>
  (
    await guest.run(
      `${guest.vendor.client} --table --default-character-set=utf8mb4 --connect-timeout=5`,
      statementWords.join(" "),
    )
  ).trimEnd();

/**
 * Returns the command that loads an SQL dump from standard input. It allows the largest packets that a server can
 * accept, and stops at the first statement that fails.
 */
export const loadDumpCommand = async (_: RunContext<unknown>, guest: GaleraGuest) => ({
  command: `${guest.vendor.client} --max-allowed-packet=1G --default-character-set=utf8mb4 --connect-timeout=5`,
});

/** Runs read-only statements as root, and returns the rows with tab-separated columns. */
export const querySqlAsRoot = (guest: GaleraGuest, statements: string): Promise<string> =>
  guest.probe(`${rootSqlClientCommand(guest)} --connect-timeout=5`, statements);

/** Returns a member's wsrep status, or the reason why its server did not report it. */
export async function queryWsrepStatus(guest: GaleraGuest): Promise<{ view?: WsrepStatus; why: string }> {
  const rows = await guest.probe(
    `${rootSqlClientCommand(guest)} --connect-timeout=2 -e "SHOW GLOBAL STATUS LIKE 'wsrep_%'" 2>&1 || true`,
  );
  return parseWsrepStatus(rows);
}

/** Parses the output of `SHOW GLOBAL STATUS`. If it has no wsrep status, returns the client's error as `why`. */
export function parseWsrepStatus<View extends WsrepStatus>(rows: string): { view?: View; why: string } {
  const status = Object.fromEntries(rows.split("\n").map((row) => row.replace(/^wsrep_/, "").split("\t")));
  return status.cluster_status === undefined
    ? { why: rows.trim() || "it says nothing" }
    : { view: status as unknown as View, why: "" };
}

/** Returns a member's wsrep status, or undefined if its server does not respond. */
export const wsrepStatusOf = async (guest: GaleraGuest): Promise<WsrepStatus | undefined> =>
  (await queryWsrepStatus(guest)).view;

/**
 * Returns the systemd state of the database's unit. The state is `activating` throughout a state transfer, and also
 * while a start job is queued.
 */
export const databaseUnitState = (guest: GaleraGuest): Promise<string> => readUnitState(guest, guest.vendor.unit);

/** Checks whether the latest start of the database's systemd unit has completed. */
export async function hasDatabaseStarted(guest: GaleraGuest): Promise<boolean> {
  const { ActiveEnterTimestampMonotonic: activeSince = 0, InactiveExitTimestampMonotonic: startBeganAt = 0 } =
    parseKeyValues(
      await guest.probe(
        `systemctl show -p ActiveEnterTimestampMonotonic -p InactiveExitTimestampMonotonic ${guest.vendor.unit}`,
      ),
    );
  return Number(activeSince) > Number(startBeganAt);
}

/** Checks whether a member is receiving a full state transfer (SST), which can take hours. */
export const isReceivingStateTransfer = async (guest: GaleraGuest): Promise<boolean> =>
  (await guest.probe(`[ ! -e ${dataPath}/sst_in_progress ] || echo yes`)) !== "";
