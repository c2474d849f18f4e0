import { startGuardScriptPath } from "../../../guest/guard";
import { volumeMarkerFileName, mountPoint } from "../../../guest/volume";
import { recoveredPositionFile, fileRecreatedByStateTransfer } from "../settings/configuration";
import { startWsrepRecoveryScript, wsrepRecoveryRunningShellTest, inspectDataScript } from "./data";
import { printIfEvictedScript } from "../join/eviction";
import { agentSettingsFolder, recoveryPausedFlagFile } from "./pause";
import {
  bootstrapSystemdUnitName,
  clearBootstrapVoteScript,
  lastBootstrapVoteFile,
  stoppedForRecoveryFlagFile,
  bootstrapVoteFile,
  gvwstateFilePath,
} from "./promise";
import { rootSqlClientInvocation } from "../sql";
import { markSafeToBootstrapScript, clearBootstrapFlagsScript, restoreStateUuidScript } from "../actions/start";
import { outdatedTablesCheckScript } from "../upgrade/tables";
import type { GaleraGuest } from "../guest";

/**
 * The file that lists the cluster's members for the recovery agent. It is absent while members are added or removed.
 */
export const recoveryAgentMemberListPath = `${agentSettingsFolder}/members.json`;
const stopBeganFile = "/run/datastores/stop-began";
/**
 * Seconds before the recovery agent kills a starting server that ignores a request to stop. MariaDB ignores SIGTERM
 * while it waits for a primary component. The kill is safe, because the server has not opened its data yet.
 */
const killAfterSeconds = 2;

/**
 * Returns a script that prints a member's state for the recovery agent (see report.py).
 *
 * The script must read in this order: `bootstrapVoteFile`, then the state of the systemd unit, then the data. A stopped
 * server cannot start while that file exists. So if the file exists and the unit is stopped, the data cannot change
 * after it is read.
 */
function observeScript(guest: GaleraGuest): string {
  const { unit, daemon, optionsFile, upgradesItself } = guest.vendor;
  const guards = upgradesItself
    ? startGuardScriptPath
    : `${startGuardScriptPath} && { [ ! -e ${outdatedTablesCheckScript.path} ] || ${outdatedTablesCheckScript.path}; }`;
  return `show() { [ ! -e "$2" ] || echo "$1=$(tr '\\n' ' ' <"$2")"; }
show promise ${bootstrapVoteFile}
show lastPromise ${lastBootstrapVoteFile}
show membership ${recoveryAgentMemberListPath}
show marker ${mountPoint}/${volumeMarkerFileName}
show paused ${recoveryPausedFlagFile}
show parked ${stoppedForRecoveryFlagFile}
[ ! -s ${gvwstateFilePath} ] || echo view=yes
sed -n 's|^wsrep_cluster_address = "gcomm://\\(.*\\)"$|addresses=\\1|p' ${optionsFile} || true
! systemctl is-active --quiet ${bootstrapSystemdUnitName} || echo occupied=yes
state=$(systemctl show -p ActiveState -p SubState -p Job -p MainPID -p NRestarts -p UnitFileState ${unit})
echo "$state"
if grep -Eqx 'ActiveState=(inactive|failed)' <<<"$state"; then
  # A server outside the unit belongs to a person or to a run, unless it is the one that finds the position.
  process=$(pgrep -x ${daemon} || true)
  if ${wsrepRecoveryRunningShellTest}; then echo replaying=yes; elif [ -n "$process" ]; then echo occupied=yes; fi
else
  status=$(timeout 5 ${rootSqlClientInvocation(guest)} --connect-timeout=2 -e "SHOW GLOBAL STATUS LIKE 'wsrep_%'" 2>/dev/null | tr '\\t' = || true)
  echo "$status"
  ! grep -qx wsrep_cluster_status=Primary <<<"$status" || exit 0
  [ -z "$(ss -Hltn 'sport = :4567')" ] || echo listening=yes
  pid=$(sed -n 's/^MainPID=//p' <<<"$state")
  [ -z "$(find "/proc/$pid/fd" -lname ${mountPoint}/${fileRecreatedByStateTransfer} 2>/dev/null || true)" ] || echo opened=yes
fi
why=$(${guards}) || echo "guard=$why"
[ -z "$(${printIfEvictedScript})" ] || echo "guard=the other members excluded it"
show position ${recoveredPositionFile}
root=${mountPoint}${inspectDataScript}`;
}

