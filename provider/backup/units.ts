import { agentCommand } from "./program";

export const workerService = "datastores-backup.service";
export const shipperService = "datastores-ship-logs.service";
export const timerOf = (service: string): string => service.replace(".service", ".timer");
export const unitPath = (unit: string): string => `/etc/systemd/system/${unit}`;

/** The database comes first for the processor and the disk, and last for the kernel's out-of-memory killer. */
const serviceText = (description: string, commands: string[]): string => `[Unit]
Description=${description}
After=network-online.target var-lib-datastore.mount

[Service]
Type=oneshot
${commands.join("\n")}
KillMode=mixed
TimeoutStopSec=20
OOMScoreAdjust=1000
OOMPolicy=continue
SyslogLevel=notice
LogLevelMax=notice
`;

const timerText = `[Unit]
Description=Starts its service every minute

[Timer]
OnCalendar=minutely
AccuracySec=1s

[Install]
WantedBy=timers.target
`;

const services = {
  [workerService]: serviceText("Takes, verifies and prunes the database's backups", [
    `ExecStart=${agentCommand} work`,
    `ExecStopPost=${agentCommand} clean-up`,
    ...["Nice=10", "CPUWeight=20", "IOWeight=20", "LimitNOFILE=524288"],
  ]),
  [shipperService]: serviceText("Ships the database's logs to the backup store", [`ExecStart=${agentCommand} ship`]),
};

export const allServices = Object.keys(services);

/** Returns the files of these services and of their timers, by path. */
export const unitFiles = (names: string[]): Record<string, string> =>
  Object.fromEntries(
    names.flatMap((name) => [
      [unitPath(name), services[name as keyof typeof services]],
      [unitPath(timerOf(name)), timerText],
    ]),
  );
