import { dirname } from "node:path";
import { errorMessage } from "../../../errors";
import { guestLeaseDirectory } from "../../../guest/guard";
import { sh } from "../../../guest/shell";
import { renderTemplate, requireSafeConfigValue } from "../../../member/template";
import type { Member, ClusterSpec } from "../../../planning/spec";
import { renderRecoveryAgentScript, recoveryAgentMemberListPath } from "./agentScript";
import { certificateDirectory, sha256 } from "../settings/configuration";
import { recoveryAgentPort } from "../requirements";
import { agentSettingsFolder, recoveryPausedFlagFile } from "./pause";
import { clearBootstrapVoteScript } from "./promise";
import type { GaleraGuest } from "../guest";

const agentUnit = "datastores-recovery";
export const recoveryAgentFolder = "/usr/local/lib/datastores/recovery";
const scriptPath = `${recoveryAgentFolder}/member`;
const pythonModules = ["origin.py", "report.py", "protocol.py", "peers.py", "lease.py", "agent.py"];

/** A file that is installed on a member as part of the recovery agent. */
interface AgentFile {
  path: string;
  text: string;
  mode?: string;
}

const agentUnitText = (name: string): string => `[Unit]
Description=Restarts the Galera cluster after all of its members were down
After=network.target local-fs.target
StartLimitIntervalSec=0

[Service]
Type=notify
ExecStart=/usr/bin/python3 -B ${recoveryAgentFolder}/agent.py ${requireSafeConfigValue(name)}
SyslogIdentifier=${agentUnit}
Restart=always
RestartSec=5

[Install]
WantedBy=multi-user.target
`;

/** A drop-in for the database's unit. The prefix `+` runs a command as root, and `-` ignores its failure. */
const databaseDropInText = `[Service]
ExecCondition=+${scriptPath} may-start
ExecStartPost=-+${scriptPath} started
`;

/**
 * Returns the files of the recovery agent, the service that restarts the cluster after all members were down. The files
 * are listed in the order in which they are written: programs first, then the systemd units that call them.
 */
export function renderRecoveryAgentFiles(guest: GaleraGuest, { name }: Pick<Member, "name">): AgentFile[] {
  const { unit } = guest.vendor;
  const values = {
    port: recoveryAgentPort,
    unit,
    script: scriptPath,
    certificates: certificateDirectory,
    leases: guestLeaseDirectory,
  };
  return [
    ...pythonModules.map((file) => ({
      path: `${recoveryAgentFolder}/${file}`,
      text: renderTemplate(dirname(__dirname), `recovery/${file}`, requireSafeConfigValue, values),
    })),
    { path: scriptPath, text: renderRecoveryAgentScript(guest), mode: "0755" },
    { path: `/etc/systemd/system/${unit}.service.d/recovery.conf`, text: databaseDropInText },
    { path: `/etc/systemd/system/${agentUnit}.service`, text: agentUnitText(name) },
  ];
}

/**
 * Returns the content of the recovery agent's members.json, which has two fields:
 *
 * - `members`: the agent waits for a report from each of these before it restarts the cluster.
 * - `volume`: the project, stack, cluster and member that this member's data volume must belong to.
 */
export function renderMemberListJson({ owner, members }: ClusterSpec<unknown>, self: Pick<Member, "name">): string {
  const { project, stack, cluster } = owner;
  const volume = { project, stack, cluster, member: self.name };
  return `${JSON.stringify({ members: members.map(({ name, address }) => [name, address]), volume })}\n`;
}

/** Returns a shell condition that is true if the files on the member have the expected content. */
function filesMatchCondition(files: AgentFile[]): string {
  const checksum = sha256(files.map(({ text }) => text).join(""));
  return sh`[ "$(cat ${files.map(({ path }) => path)} 2>/dev/null | sha256sum)" = "${checksum}  -" ]`;
}

const agentInstalledCondition = (guest: GaleraGuest, member: Member): string =>
  `${filesMatchCondition(renderRecoveryAgentFiles(guest, member))} && systemctl is-enabled --quiet ${agentUnit} && systemctl is-active --quiet ${agentUnit}`;

const membershipMatchesCondition = (spec: ClusterSpec<unknown>, member: Member): string =>
  filesMatchCondition([{ path: recoveryAgentMemberListPath, text: renderMemberListJson(spec, member) }]);

/**
 * Returns a script that prints `recovery=off` if automatic recovery is off on a member. Recovery is on if the agent is
 * up to date, is running, has the desired member list and is not paused.
 */
export const printRecoveryStatusScript = (guest: GaleraGuest, spec: ClusterSpec<unknown>, member: Member): string =>
  `${agentInstalledCondition(guest, member)} && ${membershipMatchesCondition(spec, member)} && [ ! -e ${recoveryPausedFlagFile} ] || echo recovery=off`;

/**
 * Switches automatic recovery off if the cluster's members are about to change, by deleting the agent's member list.
 *
 * Recovery stays off until `enableAutomaticRecovery` runs, even if the operator reverts the change. A new member may
 * have joined in the meantime and hold the newest data, and an agent with the old list would ignore it.
 */
export async function disableAutoRecoveryOnMemberChange(
  guest: GaleraGuest,
  spec: ClusterSpec<unknown>,
  member: Member,
): Promise<void> {
  await guest.run(
    `[ ! -e ${recoveryAgentMemberListPath} ] || ${membershipMatchesCondition(spec, member)} || { rm ${recoveryAgentMemberListPath}; sync -f ${agentSettingsFolder}; }`,
  );
}

/** Switches automatic recovery on without restarting the database. Call it once membership changes are complete. */
export async function enableAutomaticRecovery(
  guest: GaleraGuest,
  spec: ClusterSpec<unknown>,
  member: Member,
): Promise<void> {
  if ((await guest.probe(printRecoveryStatusScript(guest, spec, member))).trim() !== "recovery=off") return;
  if ((await guest.probe(`${agentInstalledCondition(guest, member)} || echo missing`)) !== "")
    await installAgent(guest, member);
  await guest.run(`${clearBootstrapVoteScript}\nmkdir -p ${agentSettingsFolder}`);
  await guest.write(recoveryAgentMemberListPath, renderMemberListJson(spec, member));
  await guest.run(sh`rm -f ${recoveryPausedFlagFile}; sync -f ${agentSettingsFolder}`);
}

/** Installs the recovery agent. The agent is stopped while its files are written, so it never runs outdated code. */
async function installAgent(guest: GaleraGuest, member: Member): Promise<void> {
  await guest.run(sh`systemctl stop ${agentUnit} 2>/dev/null || true; mkdir -p ${recoveryAgentFolder}`);
  for (const { path, text, mode } of renderRecoveryAgentFiles(guest, member)) await guest.write(path, text, { mode });
  try {
    await guest.run(
      sh`systemctl enable --quiet --no-reload ${agentUnit}; sync -f /etc/systemd/system; systemctl daemon-reload
systemctl start ${agentUnit} || { journalctl -q -o cat -n 3 -t ${agentUnit} >&2; exit 1; }`,
    );
  } catch (error) {
    throw new Error(
      `cannot start the recovery agent on ${guest.name}: ${errorMessage(error)}. It needs python3 and a free TCP port ${recoveryAgentPort}. Fix the cause, then run \`pulumi up\` again`,
      { cause: error },
    );
  }
}
