import { closeSync, existsSync, openSync, readdirSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout } from "node:timers/promises";
import execa from "execa";
import { cacheFolder, withFileLock } from "./cache";
import { type Progress, runWithProgress } from "./progress";

/** Installs the named Debian packages that are missing on this machine, without starting their services. */
export async function installDebianPackages(names: string[], progress: Progress): Promise<void> {
  if ((await findMissingPackages(names)).length === 0) return;
  const lock = join(cacheFolder("debian"), "lock");
  await withFileLock(
    lock,
    () => progress("waiting for another process to finish installing Debian packages"),
    async () => {
      const missingPackages = await findMissingPackages(names);
      if (missingPackages.length === 0) return;
      requireAptAndRoot(missingPackages);
      await runWithProgress(`installing Debian packages: ${missingPackages.join(" ")}`, progress, () =>
        withPolicyMountPoint(() => install(missingPackages)),
      );
    },
  );
}

async function findMissingPackages(names: string[]): Promise<string[]> {
  const query = ["--show", "--showformat=${Package} ${db:Status-Status}\n", ...names];
  const { stdout } = await execa("dpkg-query", query, { reject: false });
  const installed = new Set((stdout ?? "").split("\n").filter((line) => line.endsWith(" installed")));
  return names.filter((name) => !installed.has(`${name} installed`));
}

function requireAptAndRoot(missingPackages: string[]): void {
  if (!existsSync("/usr/bin/apt-get"))
    throw new Error(
      `Cannot install ${missingPackages.join(", ")}, because apt-get is missing. Use this machine's package manager instead.`,
    );
  if (process.getuid?.() !== 0)
    throw new Error(
      `Cannot install the missing Debian packages without root. ` +
        `Run "sudo apt-get install --no-install-recommends ${missingPackages.join(" ")}", or run this command as root.`,
    );
}

async function install(names: string[]): Promise<void> {
  const hasPackageLists = readdirSync("/var/lib/apt/lists").some((file) => /_Packages(\.|$)/.test(file));
  if (hasPackageLists && (await apt("install", installOptions, names)).exitCode === 0) return;
  await updatePackageLists();
  const { exitCode, stderr } = await apt("install", installOptions, names);
  if (exitCode !== 0) throw new Error(`apt-get could not install ${names.join(" ")}: ${extractAptErrors(stderr)}`);
}

const installOptions = ["--yes", "--no-install-recommends", "--no-remove"];
const lockTimeoutSeconds = 300;

/** Updates the package lists. Retries while they are locked, because apt waits only for the dpkg lock. */
export async function updatePackageLists(): Promise<void> {
  const deadline = Date.now() + lockTimeoutSeconds * 1000;
  for (;;) {
    const { exitCode, stderr } = await apt("update", []);
    if (exitCode === 0) return;
    if (!stderr.includes("Could not get lock") || Date.now() > deadline)
      throw new Error(`apt-get could not update the package lists: ${extractAptErrors(stderr)}`);
    await setTimeout(2000);
  }
}

const extractAptErrors = (stderr: string) =>
  stderr
    .split("\n")
    .filter((line) => line.startsWith("E: "))
    .join("; ") || stderr;

const policyPath = "/usr/sbin/policy-rc.d";

/**
 * Runs `action` with a mount point in place for `policy-rc.d`, which package scripts consult before starting a service.
 * Each apt command bind-mounts a policy that denies all starts over that path, in a private mount namespace. If the
 * path is missing, a temporary empty file serves as the mount point. Scripts ignore it because it is not executable.
 */
async function withPolicyMountPoint(action: () => Promise<void>): Promise<void> {
  const needsPlaceholder = !existsSync(policyPath);
  if (needsPlaceholder) closeSync(openSync(policyPath, "a", 0o644));
  try {
    await action();
  } finally {
    if (needsPlaceholder) rmSync(policyPath, { force: true });
  }
}

function apt(command: string, options: string[], names: string[] = []) {
  const denyScript = join(cacheFolder("debian"), "refuse-services");
  writeFileSync(denyScript, "#!/bin/sh\nexit 101\n", { mode: 0o755 });
  const settings = ["--quiet", "--option", `DPkg::Lock::Timeout=${lockTimeoutSeconds}`, "--option", "Dpkg::Use-Pty=0"];
  return execa(
    "unshare",
    [
      "--mount",
      "sh",
      "-ec",
      `mount --bind "$0" ${policyPath}; exec apt-get "$@"`,
      denyScript,
      command,
      ...settings,
      ...options,
      ...names,
    ],
    {
      env: {
        DEBIAN_FRONTEND: "noninteractive",
        APT_LISTCHANGES_FRONTEND: "none",
        NEEDRESTART_SUSPEND: "1",
        LC_ALL: "C",
      },
      stdin: "ignore",
      reject: false,
      // Let apt finish even if this process exits, because an interrupted installation leaves dpkg inconsistent.
      cleanup: false,
    },
  );
}
