import type { Member } from "../planning/spec";
import { findDevice } from "./device";
import { guard } from "./guard";
import type { Guest } from "./guest";
import { assignments, sh } from "./shell";

/** An amount of memory in MiB. `by` names the setting or component that requires it. */
export interface Memory {
  mib: number;
  by: string;
}

/** A datastore's requirements for a member's machine. The strings also appear in messages to users. */
export interface Needs {
  /** The display name of the database server. */
  server: string;
  /** The Debian release on which the full tests ran this datastore. */
  release: string;
  /** The server's systemd unit. */
  unit: string;
  /** The names of the server's processes. */
  processes: string[];
  /** The name prefixes of the server's packages. */
  packages: string[];
  /** dpkg patterns for conflicting packages, which the installation would replace. */
  rivals: string[];
  ports: Record<"clients" | "members", number[]>;
  /**
   * The memory that the server uses. `room` is its peak requirement: with less memory, a new cluster is refused and an
   * existing one gets a warning.
   */
  memory: Memory & { room?: Memory };
  /** The open files limit that the server needs, the setting that requires it, and the limit in the packaged unit. */
  files: { wanted: number; by: string; packaged: number };
  /** MiB that the packages, their indexes and the files that they write need on the root file system. */
  space: number;
}

/**
 * The facts about a machine that preflight checks use. A fact that could not be read is undefined, and is not checked.
 */
export interface MachineSight {
  /** Whether an earlier run has started to set up the machine. */
  begun: boolean;
  /** Whether the machine is a container, which shares its host's clock, swap and kernel. */
  container: boolean;
  /** Lower and upper bound, in milliseconds, of how far the machine's clock is ahead of the local clock. */
  ahead?: [number, number];
  uptime?: number;
  synchronised?: boolean;
  timeService?: boolean;
  zone?: string;
  /** The name of process 1. */
  init?: string;
  apt?: boolean;
  /** The distribution and its version, such as `debian 12`. */
  release?: string;
  title?: string;
  architecture?: string;
  /** The output of `systemctl is-system-running`. `failed` lists the failed units. */
  state?: string;
  failed: string[];
  hostname?: string;
  resolver?: "answers" | "hangs";
  /** The addresses to which the other members' names resolve on this machine. */
  names: Record<string, string[]>;
  mtu?: number;
  /** Members that are reachable with small packets, but not with packets of the full MTU. */
  cut: string[];
  /**
   * The results of connecting to other members, by member and port: `open`, `refused` (no process listens), `silent`
   * (timed out), or an error message.
   */
  calls: Record<string, Record<string, string>>;
  /** The processes that listen on the datastore's ports. */
  listeners: Record<string, string>;
  /** A server process of the same kind that is already running. `rivals` lists installed conflicting packages. */
  process?: string;
  rivals: string[];
  /** An AppArmor profile that is enforced on the server. */
  profile?: string;
  selinux: boolean;
  memory?: { total: number; available: number; swap: number };
  swappiness?: number;
  /** The highest open files limit that systemd can grant, and the limit of the server's unit if that is installed. */
  files?: { most: number; unit?: number };
  /** Free MiB on the fullest file system that packages are installed to, and its mount point. */
  space?: { mib: number; at: string };
  readOnly?: string;
  volume?: { mib: number; readOnly: boolean };
  xfs?: boolean;
  /** The process that holds apt's locks, and its age in seconds. */
  apter?: { who: string; seconds: number };
  /**
   * The settings of unattended-upgrades: whether it installs upgrades, whether it reboots, and which packages it skips.
   */
  upgrades: boolean;
  reboots: boolean;
  spared: string;
}

export interface Asked {
  member: Member;
  needs: Needs;
  /** The other members, and the ports to test on each. */
  others: { name: string; address: string; ports: number[] }[];
}

/** A name that is in no hosts file, so that resolving it tests DNS. */
const elsewhere = "deb.debian.org";

/**
 * Returns a script that prints the facts about a machine as `key=value` lines. Probes that may hang run in parallel in
 * the background, with timeouts of a few seconds.
 */
