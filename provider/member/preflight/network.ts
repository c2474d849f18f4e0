import type { PreflightCheck, PreflightHost } from "./check";

/**
 * Checks that a host's hostname equals its member name. A state transfer has to resolve the host's own name, and the
 * provider adds only member names to /etc/hosts.
 */
export const checkHostname: PreflightCheck = ({ name, sight: status }) => {
  if (status.hostname === undefined || status.hostname.split(".")[0] === name) return undefined;
  return {
    rule: "a member's host name should match its member name",
    saw: `its host name is ${status.hostname}`,
    wayForward: `run \`sudo hostnamectl set-hostname ${name}\``,
  };
};

/**
 * Checks that no member name resolves to a wrong address. A name that does not resolve is fine.
 *
 * The members will get correct entries in /etc/hosts, but a client that uses a wrong DNS record would reach another
 * machine.
 */
export const checkNameResolution: PreflightCheck = ({ sight: status }, others) => {
  const misresolved = others.filter(({ name, address }) => {
    const found = status.names[name]?.filter((each) => !/^(127\.|::1$|fe80:)/.test(each)) ?? [];
    return found.length > 0 && !found.includes(address);
  });
  if (misresolved.length === 0) return undefined;
  const saw = misresolved.map(
    ({ name, address }) => `${name} resolves to ${status.names[name]!.join(", ")}, but its address is ${address}`,
  );
  return {
    rule: "member names should resolve to the members' addresses, or not at all",
    saw: saw.join("; "),
    wayForward: "fix the DNS records, or give the cluster a different name",
  };
};

/**
 * Checks that DNS responds promptly. State transfers resolve names, so a hanging resolver delays each join by minutes.
 */
export const checkDnsResponds: PreflightCheck = ({ sight: status }) => {
  if (status.resolver !== "hangs") return undefined;
  return {
    rule: "DNS should respond promptly, even for unknown names",
    saw: "a lookup took longer than 2 s",
    wayForward: "find the unresponsive name server in `resolvectl dns` or /etc/resolv.conf, and fix or remove it",
  };
};

const nameWithRegion = ({ name, region }: PreflightHost): string => (region ? `${name} in ${region}` : name);

/**
 * Checks that full-size packets reach the other members, and that all members have the same MTU. Otherwise small
 * packets get through but a state transfer hangs.
 */
export const checkMtu: PreflightCheck = ({ sight: status, region }, others, reference) => {
  const remote = others.filter((other) => other.region !== region && status.cut.includes(other.name));
  if (remote.length > 0)
    return {
      rule: "the link between regions should carry packets as large as the members' MTU",
      saw: `packets of ${status.mtu} bytes from ${region} do not reach ${remote.map(nameWithRegion).join(", ")}`,
      wayForward: "lower the MTU of the members' networks to that of the link, with `openstack network set --mtu …`",
    };
  if (status.cut.length > 0)
    return {
      rule: "the network should carry packets as large as the members' MTU",
      saw: `packets of ${status.mtu} bytes do not reach ${status.cut.join(", ")}`,
      wayForward:
        "read the network's MTU with `openstack network show -c mtu …`, and set it on the guest with `sudo ip link set dev … mtu …`",
    };
  const desired = reference?.sight.mtu;
  if (status.mtu === undefined || desired === undefined || status.mtu === desired) return undefined;
  return {
    rule: "all members should have the same MTU",
    saw: `MTU ${status.mtu}, but ${reference!.name} has ${desired}`,
    wayForward:
      "put the members on networks with the same MTU, or set the MTU on the guests with `sudo ip link set dev … mtu …`",
  };
};

/** The connection outcomes which mean that a host is unreachable. Other outcomes do not indicate a network problem. */
const unreachableOutcomes = ["silent", "No route to host", "Network is unreachable", "Connection timed out"];

/** Returns the ports that a connection attempt did not reach, each with its outcome. */
const unreachablePorts = (calls: Record<string, string> = {}): string[] =>
  Object.entries(calls)
    .filter(([, outcome]) => unreachableOutcomes.includes(outcome))
    .map(([port, outcome]) => `${port} (${outcome === "silent" ? "no answer" : outcome})`);

/**
 * Checks that the other members can reach a new host's database ports. No process has to listen yet, because a refused
 * connection also proves that the port is reachable. See "Firewall Settings" in the Galera documentation.
 */
export const checkPortsReachable: PreflightCheck = ({ name, region }, others) => {
  const callers = others
    .map((other) => ({ caller: other, closed: unreachablePorts(other.sight.calls[name]) }))
    .filter(({ closed }) => closed.length > 0);
  if (callers.length === 0) return undefined;
  return {
    grave: true,
    rule: "cannot use a host whose ports the other members cannot reach",
    saw: callers
      .map(({ caller, closed }) => `${nameWithRegion(caller)} cannot reach port ${closed.join(", ")}`)
      .join("; "),
    wayForward: callers.every(({ caller }) => caller.region !== region)
      ? `route the network of ${region} to those of the other regions, in both directions and without NAT`
      : "allow traffic between the members. Check the security groups of their ports (`openstack port show`) and the guest's firewall (`sudo nft list ruleset`, `sudo ufw status`)",
  };
};

/**
 * Checks that the database's ports are free on a new host. A port on which systemd itself listens is ignored. It
 * belongs to a socket unit such as `mariadb.socket`, which the installation masks.
 */
export const checkPortsFree: PreflightCheck = ({ sight: status, needs }) => {
  const portsInUse = Object.entries(status.listeners).filter(([, holder]) => !holder.startsWith("systemd "));
  if (portsInUse.length === 0) return undefined;
  return {
    grave: true,
    rule: `cannot use a host on which the ports of ${needs.server} are already in use`,
    saw: portsInUse.map(([port, holder]) => `port ${port} is used by ${holder}`).join("; "),
    wayForward: "stop and disable that program, or give the member a dedicated server",
  };
};
