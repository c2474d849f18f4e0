import type { Guest } from "../../guest/guest";
import { assignments, sh } from "../../guest/shell";
import { stateOf } from "../../guest/unit";
import { dataPath } from "./settings/configuration";
import type { RunContext } from "../../member/runContext";
import { vendorOf } from "./vendors/vendor";

/** What a member itself says of the cluster. */
export interface Wsrep {
  cluster_status: string;
  cluster_size: string;
  cluster_state_uuid: string;
  cluster_conf_id: string;
  local_state_comment: string;
  ready: string;
  /** Position of the last write that this member has done. */
  last_committed: string;
  /** Bytes that this member's own clients had replicated since it started. */
  replicated_bytes: string;
  /** Bytes that it received from others since then. */
  received_bytes: string;
  /** Position of the oldest write that this member could still give to one that missed it. */
  local_cached_downto: string;
}

/** Root's client on a guest. Names may have any letters, whatever the guest's language. */
export function clientOn(guest: Guest): string {
  const { client, sessionStart } = vendorOf(guest);
  return sh`${client} --batch --skip-column-names --default-character-set=utf8mb4 --init-command=${sessionStart}`;
}

/** A text as statements have it. */
export const quote = (text: string): string => `'${text.replaceAll("\\", "\\\\").replaceAll("'", "''")}'`;

/** Runs statements as root through the local socket, where no password is needed. */
export const execute = (guest: Guest, statements: string): Promise<string> =>
  guest.run(`${clientOn(guest)} --connect-timeout=5`, statements);

/** The same, as a person reads what they answer. */
export const command = async (_: RunContext<unknown>, guest: Guest, words: string[]): Promise<string> =>
  (await guest.run(`${vendorOf(guest).client} --table --connect-timeout=5`, words.join(" "))).trimEnd();

/** What does the statements of a dump, with rows as long as a server may take, and stops at the first that fails. */
export const reads = async (_: RunContext<unknown>, guest: Guest) => ({
  command: `${vendorOf(guest).client} --max-allowed-packet=1G --connect-timeout=5`,
});

/** The rows of what changes nothing, their columns between tabs. */
export const query = (guest: Guest, statements: string): Promise<string> =>
  guest.probe(`${clientOn(guest)} --connect-timeout=5`, statements);

/** The member's own view, or why its server does not tell it. */
export async function ask(guest: Guest): Promise<{ view?: Wsrep; why: string }> {
  const rows = await guest.probe(
    `${clientOn(guest)} --connect-timeout=2 -e "SHOW GLOBAL STATUS LIKE 'wsrep_%'" 2>&1 || true`,
  );
  return viewIn(rows);
}

/** The view in what a server said, and in its own words why there is none. */
export function viewIn<View extends Wsrep>(rows: string): { view?: View; why: string } {
  const status = Object.fromEntries(rows.split("\n").map((row) => row.replace(/^wsrep_/, "").split("\t")));
  return status.cluster_status === undefined
    ? { why: rows.trim() || "it says nothing" }
    : { view: status as unknown as View, why: "" };
}

/** The member's own view; undefined while its server does not answer. */
export const wsrep = async (guest: Guest): Promise<Wsrep | undefined> => (await ask(guest)).view;

/**
 * What systemd says of the server: `activating` also for as long as a state transfer takes, and while its start waits
 * for its turn.
 */
export const unitState = (guest: Guest): Promise<string> => stateOf(guest, vendorOf(guest).unit);

/** Whether it has ever been ready since it was last begun to be started. */
export async function hasStarted(guest: Guest): Promise<boolean> {
  const { ActiveEnterTimestampMonotonic: ready = 0, InactiveExitTimestampMonotonic: begun = 0 } = assignments(
    await guest.probe(
      `systemctl show -p ActiveEnterTimestampMonotonic -p InactiveExitTimestampMonotonic ${vendorOf(guest).unit}`,
    ),
  );
  return Number(ready) > Number(begun);
}

/** Whether a state transfer is under way, which may take hours and has found the cluster already. */
export const receives = async (guest: Guest): Promise<boolean> =>
  (await guest.probe(`[ ! -e ${dataPath}/sst_in_progress ] || echo yes`)) !== "";