function questions({ member, needs, others }: Asked): string {
  const parts = [
    findDevice(member.volume),
    shellFunctions,
    slowQuestions(needs),
    networkQuestions(member),
    ...others.map(questionsAbout),
    quickQuestions(needs),
  ];
  return parts.join("");
}

/**
 * Shell helpers for the probes. `within` kills the whole process group, because a surviving child would keep the output
 * open.
 */
const shellFunctions = sh`
set +eu +o pipefail; export LC_ALL=C
echo "began=$EPOCHREALTIME"
tell() { printf '%s=%s\\n' "$1" "\${2//$'\\n'/ }"; }
within() { timeout -k 1 "$@" 2>/dev/null; }
`;

/** Returns the probes that may hang: DNS, systemd, packages and sockets. */
const slowQuestions = (
  needs: Needs,
): string => sh`{ within 2 getent hosts ${elsewhere} >/dev/null; case $? in 124|137) tell resolver hangs;; *) tell resolver answers;; esac; } &
{ tell state "$(within 3 systemctl is-system-running)"; } &
{ tell failed "$(within 3 systemctl list-units --failed --plain --no-legend | cut -d ' ' -f 1)"; } &
within 3 systemctl show -p LoadState -p LimitNOFILE ${needs.unit} &
{ upgrader=$(command -v unattended-upgrade) && options=$(within 3 apt-config dump | sed -nE 's/^(APT::Periodic|Unattended-Upgrade)::([A-Za-z:-]+) "(.*)";/\\2=\\3/p')
  tell upgrader "$upgrader"
  sed -n 's/^Unattended-Upgrade=/installs=/p; s/^Automatic-Reboot=/reboots=/p' <<<"$options"
  tell spared "$(sed -n 's/^Package-Blacklist::=//p' <<<"$options")"; } &
{ tell rivals "$(within 3 dpkg-query -W -f '\${db:Status-Abbrev}\${Package} \${Version}\\n' ${needs.rivals} | sed -n 's/^[hi]i *//p' | paste -sd ,)"; } &
{ within 3 ss -Hltnp | while read -r _ _ _ local _ who; do
    for port in ${Object.values(needs.ports).flat().map(String)}; do
      [ "\${local##*:}" != "$port" ] || tell "listener.$port" "$(sed -E 's/^[^"]*"([^"]*)",pid=([0-9]+).*/\\1 (pid \\2)/' <<<"$who")"
    done
  done; } &
container=$(cat /run/systemd/container 2>/dev/null)
tell container "$container"
[ -n "$container" ] || within 3 timedatectl show -p NTP -p NTPSynchronized &
`;

/** Returns the probe of the machine's MTU, and the shell functions that test connectivity to other members. */
const networkQuestions = (
  member: Member,
): string => sh`link=$(ip -o address show 2>/dev/null | while read -r _ link _ address _; do [ "\${address%/*}" != ${member.address} ] || echo "$link"; done)
mtu=$(ip -o link show dev "$link" 2>/dev/null | sed -nE 's/.* mtu ([0-9]+) .*/\\1/p')
tell mtu "$mtu"
reaches() { within 2 ping -q -n -c 1 -W 1 -M do -s "$1" "$2" >/dev/null; }
named() { tell "name.$1" "$(within 2 getent ahosts "$1" | cut -d ' ' -f 1 | sort -u)"; }
measured() { [ -z "$mtu" ] || reaches $((mtu - 28)) "$2" || reaches $((mtu - 28)) "$2" || ! reaches 64 "$2" || tell "cut.$1" yes; }
called() {
  for try in 1 2; do
    said=$(timeout -k 1 3 bash -c 'exec 3<>"/dev/tcp/$0/$1"' "$2" "$3" 2>&1)
    case "$?:$said" in 0:*) came=open;; 124:*|137:*) came=silent; continue;; *refused) came=refused;; *) came=\${said##*: };; esac
    break
  done
  tell "call.$1.$3" "$came"
}
`;

/** Returns the probes of one other member: name resolution, full-size packets, and a connection to each port. */
const questionsAbout = ({ name, address, ports }: Asked["others"][number]): string =>
  sh`named ${name} & measured ${name} ${address} &
for port in ${ports.map(String)}; do called ${name} ${address} "$port" & done
`;