/**
 * Returns a script that asks the server to stop, and does not wait. The recovery agent runs the script repeatedly until
 * the server is down.
 */
const stopScript = (unit: string): string => `touch ${stoppedForRecoveryFlagFile}; rm -f ${recoveredPositionFile}
read -r now _ </proc/uptime; now=\${now%.*}
if [ "$(systemctl show -P ActiveState ${unit})" != deactivating ] || [ ! -s ${stopBeganFile} ]; then
  echo "$now" >${stopBeganFile}
  systemctl stop --no-block ${unit}
elif [ "$now" -ge "$(($(cat ${stopBeganFile}) + ${killAfterSeconds}))" ] &&
  [ "$(systemctl show -P ActiveEnterTimestampMonotonic ${unit})" -lt "$(systemctl show -P InactiveExitTimestampMonotonic ${unit})" ]; then
  systemctl kill --signal=KILL ${unit}
fi`;

const writePromiseScript = `echo "$2 $3" >${bootstrapVoteFile}.new; sync ${bootstrapVoteFile}.new
mv ${bootstrapVoteFile}.new ${bootstrapVoteFile}; sync -f ${mountPoint}`;

/**
 * Returns the script with which the recovery agent bootstraps the cluster after its member has won the election. The
 * script first clears the agent's vote (see `bootstrapVoteFile`). Without a vote, the agent cannot bootstrap a second
 * time in the same election round, even after a crash.
 */
const bootstrapScript = (unit: string): string => `${clearBootstrapVoteScript}
${restoreStateUuidScript}
${markSafeToBootstrapScript}
systemctl unset-environment MYSQLD_OPTS
systemctl reset-failed ${unit} ${bootstrapSystemdUnitName} 2>/dev/null || true
systemd-run --quiet --collect --unit=${bootstrapSystemdUnitName} galera_new_cluster
# A run that takes the lease next should see a server that is starting.
for _ in $(seq 25); do [ "$(systemctl show -P ActiveState ${unit})" = inactive ] || break; sleep 0.2; done`;

const joinScript = (unit: string): string => `${clearBootstrapFlagsScript}
systemctl unset-environment MYSQLD_OPTS
systemctl reset-failed ${unit} 2>/dev/null || true
systemctl start --no-block ${unit}
rm -f ${stoppedForRecoveryFlagFile}`;

const startConditionScript = `[ -e ${bootstrapVoteFile} ] || exit 0
read -r round candidate <${bootstrapVoteFile} || true
echo "not started: this member promised round $round of a recovery to $candidate. See journalctl -u datastores-recovery"
exit 1`;

/**
 * Returns the shell script through which the recovery agent inspects, stops and starts its member's database. The
 * database's systemd unit also calls the script, before and after each start.
 */
export function renderRecoveryAgentScript(guest: GaleraGuest): string {
  const vendor = guest.vendor;
  const commands = {
    look: observeScript(guest),
    stop: stopScript(vendor.unit),
    position: startWsrepRecoveryScript(vendor),
    promise: writePromiseScript,
    release: clearBootstrapVoteScript,
    bootstrap: bootstrapScript(vendor.unit),
    join: joinScript(vendor.unit),
    "may-start": startConditionScript,
    started: `rm -f ${stoppedForRecoveryFlagFile}`,
  };
  const cases = Object.entries(commands).map(([name, text]) => `${name})\n${text}\n;;\n`);
  return `#!/bin/bash
set -euo pipefail
mkdir -p /run/datastores
case "\${1:-}" in
${cases.join("")}*) echo "usage: $0 ${Object.keys(commands).join("|")}" >&2; exit 2;;
esac
`;
}
