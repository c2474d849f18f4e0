import type { PreflightCheck } from "./check";

/**
 * A member's host name is its own: state transfers ask for the host's own full name, and /etc/hosts will have the
 * members' names alone.
 */
export const hostname: PreflightCheck = ({ name, sight: status }) => {
  if (status.hostname === undefined || status.hostname.split(".")[0] === name) return undefined;
  return {
    rule: "a member's host name is its own",
    saw: `its host name is ${status.hostname}`,
    wayForward: `\`sudo hostnamectl set-hostname ${name}\``,
  };
};

/**
 * Members' names stand for the members' addresses, or for none. /etc/hosts will be right on the members, but a client
 * that goes by such a name would reach another machine.
 */
export const resolved: PreflightCheck = ({ sight: status }, others) => {
  const wrong = others.filter(({ name, address }) => {
    const found = status.names[name]?.filter((each) => !/^(127\.|::1$|fe80:)/.test(each)) ?? [];
    return found.length > 0 && !found.includes(address);
  });
  if (wrong.length === 0) return undefined;
  const saw = wrong.map(
    ({ name, address }) => `${name} stands for ${status.names[name]!.join(", ")}, and is ${address}`,
  );
  return {
    rule: "members' names stand for the members' addresses, or for none",
    saw: saw.join("; "),
    wayForward: "mend the records of the name server, or give the cluster another name",
  };
};

/** A name server answers at once. State transfers look names up: one that hangs makes each join take minutes. */
export const resolver: PreflightCheck = ({ sight: status }) => {
  if (status.resolver !== "hangs") return undefined;
  return {
    rule: "a name server answers at once, be it that it knows nothing",
    saw: "a look-up took longer than 2 s",
    wayForward:
      "see which of those that `resolvectl dns` or /etc/resolv.conf names does not answer, and mend it or take it out",
  };
};

/**
 * Packets of a member's size reach the others, and all members send one size. Else small packets come through and a
 * state transfer hangs, whether members differ or the network between them is narrower.
 */
export const mtu: PreflightCheck = ({ sight: status }, _, reference) => {
  if (status.cut.length > 0)
    return {
      rule: "the network carries packets as large as members send",
      saw: `packets of ${status.mtu} bytes do not reach ${status.cut.join(", ")}`,
      wayForward:
        "set the guest to what `openstack network show -c mtu …` says, as DHCP would: `sudo ip link set dev … mtu …`",
    };
  const desired = reference?.sight.mtu;
  if (status.mtu === undefined || desired === undefined || status.mtu === desired) return undefined;
  return {
    rule: "members send packets of one size",
    saw: `MTU ${status.mtu}, where ${reference!.name} has ${desired}`,
    wayForward: "put the members on networks of one MTU, or set one on the guests: `sudo ip link set dev … mtu …`",
  };
};

/** What comes of a call that does not reach a machine. Any other outcome tells nothing of the way to it. */
const unreached = ["silent", "No route to host", "Network is unreachable", "Connection timed out"];

/** The ports that a call did not reach, each with what came of it. */
const closedPorts = (calls: Record<string, string> = {}): string[] =>
  Object.entries(calls)
    .filter(([, outcome]) => unreached.includes(outcome))
    .map(([port, outcome]) => `${port} (${outcome === "silent" ? "no answer" : outcome})`);

/**
 * Members reach each other's ports. A machine that is reached answers, whether a process listens there or not (Galera:
 * Firewall Settings). Only a newcomer is called.
 */
export const isReached: PreflightCheck = ({ name }, others) => {
  const callers = others
    .map((other) => ({ caller: other.name, closed: closedPorts(other.sight.calls[name]) }))
    .filter(({ closed }) => closed.length > 0);
  if (callers.length === 0) return undefined;
  return {
    grave: true,
    rule: "members reach each other's ports",
    saw: callers.map(({ caller, closed }) => `${caller} does not reach its ${closed.join(", ")}`).join("; "),
    wayForward:
      "let members reach each other: see the security groups of the ports (`openstack port show`), and a firewall on the guest (`sudo nft list ruleset`, `sudo ufw status`)",
  };
};

/**
 * The server's ports are free on a new member. A listener of systemd's own is no hindrance: it is a socket unit, which
 * the installation sees to.
 */
export const ports: PreflightCheck = ({ sight: status, needs }) => {
  const held = Object.entries(status.listeners).filter(([, holder]) => !holder.startsWith("systemd "));
  if (held.length === 0) return undefined;
  return {
    grave: true,
    rule: `the ports of ${needs.server} are free on a new member`,
    saw: held.map(([port, holder]) => `${port} is held by ${holder}`).join("; "),
    wayForward: "stop that program and keep it from starting, or give the member a server of its own",
  };
};
