import type { Member } from "../planning/spec";
import { findVolumeDeviceScript } from "./device";
import { startGuardScriptPath } from "./guard";
import type { Guest } from "./guest";
import { parseKeyValues, sh } from "./shell";

/** An amount of memory in MiB. `by` names the setting or component that requires it. */
export interface MemoryRequirement {
  mib: number;
  by: string;
}

/** A datastore's requirements for a member's machine. The strings also appear in messages to users. */
export interface MachineRequirements {
  /** The display name of the database server. */
  server: string;
  /** The Debian release on which the end-to-end tests ran this database. */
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
   * The minimum memory that the server needs, and optionally (in `room`) the memory that it needs at peak load. The
   * preflight check reports a host that has less than either amount.
   */
  memory: MemoryRequirement & { room?: MemoryRequirement };
  /**
   * Open file limits:
   * - `wanted` is the limit that the server needs.
   * - `by` names the setting that requires this limit.
   * - `packaged` is the limit in the systemd unit that the Debian package ships.
   */
  files: { wanted: number; by: string; packaged: number };
  /** The processor feature that the server needs on each Debian architecture, as `/proc/cpuinfo` names it. */
  processor?: Record<string, { flag: string; title: string }>;
  /** The MiB of free space that installing the packages needs on the root file system. */
  space: number;
}

/**
 * The facts about a machine that preflight checks use. A fact that could not be read is undefined, and is not checked.
 */
export interface MachineFacts {
  /** Whether an earlier run has started to set up the machine. */
  begun: boolean;
  /** Whether the machine is a container, which shares its host's clock, swap and kernel. */
  container: boolean;
  /**
   * How far this machine's clock is ahead of the clock of the machine that runs Pulumi, in milliseconds. Network
   * latency makes the exact value unknown, so this is a lower and an upper bound.
   */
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
  /** The features of the processor. */
  processorFlags?: string[];
  /** The output of `systemctl is-system-running`. */
  state?: string;
  /** The systemd units that have failed. */
  failed: string[];
  hostname?: string;
  resolver?: "answers" | "hangs";
  /** The addresses to which the other members' names resolve on this machine. */
  names: Record<string, string[]>;
  mtu?: number;
  /** Members that are reachable with small packets, but not with packets of the full MTU. */
  cut: string[];
  /** The round-trip time to each member in another region, in milliseconds. */
  roundTrips?: Record<string, number>;
  /**
   * The results of connecting to other members, by member and port: `open`, `refused` (no process listens), `silent`
   * (timed out), or an error message.
   */
  calls: Record<string, Record<string, string>>;
  /** The processes that listen on the datastore's ports. */
  listeners: Record<string, string>;
  /** A running process with the same name as the database server. */
  process?: string;
  /** The installed packages that conflict with the database's packages. */
  rivals: string[];
  /** An AppArmor profile that is enforced on the server. */
  profile?: string;
  selinux: boolean;
  memory?: { total: number; available: number; swap: number };
  swappiness?: number;
  /**
   * Open file limits. `most` is the highest that systemd can grant. `unit` is the limit of the database's systemd unit,
   * if the unit is installed.
   */
  files?: { most: number; unit?: number };
  /** The free MiB and the mount point of the fullest file system among /usr, /var/lib and /var/cache. */
  space?: { mib: number; at: string };
  readOnly?: string;
  volume?: { mib: number; readOnly: boolean };
  xfs?: boolean;
  /** The process that holds apt's locks, and its age in seconds. */
  apter?: { who: string; seconds: number };
  /** Whether unattended-upgrades installs upgrades. */
  upgrades: boolean;
  /** Whether unattended-upgrades reboots the machine. */
  reboots: boolean;
  /** The patterns of the packages that unattended-upgrades skips. */
  spared: string;
}

export interface MachineProbeOptions {
  member: Member;
  needs: MachineRequirements;
  /** The other members, and the ports to test on each. */
  others: { name: string; address: string; ports: number[]; region?: string }[];
}

