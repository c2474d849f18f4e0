import type { Guest } from "./guest";
import { commandOf, folder } from "./lease";
import { sh } from "./shell";

/**
 * What keeps a guest for a run: the run's lease, and those of its commands that still run. Another run that wants the
 * lease waits for both.
 */
export interface Grip {
  /** Its `seconds` are those that it has left: zero or fewer when its run is dead. */
  lease?: { seconds: number; title: string };
  commands: Command[];
}

export interface Command {
  pid: number;
  /** For how long it has run, as `ps` writes it. */
  elapsed: string;
  /** The beginning of the command's text. */
  words: string;
  /** The signal that ended it, if `letGo` did. */
  ended?: "TERM" | "KILL";
}

/** Seconds that a command has to end by itself once it is asked to. */
const graceSeconds = 10;

const enterFolder = sh`cd ${folder} 2>/dev/null || exit 0`;

/**
 * Prints the lease and the commands that keep the guest. A process that has the lock's file open holds the lock, or
 * waits for it. The files are compared by inode, for a path may be another file to another process; `find -samefile`
 * would open the lock's file itself, and be found too.
 */
const look = `${enterFolder}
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

const lockLease = sh`mkdir -p ${folder}; exec 9>${folder}/lock; flock -w 10 9 || { echo "another run is just taking the lease" >&2; exit 1; }`;

/**
 * Removes the lease and ends the commands. No run can take the lease meanwhile, so all these commands are of the run that
 * had it, or of earlier ones. The guest refuses that run's next command, so it cannot renew the lease that it lost.
 */
const release = `${lockLease}
${look}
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

/** What keeps the guest. Changes nothing. */
export const gripOf = async (guest: Guest): Promise<Grip> => parseGrip(await guest.probe(look), false);

/**
 * Takes the guest from the run that keeps it: removes the lease, and ends the commands that still run. Returns what there
 * was.
 */
export const letGo = async (guest: Guest): Promise<Grip> => parseGrip(await guest.probe(release), true);

/** Reads what `look` or `release` printed; `wasReleased` says which. */
function parseGrip(answer: string, wasReleased: boolean): Grip {
  const lines = answer.split("\n").map((line) => line.split(" "));
  const lease = lines.find(([kind]) => kind === "lease");
  const outlived = (signal: string, pid: string) =>
    lines.some(([kind, ...words]) => kind === "outlived" && words[0] === signal && words[1] === pid);
  const endOf = (pid: string): Pick<Command, "ended"> => {
    if (!wasReleased || outlived("KILL", pid)) return {};
    return { ended: outlived("TERM", pid) ? "KILL" : "TERM" };
  };
  const commands = lines
    .filter(([kind]) => kind === "command")
    .map(([, pid = "", elapsed = "", encoded = ""]) => ({
      pid: Number(pid),
      elapsed,
      words: wordsOf(Buffer.from(encoded, "base64").toString()),
      ...endOf(pid),
    }));
  if (!lease) return { commands };
  return { lease: { seconds: Number(lease[1]), title: lease.slice(2).join(" ") }, commands };
}

/**
 * The first line of a command that this package sent, or the arguments of any other process. Neither has a secret in it:
 * those go by standard input.
 */
const wordsOf = (cmdline: string): string =>
  commandOf(cmdline.replaceAll("\0", " ")).trim().split("\n")[0]!.slice(0, 120);
