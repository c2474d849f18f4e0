import { existsSync, readFileSync, statfsSync } from "node:fs";
import { release } from "node:os";
import { dirname } from "node:path";
import execa from "execa";
import { cacheFolder } from "../tools/cache";
import { installDebianPackages } from "../tools/debian";
import type { Progress } from "../tools/progress";

const gibibyte = 2 ** 30;
const requiredMemory = 6 * gibibyte;
const requiredDiskSpace = 8 * gibibyte;
const inGibibytes = (bytes: number) => `${(bytes / gibibyte).toFixed(1)} GiB`;

/** Throws unless this process runs as root on Linux, which every devcloud command requires. */
export function requireLinuxAndRoot(): void {
  if (process.platform !== "linux")
    throw new Error(
      `The devcloud cannot run on ${process.platform}, because it needs Linux. Run it in a Debian 12 virtual machine.`,
    );
  if (process.getuid?.() !== 0)
    throw new Error("The devcloud must run as root, because it creates namespaces, mounts and loop devices.");
}

/**
 * Checks that there is enough free memory and disk space to start a devcloud, and installs the tools that it needs. A
 * running devcloud does not need this check.
 */
export async function requireHostResources(folder: string, progress: Progress): Promise<void> {
  const available = Number(/MemAvailable:\s+(\d+)/.exec(readFileSync("/proc/meminfo", "utf8"))?.[1]) * 1024;
  if (available < requiredMemory)
    throw new Error(
      `The devcloud needs ${inGibibytes(requiredMemory)} of memory, but only ${inGibibytes(available)} is available. Stop other programs, or use a larger machine.`,
    );
  for (const [path, remedy] of [
    [dirname(folder), ""],
    [cacheFolder(), ", or set DATASTORES_CACHE to a folder on a bigger disk"],
  ] as const) {
    const { bavail, bsize } = statfsSync(path);
    if (bavail * bsize < requiredDiskSpace)
      throw new Error(
        `The devcloud needs ${inGibibytes(requiredDiskSpace)} of disk space, but ${path} has only ${inGibibytes(bavail * bsize)} free. Free up space${remedy}.`,
      );
  }
  await installDebianPackages(["iproute2", "mount", "util-linux"], progress);
  // A modular kernel loads most modules on demand, but not br_netfilter.
  if (existsSync("/proc/modules")) await execa("modprobe", ["br_netfilter"], { reject: false });
}

/**
 * The required kernel features, each with a probe command. The probes run in temporary namespaces and leave no trace.
 */
const kernelProbes: Record<string, string> = {
  "overlay file systems":
    "mount -t tmpfs tmpfs /mnt && cd /mnt && mkdir lower upper work merged && mount -t overlay -o lowerdir=lower,upperdir=upper,workdir=work overlay merged",
  "loop devices": "losetup --find",
  "time namespaces": "unshare --time true",
  bridges: "ip link add bridge0 type bridge",
  "veth pairs": "ip link add one type veth peer name two",
  "memory, cpu and freezer cgroups":
    "cd /sys/fs/cgroup && { [ -e cgroup.controllers ] || [ -e memory -a -e cpu -a -e freezer ]; }",
};

/** Returns probes for the kernel features whose tools may exist only in the control plane's root file system. */
const chrootKernelProbes = (tree: string): Record<string, string> => ({
  iptables: `chroot '${tree}' iptables --table nat --list`,
  ebtables: `chroot '${tree}' ebtables --list`,
  ipset: `chroot '${tree}' ipset create devcloud hash:net`,
});

/**
 * Throws an error that lists the missing kernel features, if any. With `tree`, runs the probes that need the control
 * plane's tools. Without it, runs the others.
 */
export async function requireKernelFeatures(tree?: string): Promise<void> {
  const missing = await findMissingFeatures(tree === undefined ? kernelProbes : chrootKernelProbes(tree));
  if (missing.length > 0)
    throw new Error(
      `The devcloud cannot run without these kernel features: ${missing.join(", ")}. Kernel ${release()} was built without them, or this environment forbids them.`,
    );
}

/** Returns the names of the features whose probe fails. */
export async function findMissingFeatures(probes: Record<string, string>): Promise<string[]> {
  const script = Object.entries(probes)
    .map(([feature, probe]) => `(${probe}) >&2 || echo '${feature}'`)
    .join("\n");
  const namespaces = ["--mount", "--pid", "--net", "--uts", "--ipc", "--fork", "--kill-child"];
  const { failed, stdout } = await execa("unshare", [...namespaces, "bash", "--norc", "-c", `${script}\n:`], {
    reject: false,
  });
  return failed ? ["namespaces"] : stdout.split("\n").filter(Boolean);
}
