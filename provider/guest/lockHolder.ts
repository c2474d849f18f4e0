import type { Guest } from "./guest";
import { stripLeaseCheckFromScript, leaseDirectory } from "./lease";
import { sh } from "./shell";

/**
 * The state of a guest's locks. A guest is locked by the lease (a lock with a timeout) of one `pulumi up`, and by any
 * mutating commands that are still running. Another run can take the lease only after the lease has expired and the
 * commands have exited.
 */
export interface GuestLockStatus {
  /** The lease, if any. `seconds` is the time until it expires, and is zero or negative if it has already expired. */
  lease?: { seconds: number; title: string };
  commands: CommandHoldingLock[];
}

/** A process that locks a guest. It has the lock file `busy` open, as every command that changes a guest does. */
export interface CommandHoldingLock {
  pid: number;
  /** The time since the command started, as printed by `ps`. */
  elapsed: string;
  /** The first line of the command, truncated. */
  words: string;
  /** The signal with which `forceUnlockGuest` terminated the command. Unset if the command was not terminated. */
  ended?: "TERM" | "KILL";
}

/** Time that a command has to exit after SIGTERM. */
const graceSeconds = 10;

const enterLeaseDirectoryScript = sh`cd ${leaseDirectory} 2>/dev/null || exit 0`;

/**
 * Script that prints a guest's lease, and every process that has the lock file `busy` open.
 *
 * Open files are compared by inode instead of by path, because the same path may name a different file in another mount
 * namespace. `find -samefile` is not used, because it would open the lock file and list itself.
 */
const listHoldersScript = `${enterLeaseDirectoryScript}
holders() { for fd in /proc/[0-9]*/fd/*; do [ ! "$fd" -ef busy ] || { pid=\${fd#/proc/}; echo "\${pid%%/*}"; }; done | sort -un; }
if [ -s lease ]; then
  { read -r _; read -r until; read -r what; } <lease
  read -r uptime _ </proc/uptime
  echo "lease $((until - \${uptime%.*})) $what"
fi
for pid in $(holders); do
  elapsed=$(ps -o etime= -p "$pid" | tr -d ' ') || continue
  echo "command $pid $elapsed $(base64 -w 0 "/proc/$pid/cmdline" 2>/dev/null || true)"
done`;

const lockLeaseScript = sh`mkdir -p ${leaseDirectory}; exec 9>${leaseDirectory}/lock; flock -w 10 9 || { echo "another run is acquiring the lease right now" >&2; exit 1; }`;

/**
 * Script that removes a guest's lease and kills the commands that lock the guest.
 *
 * No run can take the lease while the script runs, so no command of a new run is killed. If the previous holder is
 * still alive, the guest rejects all of its further mutating commands, including lease renewals.
 */
const forceUnlockScript = `${lockLeaseScript}
${listHoldersScript}
rm -f lease
end() {
  pids=$(holders)
  [ -n "$pids" ] || return 0
  kill "-$1" $pids 2>/dev/null || true
  for i in $(seq "$2"); do [ -n "$(holders)" ] || break; sleep 0.5; done
}
end TERM ${2 * graceSeconds}
holders | sed 's/^/outlived TERM /'
end KILL ${graceSeconds}
holders | sed 's/^/outlived KILL /'`;

/** Returns the lease and the commands that lock a guest, without changing anything. */
export const readGuestLockStatus = async (guest: Guest): Promise<GuestLockStatus> =>
  parseLockHolder(await guest.probe(listHoldersScript), false);

/** Removes a guest's lease and kills the commands that still lock it. Returns the lease and commands that it found. */
export const forceUnlockGuest = async (guest: Guest): Promise<GuestLockStatus> =>
  parseLockHolder(await guest.probe(forceUnlockScript), true);

/** Parses the output of `listHoldersScript`. If `wasReleased` is set, the output is from `forceUnlockScript`. */
function parseLockHolder(output: string, wasReleased: boolean): GuestLockStatus {
  const lines = output.split("\n").map((line) => line.split(" "));
  const lease = lines.find(([kind]) => kind === "lease");
  const survived = (signal: string, pid: string) =>
    lines.some(([kind, ...fields]) => kind === "outlived" && fields[0] === signal && fields[1] === pid);
  const terminationOf = (pid: string): Pick<CommandHoldingLock, "ended"> => {
    if (!wasReleased || survived("KILL", pid)) return {};
    return { ended: survived("TERM", pid) ? "KILL" : "TERM" };
  };
  const commands = lines
    .filter(([kind]) => kind === "command")
    .map(([, pid = "", elapsed = "", encoded = ""]) => ({
      pid: Number(pid),
      elapsed,
      words: summarizeCommand(Buffer.from(encoded, "base64").toString()),
      ...terminationOf(pid),
    }));
  if (!lease) return { commands };
  return { lease: { seconds: Number(lease[1]), title: lease.slice(2).join(" ") }, commands };
}

/**
 * Returns a one-line summary of a process's command line, without this package's lease check. The summary is safe to
 * print, because secrets are passed on standard input.
 */
const summarizeCommand = (cmdline: string): string =>
  stripLeaseCheckFromScript(cmdline.replaceAll("\0", " ")).trim().split("\n")[0]!.slice(0, 120);
