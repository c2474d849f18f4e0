import { createHash } from "node:crypto";
import { textOf, writeFiles, type FileSpec } from "../guest/files";
import type { Guest } from "../guest/guest";
import { sh } from "../guest/shell";
import type { MemberAddOnName } from "./status";

export const addOnFolderOf = (name: MemberAddOnName): string => `/etc/datastores/${name}`;
export const unitPathOf = (name: string): string => `/etc/systemd/system/${name}`;
export const sha256 = (text: string): string => createHash("sha256").update(text).digest("hex");

/** The files and systemd units of a feature on one member. */
export interface Installation {
  name: MemberAddOnName;
  files: Record<string, FileSpec>;
  /** The units that must be enabled and active. */
  units: string[];
  /** Anything else on which the installation depends. */
  inputs?: unknown;
}

const checksumFileOf = ({ name }: Installation): string => `${addOnFolderOf(name)}/checksum`;
const checksumOf = ({ files, inputs }: Installation): string => sha256(JSON.stringify([files, inputs]));

/** Checks whether an installation has finished, its files are unchanged, and its units are running. */
export async function isInstalled(guest: Guest, installation: Installation): Promise<boolean> {
  const { files, units } = installation;
  const output = await guest.probe(sh`cat ${checksumFileOf(installation)} 2>/dev/null || true
{ cat ${Object.keys(files)} 2>/dev/null || true; } | sha256sum | cut -c -64
for unit in ${units}; do systemctl is-enabled --quiet "$unit" 2>/dev/null && systemctl is-active --quiet "$unit" || echo "$unit"; done`);
  return output.trim() === checksumOf(installation) + sha256(Object.values(files).map(textOf).join(""));
}

/** Marks an installation as unfinished. Its folder then shows that the member may have a part of the feature. */
export const beginInstallation = (guest: Guest, installation: Installation): Promise<string> =>
  guest.run(
    sh`install -d -m 755 ${addOnFolderOf(installation.name)}; rm -f ${checksumFileOf(installation)}; sync -f /etc`,
  );

/** Writes the files, and makes the units use them. */
export async function activate(guest: Guest, { files, units }: Installation, verb = "restart"): Promise<void> {
  await writeFiles(guest, files);
  // For each unit that also has an init script, systemctl would otherwise reload systemd twice more.
  await guest.run(sh`SYSTEMCTL_SKIP_SYSV=1 systemctl enable --quiet ${units}
systemctl reset-failed ${units} 2>/dev/null || true; systemctl ${verb} ${units}`);
}

/** Call this last, because its file proves that all of the installation was done. */
export const finishInstallation = (guest: Guest, installation: Installation): Promise<boolean> =>
  guest.write(checksumFileOf(installation), checksumOf(installation), { mode: "600" });

/** Stops the units, and deletes these paths and then the feature's folder. Packages stay installed. */
export const uninstall = (guest: Guest, name: MemberAddOnName, units: string[], paths: string[]): Promise<string> =>
  guest.run(sh`rm -f ${addOnFolderOf(name)}/checksum
for unit in ${units}; do
  ! systemctl cat "$unit" >/dev/null 2>&1 || { systemctl disable --quiet --no-reload "$unit"; systemctl stop "$unit"; systemctl reset-failed "$unit" 2>/dev/null || true; }
done
rm -rf ${paths}; systemctl daemon-reload; rm -rf ${addOnFolderOf(name)}; sync -f /etc`);

interface Timer {
  description: string;
  command: string;
  /** The seconds before the first run. The default is 1. */
  delay?: number;
  /** The seconds between two runs. */
  seconds: number;
  timeout: string;
}

/** Returns the files of a timer and of the service that it starts, at a low priority and never two at a time. */
export const timerFiles = (
  name: string,
  { description, command, delay = 1, seconds, timeout }: Timer,
): Record<string, string> => ({
  [unitPathOf(`${name}.service`)]: `[Unit]
Description=${description}

[Service]
Type=oneshot
ExecStart=${command}
TimeoutStartSec=${timeout}
Nice=10
OOMScoreAdjust=1000
SyslogLevel=notice
LogLevelMax=notice
`,
  [unitPathOf(`${name}.timer`)]: `[Unit]
Description=Starts ${name}.service

[Timer]
OnActiveSec=${delay}
OnUnitInactiveSec=${seconds}
AccuracySec=1s

[Install]
WantedBy=timers.target
`,
});
