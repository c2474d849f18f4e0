import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { writeFiles } from "../guest/files";
import type { Guest } from "../guest/guest";
import { installPackages } from "../guest/packages";
import type { BackupSupport } from "./support";

/** The folder of the backup agent's Python modules on a member. */
export const programFolder = "/usr/local/lib/datastores/backup";
export const agentCommand = `/usr/bin/python3 ${programFolder}/main.py`;

const modulesByFolder = new Map<string, [name: string, text: string][]>();

function modulesIn(folder: string): [name: string, text: string][] {
  const names = () => readdirSync(folder).filter((name) => name.endsWith(".py"));
  const modules =
    modulesByFolder.get(folder) ?? names().map((name) => [name, readFileSync(join(folder, name), "utf8")]);
  modulesByFolder.set(folder, modules);
  return modules;
}

/** Returns the shared modules of the agent and those of a datastore, by their paths on a member. */
export const programFiles = (support: Pick<BackupSupport<unknown>, "programFolder">): Record<string, string> =>
  Object.fromEntries(
    [join(__dirname, "agent"), support.programFolder]
      .flatMap(modulesIn)
      .map(([name, text]) => [`${programFolder}/${name}`, text]),
  );

export const agentPackagesOf = ({ packages = [] }: BackupSupport<unknown>): string[] => [
  "python3",
  "restic",
  "rclone",
  ...packages,
];

/** Installs the agent and the tools that it runs. It starts nothing. */
export async function installProgram(guest: Guest, support: BackupSupport<unknown>): Promise<void> {
  await installPackages(guest, agentPackagesOf(support));
  await writeFiles(guest, programFiles(support));
}