/** A name that is in no hosts file, so that resolving it tests DNS. */
const dnsTestName = "deb.debian.org";

/**
 * Returns a script that prints the facts about a machine as `key=value` lines. Probes that may hang run in parallel in
 * the background, with timeouts of a few seconds.
 */
function probeScript({ member, needs: requirements, others }: MachineProbeOptions): string {
  const parts = [
    findVolumeDeviceScript(member.volume),
    shellFunctions,
    slowProbes(requirements),
    networkProbes(member),
    ...others.map(peerProbes),
    ...others.filter(({ region }) => region !== member.region).map(latencyProbe),
    quickProbes(requirements),
  ];
  return parts.join("");
}

/**
 * Shell functions for the probe script. `tell` prints a `key=value` line, and `within` runs a command with a timeout. A
 * timeout kills the whole process group, because a surviving child would keep the output open.
 */
const shellFunctions = sh`
set +eu +o pipefail; export LC_ALL=C
echo "began=$EPOCHREALTIME"
tell() { printf '%s=%s\\n' "$1" "\${2//$'\\n'/ }"; }
within() { timeout -k 1 "$@" 2>/dev/null; }
`;

/** Returns the probes that may hang: DNS, systemd, packages and sockets. */
const slowProbes = (
  requirements: MachineRequirements,
): string => sh`{ within 2 getent hosts ${dnsTestName} >/dev/null; case $? in 124|137) tell resolver hangs;; *) tell resolver answers;; esac; } &
{ tell state "$(within 3 systemctl is-system-running)"; } &
{ tell failed "$(within 3 systemctl list-units --failed --plain --no-legend | cut -d ' ' -f 1)"; } &
within 3 systemctl show -p LoadState -p LimitNOFILE ${requirements.unit} &
{ upgrader=$(command -v unattended-upgrade) && options=$(within 3 apt-config dump | sed -nE 's/^(APT::Periodic|Unattended-Upgrade)::([A-Za-z:-]+) "(.*)";/\\2=\\3/p')
  tell upgrader "$upgrader"
  sed -n 's/^Unattended-Upgrade=/installs=/p; s/^Automatic-Reboot=/reboots=/p' <<<"$options"
  tell spared "$(sed -n 's/^Package-Blacklist::=//p' <<<"$options")"; } &
{ tell rivals "$(within 3 dpkg-query -W -f '\${db:Status-Abbrev}\${Package} \${Version}\\n' ${requirements.rivals} | sed -n 's/^[hi]i *//p' | paste -sd ,)"; } &
{ within 3 ss -Hltnp | while read -r _ _ _ local _ who; do
    for port in ${Object.values(requirements.ports).flat().map(String)}; do
      [ "\${local##*:}" != "$port" ] || tell "listener.$port" "$(sed -E 's/^[^"]*"([^"]*)",pid=([0-9]+).*/\\1 (pid \\2)/' <<<"$who")"
    done
  done; } &
container=$(cat /run/systemd/container 2>/dev/null)
tell container "$container"
[ -n "$container" ] || within 3 timedatectl show -p NTP -p NTPSynchronized &
`;

