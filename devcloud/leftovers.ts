import execa from "execa";
import { existsSync, readdirSync, rmdirSync, statSync } from "node:fs";
import { join } from "node:path";

/**
 * Removes the loop devices and cgroups that outlive a devcloud's processes. Loop devices are matched by the inode of
 * their backing file, because the recorded path belongs to a mount namespace that no longer exists.
 */
export async function removeLeftovers(state: string, name: string): Promise<void> {
  for (const loop of await loopDevices(state)) await execa("losetup", ["--detach", loop]);
  for (const hierarchy of findCgroups(name)) removeCgroup(hierarchy);
}

/** Returns the loop devices that are backed by files in the state folder. */
export async function loopDevices(state: string): Promise<string[]> {
  const { stdout } = await execa("losetup", ["--list", "--json", "--output", "NAME,BACK-INO,BACK-MAJ:MIN,BACK-FILE"]);
  const { loopdevices } = stdout ? (JSON.parse(stdout) as { loopdevices: LoopDevice[] }) : { loopdevices: [] };
  const volumes = join(state, "volumes");
  if (!existsSync(volumes)) return [];
  const { dev } = statSync(volumes);
  const device = `${(dev >> 8) & 0xfff}:${(dev & 0xff) | ((dev >> 12) & 0xfff00)}`;
  const inodes = new Set(readdirSync(volumes).map((name) => statSync(join(volumes, name)).ino));
  return loopdevices
    .filter((loop) => loop["back-maj:min"].trim() === device)
    .filter(
      (loop) =>
        inodes.has(Number(loop["back-ino"])) || /\/volumes\/[0-9a-f-]{36} \(deleted\)$/.test(loop["back-file"] ?? ""),
    )
    .map((loop) => loop.name);
}

interface LoopDevice {
  name: string;
  "back-ino": number;
  "back-maj:min": string;
  "back-file": string | null;
}

/** Returns the cgroups named after the devcloud: one per hierarchy with cgroup v1, or a single one with v2. */
function findCgroups(name: string): string[] {
  const root = "/sys/fs/cgroup";
  if (!existsSync(root)) return [];
  const hierarchies = [root, ...readdirSync(root).map((name) => join(root, name))];
  return hierarchies.map((hierarchy) => join(hierarchy, name)).filter((cgroup) => existsSync(cgroup));
}

/** Removes a cgroup, children first. Skips cgroups that are still in use or that disappear in the meantime. */
function removeCgroup(cgroup: string): void {
  try {
    const children = readdirSync(cgroup, { withFileTypes: true }).filter((entry) => entry.isDirectory());
    for (const { name } of children) removeCgroup(join(cgroup, name));
    rmdirSync(cgroup);
  } catch (error) {
    if (!["EBUSY", "ENOENT"].includes((error as NodeJS.ErrnoException).code ?? "")) throw error;
  }
}