/** Returns the probes that finish immediately. The last lines wait for the background probes. */
function quickQuestions(needs: Needs): string {
  const enforced = `(^|/)(${needs.processes.join("|")}) \\(enforce\\)`;
  return sh`tell begun "$(ls ${guard} 2>/dev/null)"
tell init "$(cat /proc/1/comm)"
tell apt "$(command -v apt-get)"
(. /etc/os-release; tell release "$ID \${VERSION_ID:-}"; tell title "$PRETTY_NAME")
tell architecture "$(dpkg --print-architecture 2>/dev/null || uname -m)"
tell hostname "$(uname -n)"
tell zone "$(date '+%Z %z')"
read -r uptime _ </proc/uptime; tell uptime "\${uptime%.*}"
sed -nE 's/^(MemTotal|MemAvailable|SwapTotal): *([0-9]+) kB/\\1=\\2/p' /proc/meminfo
tell swappiness "$(cat /proc/sys/vm/swappiness)"
sed -nE 's/^Max open files +[0-9a-z]+ +([0-9]+) .*/files=\\1/p' /proc/1/limits
tell process "$(grep -x ${needs.processes.flatMap((name) => ["-e", name])} /proc/[0-9]*/comm 2>/dev/null | sed -E 's/^.proc.([0-9]+).comm:(.*)/\\2 (pid \\1)/')"
tell profile "$(grep -E ${enforced} /sys/kernel/security/apparmor/profiles 2>/dev/null)"
tell selinux "$(cat /sys/fs/selinux/enforce 2>/dev/null)"
tell space "$(df -Pk /usr /var/lib /var/cache 2>/dev/null | awk 'NR > 1 && (least == "" || $4 < least) { least = $4; at = $6 } END { print least, at }')"
tell readonly "$(for folder in /etc /usr /var/lib /var/cache; do [ -w "$folder" ] || echo "$folder"; done)"
tell volume "$(blockdev --getsize64 --getro "$device" 2>/dev/null)"
if grep -qw xfs /proc/filesystems || modprobe -nq xfs 2>/dev/null; then tell xfs yes; elif command -v modprobe >/dev/null; then tell xfs no; fi
for lock in /var/lib/dpkg/lock-frontend /var/lib/dpkg/lock /var/lib/apt/lists/lock; do
  inode=$(stat -c %i "$lock" 2>/dev/null) || continue
  holder=$(awk -v inode=":$inode" '$2 == "POSIX" && substr($6, length($6) - length(inode) + 1) == inode { print $5; exit }' /proc/locks)
  [ -z "$holder" ] || tell apter "$(ps -o etimes= -o comm= -p "$holder") (pid $holder)"
done
wait
echo "ended=$EPOCHREALTIME"`;
}

/** Collects the facts about a machine without changing anything. */
export async function lookAtMachine(guest: Guest, asked: Asked): Promise<MachineSight> {
  const began = Date.now();
  const answers = assignments(await guest.probe(questions(asked)));
  return sightOf(answers, began, Date.now());
}

/** The `key=value` output of the probe script. */
type Answers = Record<string, string | undefined>;

const textOf = (answer: string | undefined): string | undefined => answer || undefined;
const numberOf = (answer: string | undefined): number | undefined => (answer ? Number(answer) : undefined);
const truthOf = (answer: string | undefined): boolean | undefined => (answer ? answer === "yes" : undefined);
const wordsOf = (answer = ""): string[] => answer.split(" ").filter(Boolean);
const mibOf = (kib: string | undefined): number => Math.floor(Number(kib) / 1024);

/** Returns the entries whose keys start with a prefix, with that prefix removed. */
const answersUnder = (answers: Answers, prefix: string): [key: string, answer: string][] =>
  Object.entries(answers)
    .filter(([key]) => key.startsWith(prefix))
    .map(([key, answer = ""]) => [key.slice(prefix.length), answer]);

