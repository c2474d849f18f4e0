import type { ProgressCounters } from "../../../waiting";
import { transferFlushedShellCondition } from "../../../guest/guard";
import { parseKeyValues, sh } from "../../../guest/shell";
import { dataPath as data, fileRecreatedByStateTransfer } from "../settings/configuration";
import type { GaleraGuest } from "../guest";

/** A shell condition that holds if the last state transfer is completely on disk. `$root` is the volume's root. */
export const sstCompleteShellTest = transferFlushedShellCondition(`$root/${fileRecreatedByStateTransfer}`, "$root");

/** The limit on open files: the kernel's default maximum for a process (fs.nr_open). */
export const maxOpenFiles = 1_048_576;

/**
 * Raises the open file limit of a running server, without a restart, so that the server can act as a donor.
 *
 * A donor starts a backup tool, which inherits the limit and keeps one file open for each table and partition. A server
 * that an earlier release of this package started may open only 32,768 files, which can be too few.
 */
export const raiseOpenFileLimit = (guest: GaleraGuest): Promise<string> =>
  guest.run(
    sh`pid=$(systemctl show -P MainPID ${guest.vendor.unit}); [ "$pid" = 0 ] || prlimit --pid "$pid" --nofile=${maxOpenFiles}:${maxOpenFiles} 2>/dev/null || true`,
  );

/**
 * Returns the state transfer errors that a donor logged in the last `minutes`, as a suffix for an error message. The
 * joiner's own log says only that the data did not arrive.
 */
export async function describeDonorErrors(guest: GaleraGuest, minutes: number): Promise<string> {
  const output =
    await guest.probe(sh`{ find ${data}/${guest.vendor.donorLog} -mmin -${minutes} -exec grep -hE ${"ERROR|FATAL"} {} + 2>/dev/null || true; } | sed -E ${"s/^(\\[[0-9]+\\] )?//; s/^(FATAL ERROR: )?[0-9-]+ +[0-9:]+ +([0-9]+ \\[ERROR\\] )?/\\1/"} | awk ${"!seen[$0]++"} | sed -n 1,3p
journalctl -q -o cat -u ${guest.vendor.unit} --since=-${minutes}min 2>/dev/null | grep -E ${"WSREP_SST: \\[ERROR\\]|\\[ERROR\\].*\\[WSREP-SST\\] [^*]"} | head -n 1 || true`);
  const lines = output.split("\n").filter(Boolean);
  if (lines.length === 0) return "";
  const remedy = output.includes("Too many open files")
    ? `. Way forward: change \`restartTrigger\` and run \`pulumi up\`. After a restart, a member can open ${maxOpenFiles} files`
    : "";
  return `. The donor ${guest.name} logged: ${lines.join(" | ")}${remedy}`;
}

/** Prints the name and the bytes of I/O of each program that receives or prepares a state transfer. */
const transferIoScript = `for pid in $(pgrep -x 'socat|mbstream|xbstream|mariabackup|mariadb-backup|xtrabackup'); do
  awk -v name="$(cat /proc/$pid/comm)" '/^[rw]char:/ { bytes += $2 } END { printf "%s=%.0f\\n", name, bytes }' /proc/$pid/io || true
done 2>/dev/null`;

/**
 * Measures the state transfer that a member receives. The I/O of its volume would not do, because a joiner also stores
 * the writes that clients make meanwhile.
 */
export async function measureStateTransfer(guest: GaleraGuest): Promise<ProgressCounters> {
  const programs = Object.entries(parseKeyValues(await guest.probe(transferIoScript)));
  return Object.fromEntries(
    programs.map(([name, bytes]) => [`MiB through ${name}`, Math.floor(Number(bytes) / 2 ** 20)]),
  );
}
