/** Lines of probe output that differ from a healthy host's, by key. `undefined` omits a line. */
export type Told = Record<string, string | undefined>;

/** The probe output of a new, healthy Debian 12 server with a 10 GiB volume. */
export const well: Told = {
  begun: "",
  container: "",
  NTP: "yes",
  NTPSynchronized: "yes",
  uptime: "61",
  zone: "UTC +0000",
  init: "systemd",
  apt: "/usr/bin/apt-get",
  release: "debian 12",
  title: "Debian GNU/Linux 12 (bookworm)",
  architecture: "amd64",
  flags: "fpu sse2 avx",
  state: "running",
  failed: "",
  resolver: "answers",
  mtu: "1450",
  process: "",
  rivals: "",
  profile: "",
  selinux: "",
  LoadState: "not-found",
  LimitNOFILE: "524288",
  files: "1048576",
  MemTotal: "2014252",
  MemAvailable: "1781544",
  SwapTotal: "0",
  swappiness: "60",
  space: "8123456 /",
  readonly: "",
  volume: "10737418240 0",
  xfs: "yes",
  upgrader: "",
  installs: "1",
  reboots: "",
  spared: "",
};

/**
 * Returns the output of the host `self` for `command`, the probe of provider/guest/machine.ts. It includes results for
 * the other members that the command names.
 */
export function answer(command: string, self: string, told: Told = {}): string {
  const asked = [...command.matchAll(/^named (\S+) & measured \S+ (\S+) &\nfor port in (.*); do/gm)];
  const others = asked.flatMap(([, name, address, ports]): [string, string][] => [
    [`name.${name}`, address!],
    ...ports!
      .split(" ")
      .filter(Boolean)
      .map((port): [string, string] => [`call.${name}.${port}`, "refused"]),
  ]);
  const now = String(Date.now() / 1000);
  const lines = { began: now, ...well, hostname: self, ...Object.fromEntries(others), ended: now, ...told };
  return Object.entries(lines)
    .filter(([, value]) => value !== undefined)
    .map(([key, value]) => `${key}=${value}\n`)
    .join("");
}