/** Returns the probe of the machine's MTU, and the shell functions that test connectivity to other members. */
const networkProbes = (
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

/** Returns shell commands that test the network path to another member: name resolution, MTU and each port. */
const peerProbes = ({ name, address, ports }: MachineProbeOptions["others"][number]): string =>
  sh`named ${name} & measured ${name} ${address} &
for port in ${ports.map(String)}; do called ${name} ${address} "$port" & done
`;

/** Returns a shell command that measures the shortest of three round trips to another member. */
const latencyProbe = ({ name, address }: MachineProbeOptions["others"][number]): string =>
  sh`tell rtt.${name} "$(within 3 ping -q -n -c 3 -i 0.2 -W 1 ${address} | sed -nE 's,^(rtt|round-trip) .* = ([0-9.]+)/.*,\\2,p')" &
`;

/** Returns the probes that finish immediately. The last lines wait for the background probes. */
function quickProbes(requirements: MachineRequirements): string {
  const enforcedProfilePattern = `(^|/)(${requirements.processes.join("|")}) \\(enforce\\)`;
  return sh`tell begun "$(ls ${startGuardScriptPath} 2>/dev/null)"
tell init "$(cat /proc/1/comm)"
tell apt "$(command -v apt-get)"
(. /etc/os-release; tell release "$ID \${VERSION_ID:-}"; tell title "$PRETTY_NAME")
tell architecture "$(dpkg --print-architecture 2>/dev/null || uname -m)"
tell flags "$(sed -nE '/^(flags|Features)[[:space:]]*:/ { s/^[^:]*://p; q }' /proc/cpuinfo)"
tell hostname "$(uname -n)"
tell zone "$(date '+%Z %z')"
read -r uptime _ </proc/uptime; tell uptime "\${uptime%.*}"
sed -nE 's/^(MemTotal|MemAvailable|SwapTotal): *([0-9]+) kB/\\1=\\2/p' /proc/meminfo
tell swappiness "$(cat /proc/sys/vm/swappiness)"
sed -nE 's/^Max open files +[0-9a-z]+ +([0-9]+) .*/files=\\1/p' /proc/1/limits
tell process "$(grep -x ${requirements.processes.flatMap((name) => ["-e", name])} /proc/[0-9]*/comm 2>/dev/null | sed -E 's/^.proc.([0-9]+).comm:(.*)/\\2 (pid \\1)/')"
tell profile "$(grep -E ${enforcedProfilePattern} /sys/kernel/security/apparmor/profiles 2>/dev/null)"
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
export async function observeMachine(guest: Guest, options: MachineProbeOptions): Promise<MachineFacts> {
  const sentAt = Date.now();
  const output = parseKeyValues(await guest.probe(probeScript(options)));
  return parseMachineFacts(output, sentAt, Date.now());
}

/** The `key=value` output of the probe script. */
type ProbeOutput = Record<string, string | undefined>;

const parseString = (value: string | undefined): string | undefined => value || undefined;
const parseNumber = (value: string | undefined): number | undefined => (value ? Number(value) : undefined);
const parseYesNo = (value: string | undefined): boolean | undefined => (value ? value === "yes" : undefined);
const splitWords = (value = ""): string[] => value.split(" ").filter(Boolean);
const kibToMib = (kib: string | undefined): number => Math.floor(Number(kib) / 1024);

/** Returns the entries whose keys start with a prefix, with that prefix removed. */
const entriesWithPrefix = (output: ProbeOutput, prefix: string): [key: string, answer: string][] =>
  Object.entries(output)
    .filter(([key]) => key.startsWith(prefix))
    .map(([key, value = ""]) => [key.slice(prefix.length), value]);

/** Parses the probe output. `sentAt` and `receivedAt` are the local times at which the probe started and returned. */
const parseMachineFacts = (output: ProbeOutput, sentAt: number, receivedAt: number): MachineFacts => ({
  begun: Boolean(output.begun),
  container: Boolean(output.container),
  ahead: clockOffsetBounds(output, sentAt, receivedAt),
  ...parseSystem(output),
  ...parseNetwork(output),
  ...parseConflicts(output),
  ...parseResources(output),
  ...parseAptActivity(output),
});

/**
 * Returns a lower and an upper bound for how far the guest's clock is ahead of the local clock.
 * - `began` and `ended` are read from the guest's clock, at the start and end of the probe script.
 * - `sentAt` and `receivedAt` are read from the local clock, before and after the script ran.
 */
function clockOffsetBounds({ began, ended }: ProbeOutput, sentAt: number, receivedAt: number): MachineFacts["ahead"] {
  if (!began || !ended) return undefined;
  return [Number(ended) * 1000 - receivedAt, Number(began) * 1000 - sentAt];
}

const parseSystem = (output: ProbeOutput) => ({
  uptime: parseNumber(output.uptime),
  synchronised: parseYesNo(output.NTPSynchronized),
  timeService: parseYesNo(output.NTP),
  zone: parseString(output.zone),
  init: parseString(output.init),
  apt: output.apt === undefined ? undefined : output.apt !== "",
  release: parseString(output.release?.trim()),
  title: parseString(output.title),
  architecture: parseString(output.architecture),
  processorFlags: output.flags ? splitWords(output.flags) : undefined,
  state: parseString(output.state),
  failed: splitWords(output.failed),
  hostname: parseString(output.hostname),
});

function parseRoundTrips(output: ProbeOutput): Pick<MachineFacts, "roundTrips"> {
  const times = entriesWithPrefix(output, "rtt.").filter(([, time]) => time !== "");
  return times.length === 0
    ? {}
    : { roundTrips: Object.fromEntries(times.map(([name, time]) => [name, Number(time)])) };
}

const parseNetwork = (output: ProbeOutput) => ({
  resolver: output.resolver as MachineFacts["resolver"],
  names: Object.fromEntries(
    entriesWithPrefix(output, "name.").map(([name, addresses]) => [name, splitWords(addresses)]),
  ),
  mtu: parseNumber(output.mtu),
  cut: entriesWithPrefix(output, "cut.").map(([name]) => name),
  ...parseRoundTrips(output),
  calls: parsePortResults(output),
  listeners: Object.fromEntries(
    entriesWithPrefix(output, "listener.").map(([port, listener]) => [port, listener || "an unknown process"]),
  ),
});

function parsePortResults(output: ProbeOutput): MachineFacts["calls"] {
  const calls: MachineFacts["calls"] = {};
  for (const [key, outcome] of entriesWithPrefix(output, "call.")) {
    // Split at the last dot, because a member's name may contain dots too.
    const [name = "", port = ""] = key.split(/\.(?=\d+$)/);
    (calls[name] ??= {})[port] = outcome;
  }
  return calls;
}

/** Parses the facts about processes, packages and security policies that could conflict with the database server. */
const parseConflicts = (output: ProbeOutput) => ({
  process: parseString(output.process),
  rivals: (output.rivals ?? "").split(",").filter(Boolean),
  profile: parseString(output.profile?.replaceAll(" (enforce)", "")),
  selinux: output.selinux === "1",
});

function parseResources(output: ProbeOutput) {
  const { MemTotal: total, MemAvailable: available, SwapTotal: swap } = output;
  const [free, at] = splitWords(output.space);
  const [bytes, readOnlyFlag] = splitWords(output.volume);
  return {
    memory: total ? { total: kibToMib(total), available: kibToMib(available), swap: kibToMib(swap) } : undefined,
    swappiness: parseNumber(output.swappiness),
    files: parseFileLimits(output),
    space: free && at ? { mib: kibToMib(free), at } : undefined,
    readOnly: parseString(output.readonly),
    volume: bytes ? { mib: Math.floor(Number(bytes) / 2 ** 20), readOnly: readOnlyFlag === "1" } : undefined,
    xfs: parseYesNo(output.xfs),
  };
}

function parseFileLimits({ files, LoadState: unitState, LimitNOFILE: limit }: ProbeOutput): MachineFacts["files"] {
  if (!files) return undefined;
  return { most: Number(files), unit: unitState === "loaded" ? parseNumber(limit) : undefined };
}

/** Parses the holder of apt's locks and the settings of unattended-upgrades. */
function parseAptActivity(output: ProbeOutput) {
  const [seconds, ...holderWords] = splitWords(output.apter);
  const hasUpgrader = Boolean(output.upgrader);
  return {
    apter: seconds ? { who: holderWords.join(" "), seconds: Number(seconds) } : undefined,
    upgrades: hasUpgrader && /^[^0]/.test(output.installs ?? ""),
    reboots: hasUpgrader && output.reboots === "true",
    spared: output.spared ?? "",
  };
}
