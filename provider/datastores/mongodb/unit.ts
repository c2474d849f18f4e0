import { dirname } from "node:path/posix";
import { startGuardScriptPath, installStartGuard } from "../../guest/guard";
import type { Guest } from "../../guest/guest";
import { sh } from "../../guest/shell";
import {
  dataDirectoryName,
  routerStopMarkerFile,
  serverConfigFile,
  startupConfigSnapshotFile,
  type MongoDbContext,
} from "./configuration";
import { portsByRole } from "./requirements";
import { memberHasDataVolume, roleOf } from "./roles";
import { serverBinaryOf, softwareForMember } from "./vendor";

/**
 * Renders the systemd unit for a member's mongod or mongos. The packages have no unit for mongos, and their unit for
 * mongod does not signal readiness.
 *
 * This unit stays `activating` until the server listens. A router listens only after it has reached the config servers.
 *
 * Do not copy `GLIBC_TUNABLES=glibc.pthread.rseq=0` from the packaged unit. With that setting, MongoDB 8 registers its
 * own restartable sequences (rseq), and then fails to start on Linux 6.19 (SERVER-121912).
 */
const renderUnit = (member: string, user: string, extraSettings: string[]): string => `[Unit]
Description=MongoDB
After=network-online.target
Wants=network-online.target

[Service]
Type=exec
User=${user}
Group=${user}
LimitNOFILE=64000
LimitNPROC=64000
LimitMEMLOCK=infinity
TasksMax=infinity
ExecStart=/usr/bin/${serverBinaryOf(member)} --config ${serverConfigFile}
ExecStartPost=/bin/bash -c 'while kill -0 $MAINPID 2>/dev/null; do (exec 3<>/dev/tcp/127.0.0.1/${portsByRole[roleOf(member)]}) 2>/dev/null && exit; sleep 0.5; done; exit 1'
${extraSettings.join("\n")}

[Install]
WantedBy=multi-user.target
`;

const copyOptionsCommand = `/bin/sh -c "mkdir -p /run/datastores; cp ${serverConfigFile} ${startupConfigSnapshotFile}"`;

/** Extra systemd settings for a router. A router stores no data, so systemd can safely restart it after a failure. */
const routerUnitSettings = [
  `ExecCondition=+${startGuardScriptPath}`,
  `ExecStartPre=+${copyOptionsCommand}`,
  "Restart=on-failure",
  "RestartSec=5",
  "TimeoutStartSec=infinity",
];

const routerGuardScript = `#!/bin/sh
refuse() { echo "not started: $1"; exit 1; }
[ -e ${serverConfigFile} ] || refuse "not configured yet"
[ ! -e ${routerStopMarkerFile} ] || refuse "its cluster was stopped: the pulumi up that starts it again does"
`;

/**
 * Writes MongoDB's systemd unit, and the script that systemd runs before each start to block unsafe starts. A running
 * server is unaffected until it restarts.
 */
export async function writeSystemdUnit({ spec }: MongoDbContext, guest: Guest): Promise<void> {
  const { name } = guest;
  const { server, user, unit } = softwareForMember(spec.options, name);
  await guest.write(
    `/etc/systemd/system/${unit}`,
    renderUnit(name, user, memberHasDataVolume(name) ? [] : routerUnitSettings),
  );
  if (memberHasDataVolume(name)) {
    const start = {
      server: server.name,
      user,
      configured: serverConfigFile,
      data: dataDirectoryName,
      first: copyOptionsCommand,
    };
    return installStartGuard(guest, unit, start);
  }
  await guest.run(sh`mkdir -p ${dirname(startGuardScriptPath)}; systemctl daemon-reload`);
  await guest.write(startGuardScriptPath, routerGuardScript, { mode: "0755" });
}
