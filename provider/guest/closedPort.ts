import type { Guest } from "./guest";
import { sh } from "./shell";

const unit = "datastores-closed-port.service";
const unitFile = `/etc/systemd/system/${unit}`;

/**
 * Makes a TCP port unreachable for all hosts but this one and `allowed`, even after a reboot, until `openClosedPort` is
 * called. Use it for a new database that accepts a well-known or empty password until its accounts are set up.
 *
 * Routing rules keep the port's replies from leaving the host. Unlike a packet filter, they need no further package.
 * systemd-networkd deletes rules that it has not made, unless their protocol is `kernel`.
 */
export async function closePort(guest: Guest, port: number, allowed: string[] = []): Promise<void> {
  const replies = `ipproto tcp sport ${port} protocol kernel`;
  const rules = [
    ...allowed.map((address) => `priority 10 to ${address} ${replies} lookup main`),
    `priority 11 ${replies} prohibit`,
  ];
  const commands = rules.map((rule) => `ExecStart=ip rule add ${rule}`);
  const text = `[Unit]
Description=Keep clients away from a database that has no password yet
Wants=network-pre.target
Before=network-pre.target
DefaultDependencies=no

[Service]
Type=oneshot
RemainAfterExit=yes
${commands.join("\n")}
ExecStart=-ip -6 rule add priority 11 ${replies} prohibit
ExecStopPost=/bin/sh -c 'for family in -4 -6; do while ip $$family rule del ipproto tcp sport ${port} 2>/dev/null; do :; done; done'

[Install]
WantedBy=multi-user.target
`;
  const verb = (await guest.write(unitFile, text)) ? "restart" : "start";
  await guest.run(sh`systemctl enable --quiet ${unit}; systemctl ${verb} ${unit}`);
}

export const isPortClosed = async (guest: Guest): Promise<boolean> =>
  (await guest.probe(sh`ls ${unitFile} 2>/dev/null || true`)) !== "";

/** Undoes `closePort`. Does nothing if no port is closed. */
export const openClosedPort = (guest: Guest): Promise<string> =>
  guest.run(sh`[ ! -e ${unitFile} ] || { systemctl disable --quiet --now ${unit}; rm ${unitFile}; }`);