/** Parses the probe output. `sentAt` and `receivedAt` are the local times at which the probe started and returned. */
const sightOf = (answers: Answers, asked: number, answered: number): MachineSight => ({
  begun: Boolean(answers.begun),
  container: Boolean(answers.container),
  ahead: aheadOf(answers, asked, answered),
  ...systemOf(answers),
  ...networkOf(answers),
  ...rivalsOf(answers),
  ...resourcesOf(answers),
  ...upgradesOf(answers),
});

/**
 * Returns the bounds of how far the machine's clock is ahead of the local clock. The script prints the machine's time
 * when it starts and when it ends, and both moments lie between `sentAt` and `receivedAt`.
 */
function aheadOf({ began, ended }: Answers, asked: number, answered: number): MachineSight["ahead"] {
  if (!began || !ended) return undefined;
  return [Number(ended) * 1000 - answered, Number(began) * 1000 - asked];
}

const systemOf = (answers: Answers) => ({
  uptime: numberOf(answers.uptime),
  synchronised: truthOf(answers.NTPSynchronized),
  timeService: truthOf(answers.NTP),
  zone: textOf(answers.zone),
  init: textOf(answers.init),
  apt: answers.apt === undefined ? undefined : answers.apt !== "",
  release: textOf(answers.release?.trim()),
  title: textOf(answers.title),
  architecture: textOf(answers.architecture),
  state: textOf(answers.state),
  failed: wordsOf(answers.failed),
  hostname: textOf(answers.hostname),
});

const networkOf = (answers: Answers) => ({
  resolver: answers.resolver as MachineSight["resolver"],
  names: Object.fromEntries(answersUnder(answers, "name.").map(([name, addresses]) => [name, wordsOf(addresses)])),
  mtu: numberOf(answers.mtu),
  cut: answersUnder(answers, "cut.").map(([name]) => name),
  calls: callsOf(answers),
  listeners: Object.fromEntries(
    answersUnder(answers, "listener.").map(([port, listener]) => [port, listener || "an unknown process"]),
  ),
});

function callsOf(answers: Answers): MachineSight["calls"] {
  const calls: MachineSight["calls"] = {};
  for (const [key, outcome] of answersUnder(answers, "call.")) {
    // Split at the last dot, because a member's name may contain dots too.
    const [name = "", port = ""] = key.split(/\.(?=\d+$)/);
    (calls[name] ??= {})[port] = outcome;
  }
  return calls;
}

/** Parses the existing software that may prevent the database server from running. */
const rivalsOf = (answers: Answers) => ({
  process: textOf(answers.process),
  rivals: (answers.rivals ?? "").split(",").filter(Boolean),
  profile: textOf(answers.profile?.replaceAll(" (enforce)", "")),
  selinux: answers.selinux === "1",
});

function resourcesOf(answers: Answers) {
  const { MemTotal: total, MemAvailable: available, SwapTotal: swap } = answers;
  const [free, at] = wordsOf(answers.space);
  const [bytes, isLocked] = wordsOf(answers.volume);
  return {
    memory: total ? { total: mibOf(total), available: mibOf(available), swap: mibOf(swap) } : undefined,
    swappiness: numberOf(answers.swappiness),
    files: filesOf(answers),
    space: free && at ? { mib: mibOf(free), at } : undefined,
    readOnly: textOf(answers.readonly),
    volume: bytes ? { mib: Math.floor(Number(bytes) / 2 ** 20), readOnly: isLocked === "1" } : undefined,
    xfs: truthOf(answers.xfs),
  };
}

function filesOf({ files, LoadState: unitState, LimitNOFILE: limit }: Answers): MachineSight["files"] {
  if (!files) return undefined;
  return { most: Number(files), unit: unitState === "loaded" ? numberOf(limit) : undefined };
}

/** Parses the holder of apt's locks and the settings of unattended-upgrades. */
function upgradesOf(answers: Answers) {
  const [seconds, ...who] = wordsOf(answers.apter);
  const hasUpgrader = Boolean(answers.upgrader);
  return {
    apter: seconds ? { who: who.join(" "), seconds: Number(seconds) } : undefined,
    upgrades: hasUpgrader && /^[^0]/.test(answers.installs ?? ""),
    reboots: hasUpgrader && answers.reboots === "true",
    spared: answers.spared ?? "",
  };
}
