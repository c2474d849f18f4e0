import type { Guest } from "../../guest/guest";
import { sh } from "../../guest/shell";
import { mountPoint } from "../../guest/volume";

/**
 * The list of the accounts that this package manages. Every member keeps a copy on its volume. A user is listed before
 * it is created, so an account that is not listed belongs to someone else, even after a killed run.
 */
export interface AccountRecord {
  /** The copy with the highest revision is the valid one. */
  revision: number;
  users: string[];
  /** The declared databases that are known to have existed. */
  databases: string[];
  /** The entries of `dropDatabases` that have been carried out. A later database of such a name is not dropped. */
  dropped: string[];
}

const recordFile = `${mountPoint}/.accounts.json`;
export const emptyRecord: AccountRecord = { revision: 0, users: [], databases: [], dropped: [] };

export async function readRecordCopy(guest: Guest): Promise<AccountRecord> {
  const text = await guest.probe(sh`[ ! -e ${recordFile} ] || cat ${recordFile}`);
  return text === "" ? emptyRecord : (JSON.parse(text) as AccountRecord);
}

export const newestRecord = (copies: AccountRecord[]): AccountRecord =>
  copies.reduce((newest, copy) => (copy.revision > newest.revision ? copy : newest), emptyRecord);

const sorted = (names: string[]): string[] => [...new Set(names)].sort();
const contentOf = ({ users, databases, dropped }: Omit<AccountRecord, "revision">) => ({
  users: sorted(users),
  databases: sorted(databases),
  dropped: sorted(dropped),
});

export const hasSameContent = (a: Omit<AccountRecord, "revision">, b: Omit<AccountRecord, "revision">): boolean =>
  JSON.stringify(contentOf(a)) === JSON.stringify(contentOf(b));

/** Writes the successor of `previous` to these members, and returns it. */
export async function writeRecord(
  guests: Guest[],
  previous: AccountRecord,
  changes: Partial<AccountRecord>,
): Promise<AccountRecord> {
  const content = contentOf({ ...previous, ...changes });
  const record = { revision: previous.revision + Number(!hasSameContent(previous, content)), ...content };
  await Promise.all(guests.map((guest) => guest.write(recordFile, JSON.stringify(record), { mode: "600" })));
  return record;
}
